package faults

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"pveha/internal/ha"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// verb is a kind of event: its arguments and its action. A usage consists of NODE, PEER (a second node), DAEMON (NODE/crm
// or NODE/lrm), GUEST, N, SECONDS, WORD and choices such as "off|cut". After "..." the action parses the arguments itself.
type verb struct {
	usage string
	do    func(in *Injector, a args)
}

// args are the parsed arguments of an event.
type args struct {
	node   *cluster.Node
	peer   *cluster.Node
	daemon string
	sid    ha.SID
	number int
	d      time.Duration
	words  []string
}

// actions are the events of [classAction].
var actions = map[string]verb{
	"cut":     {"...", func(in *Injector, a args) { in.SetLinks(a.words) }},
	"stall":   {"NODE SECONDS", func(_ *Injector, a args) { a.node.Stall(a.d) }},
	"lag":     {"NODE SECONDS", func(_ *Injector, a args) { a.node.Lag(a.d) }},
	"fs-stop": {"NODE SECONDS", func(in *Injector, a args) { in.NoteFault(a.node, a.d).ClusterUnits.EndFiles(a.d, true) }},
	"fs-kill": {"NODE SECONDS", func(in *Injector, a args) { in.NoteFault(a.node, a.d).ClusterUnits.EndFiles(a.d, false) }},
	"corosync-stop": {"NODE SECONDS", func(in *Injector, a args) {
		in.NoteFault(a.node, a.d).ClusterUnits.EndCorosync(a.d, in.Emu.StopCorosync)
	}},
	"corosync-kill": {"NODE SECONDS", func(in *Injector, a args) {
		in.NoteFault(a.node, a.d).ClusterUnits.EndCorosync(a.d, in.Emu.KillCorosync)
	}},
	"restart-cluster": {"NODE corosync|pmxcfs|both", func(_ *Injector, a args) { a.node.ClusterUnits.RestartCluster(a.words[0]) }},
	// The round of corosync that is under way ends without the node.
	"overlook": {"NODE", func(in *Injector, a args) { in.Must(in.Emu.Overlook(a.node.Name)) }},
	// The node cannot send until the next "cut". For SECONDS, its writes still succeed locally.
	"mute": {"NODE SECONDS", func(_ *Injector, a args) { a.node.Mute(a.d) }},
	// The same, from just before the daemon's next refresh of its lock.
	"mute-at-refresh": {"DAEMON SECONDS", func(_ *Injector, a args) { a.node.MuteAtRefresh(a.daemon, a.d) }},
	"step":            {"NODE SECONDS", func(_ *Injector, a args) { a.node.StepClock(a.d) }},
	"off":             {"NODE SECONDS", func(_ *Injector, a args) { a.node.CutPower(a.d) }},
	"freeze":          {"DAEMON SECONDS", func(_ *Injector, a args) { a.node.WithDaemon(a.daemon, func(d *cluster.Daemon) { d.Freeze(a.d) }) }},
	"kill":            {"DAEMON", func(_ *Injector, a args) { a.node.WithDaemon(a.daemon, func(d *cluster.Daemon) { d.Crash() }) }},
	"restart":         {"DAEMON", func(_ *Injector, a args) { a.node.WithDaemon(a.daemon, (*cluster.Daemon).Terminate) }},
	"crash-at": {"DAEMON N", func(_ *Injector, a args) {
		a.node.WithDaemon(a.daemon, func(d *cluster.Daemon) { d.Trap(a.number, (*cluster.Process).Crash) })
	}},
	"halt-at": {"DAEMON N SECONDS", func(_ *Injector, a args) {
		a.node.WithDaemon(a.daemon, func(d *cluster.Daemon) { d.Trap(a.number, func(p *cluster.Process) { p.Suspend(a.d) }) })
	}},
	"off-at": {"DAEMON N SECONDS", func(_ *Injector, a args) {
		a.node.WithDaemon(a.daemon, func(d *cluster.Daemon) { d.Trap(a.number, func(p *cluster.Process) { p.Host.CutPower(a.d) }) })
	}},
	// The words are a device and its fault, see devices.go.
	"device": {"NODE WORD WORD", func(_ *Injector, a args) { a.node.Devices.Faults[a.words[0]] = a.words[1] }},
	// The BMCs of the two nodes have each other's address, until "rewire".
	"miswire": {"NODE PEER", func(in *Injector, a args) { in.miswire(a.node, a.peer) }},
	// The address of the node's BMC leads to a machine outside the cluster, until "rewire".
	"misaddress": {"NODE", func(_ *Injector, a args) { a.node.Devices.LeadOutside() }},
	"rewire":     {"", func(in *Injector, _ args) { in.rewire() }},
	// The word is one of WatchdogProfiles. It applies from the next boot on.
	"watchdog":      {"NODE WORD", func(_ *Injector, a args) { a.node.Watchdog = WatchdogProfiles[a.words[0]] }},
	"kill-workers":  {"NODE", func(_ *Injector, a args) { a.node.KillWorkers() }},
	"reboot":        {"NODE", func(_ *Injector, a args) { a.node.Units.GoDown(cluster.Reboot) }},
	"shutdown":      {"NODE", func(_ *Injector, a args) { a.node.Units.GoDown(cluster.Shutdown) }},
	"command":       {"...", func(in *Injector, a args) { in.Administer(a.words, QueueCommand) }},
	"set":           {"...", func(in *Injector, a args) { in.Administer(a.words, SetState) }},
	"write":         {"...", func(in *Injector, a args) { in.Administer(a.words, writeFile) }},
	"stop":          {"DAEMON SECONDS", func(_ *Injector, a args) { a.node.Units.StopDaemon(a.daemon, a.d) }},
	"switch":        {"NODE native|perl", func(_ *Injector, a args) { a.node.Units.SwitchStack(scenario.Stack(a.words[0])) }},
	"stops-fail":    {"NODE SECONDS", func(in *Injector, a args) { a.node.StopsFailUntil = in.Loop.Now() + a.d }},
	"storage-hangs": {"NODE SECONDS", func(_ *Injector, a args) { a.node.Disks.Hang(a.d) }},
	"writes-fail":   {"NODE SECONDS", func(in *Injector, a args) { a.node.WritesFailUntil = in.Loop.Now() + a.d }},
	// Neither pmxcfs nor the daemons can write to the node's disk, also after a boot. After SECONDS the
	// administrator frees space and restarts pmxcfs.
	"disk-full": {"NODE SECONDS", func(in *Injector, a args) { in.NoteFault(a.node, a.d).FillDisk(a.d) }},
	// Space is freed before that, and pmxcfs is not restarted yet.
	"disk-freed": {"NODE", func(_ *Injector, a args) { a.node.SetDiskFull(false) }},
	// The guests of the node lose their network, or their storage. See [scenario.PartialVerbs].
	"link-down":       {"NODE SECONDS", func(_ *Injector, a args) { a.node.LoseLink(a.d, true) }},
	"guest-link-down": {"NODE SECONDS", func(_ *Injector, a args) { a.node.LoseLink(a.d, false) }},
	"storage-lost":    {"NODE SECONDS", func(_ *Injector, a args) { a.node.LoseStorage(a.d) }},
	"mount-lost":      {"NODE SECONDS", func(_ *Injector, a args) { a.node.LoseMount(a.d) }},
	// The storage works, but its probe fails. With the second event, so does the test of the guests' own disks.
	"probe-wrong": {"NODE SECONDS", func(_ *Injector, a args) { a.node.FailProbe(a.d, false) }},
	"disk-test-wrong": {"NODE SECONDS", func(_ *Injector, a args) {
		a.node.FailProbe(a.d, true)
	}},
	// The next eight are the [scenario.ObstacleVerbs]. The daemon of a crash loop dies N calls after a [cluster.CrashMoment].
	"crash-loop": {"DAEMON start|status|lock N SECONDS", func(_ *Injector, a args) {
		a.node.BeginCrashLoop(a.daemon, cluster.CrashMoment(a.words[0]), a.number, a.d)
	}},
	"mux-down":          {"NODE SECONDS", func(_ *Injector, a args) { a.node.LoseMux(a.d) }},
	"crm-disabled":      {"NODE SECONDS", func(_ *Injector, a args) { a.node.DisableCRM(a.d) }},
	"storage-offline":   {"NODE fails|hangs SECONDS", func(_ *Injector, a args) { a.node.TakeStorageOffline(a.d, a.words[0] == "hangs") }},
	"bridge-missing":    {"NODE SECONDS", func(_ *Injector, a args) { a.node.RemoveBridge(a.d) }},
	"file-missing":      {"NODE GUEST SECONDS", func(_ *Injector, a args) { a.node.RemoveFile(a.sid, a.d) }},
	"file-report-wrong": {"NODE GUEST SECONDS", func(_ *Injector, a args) { a.node.MisreportFile(a.sid, a.d) }},
	"host-refuses":      {"NODE SECONDS", func(_ *Injector, a args) { a.node.RefuseStarts(a.d) }},
	// The local disk of the guest exists on that node too.
	"copy-disk": {"GUEST NODE", func(_ *Injector, a args) { a.node.CopyDisk(a.sid) }},
	// SECONDS is the duration of the hook script.
	"backup": {"NODE SECONDS", func(_ *Injector, a args) { a.node.BackUp(a.d) }},
	// When the guest has next been transferred, pmxcfs stops on its source.
	"fs-stop-at-switchover": {"GUEST SECONDS", func(in *Injector, a args) { in.SwitchoverFaults[a.sid] = a.d }},
	"guest-crash": {"GUEST", func(in *Injector, a args) {
		for _, n := range in.Nodes {
			n.KillGuest(a.sid, "crashes")
		}
	}},
	"pause": {"GUEST", func(in *Injector, a args) {
		for _, n := range in.Nodes {
			if m := n.Guests[a.sid]; m != nil {
				m.Paused, in.Paused[a.sid] = true, true
			}
		}
	}},
	// The word is a [cluster.GuestFault].
	"ail": {"GUEST panic|hang|agent|io-error", func(in *Injector, a args) {
		for _, n := range in.Nodes {
			if m := n.Guests[a.sid]; m != nil && m.Fault == "" {
				m.Fault = cluster.GuestFault(a.words[0])
			}
		}
	}},
	// The guest crashes, and its starts fail for SECONDS.
	"starts-fail": {"GUEST SECONDS", func(in *Injector, a args) {
		in.StartsFail[a.sid] = in.Loop.Now() + a.d
		for _, n := range in.Nodes {
			n.KillGuest(a.sid, "crashes")
		}
	}},
	// The same without the crash.
	"next-starts-fail": {"GUEST SECONDS", func(in *Injector, a args) { in.StartsFail[a.sid] = in.Loop.Now() + a.d }},
	"migration-crashes": {"GUEST on-source|at-resume|after-resume", func(in *Injector, a args) {
		in.MigrationCrashes[a.sid] = cluster.MigrationCrash(a.words[0])
	}},
	// After its next boot, the guests of the node have no network for SECONDS.
	"returns-broken": {"NODE SECONDS", func(_ *Injector, a args) { a.node.BootsWithoutLink = a.d }},
	"replication":    {"GUEST SECONDS", func(in *Injector, a args) { in.Replicate(a.sid, a.d) }},
	// The repository gets a new version with this [cluster.UpdateEffect].
	"update":           {"good|restarts|crashes|refuses|fails SECONDS", func(in *Injector, a args) { in.Publish(cluster.UpdateEffect(a.words[0]), a.d) }},
	"clone":            {"GUEST SECONDS", func(in *Injector, a args) { in.Clone(a.sid, a.d) }},
	"powers-off":       {"GUEST", func(in *Injector, a args) { in.PowerOff(a.sid) }},
	"cluster-shutdown": {"SECONDS by-command|at-boot", func(in *Injector, a args) { in.shutDown(a.d, a.words[0]) }},
	// The words are a node and the arguments of a command that drains nodes, see drain.go.
	"ha-manager": {"...", func(in *Injector, a args) { in.manage(in.ByName[a.words[0]], a.words[1:]...) }},
	// The administrator begins a reboot of the cluster with these options, or resumes the one that exists.
	"rolling-reboot": {"...", func(in *Injector, a args) { in.rebootCluster(in.ByName[a.words[0]], a.words[1:]) }},
	"kill-driver":    {"", func(in *Injector, _ args) { in.killDrivers() }},
	"unplug":         {"NODE", func(_ *Injector, a args) { a.node.SwitchOff("unplugged") }},
	"hand-start":     {"GUEST", func(in *Injector, a args) { in.startByHand(a.sid) }},
	"hand-move":      {"GUEST NODE", func(in *Injector, a args) { in.moveByHand(a.sid, a.node) }},
	"stop-daemons":   {"NODE SECONDS", func(_ *Injector, a args) { a.node.Units.StopDaemons(a.d) }},
	"expected-votes": {"NODE N", func(in *Injector, a args) { in.Must(in.Emu.SetExpectedVotes(a.node.Name, a.number)) }},
	// If the node boots within SECONDS, its daemons start only at the end of that time.
	"boot-without-daemons": {"NODE SECONDS", func(_ *Injector, a args) { a.node.Units.DisableDaemons(a.d) }},
	// The node loses power and stays off, SECONDS after the next live migration to it begins. 0 cancels that.
	"leave-as-target": {"NODE SECONDS", func(_ *Injector, a args) { a.node.LeavesAsTarget = a.d }},
	// From now on the administrator confirms a node that stays off whenever a notification asks for that.
	"on-call": {"", func(in *Injector, _ args) { in.audit.AnswerCalls(in.confirmIfOff) }},
	// The next four take a node away until "revive". After "fail" its guests must be recovered in time.
	"leave":    {"NODE off|cut", func(_ *Injector, a args) { a.node.Leave(a.words[0]) }},
	"leave-at": {"NODE N off|cut|mute nothing|lrm|crm", func(in *Injector, a args) { in.leaveAt(a.node, a.number, a.words[0], a.words[1]) }},
	"fail": {"NODE off|cut", func(in *Injector, a args) {
		in.audit.ExpectRecovery(a.node)
		a.node.Leave(a.words[0])
	}},
	"leave-ahead": {"NODE N", func(in *Injector, a args) { in.leaveAhead(a.node, a.number) }},
	"revive":      {"NODE", func(_ *Injector, a args) { a.node.Revive() }},
	"confirm":     {"NODE", func(in *Injector, a args) { in.confirm(a.node) }},
	// The next six may overlap, see lifecycle.go.
	"disconnect":   {"NODE SECONDS", func(in *Injector, a args) { in.disconnect(a.node, a.d) }},
	"lose-power":   {"NODE SECONDS", func(in *Injector, a args) { in.losePower(a.node, a.d) }},
	"shutdown-for": {"NODE SECONDS", func(in *Injector, a args) { in.shutDownFor(a.node, a.d) }},
	"retire":       {"NODE", func(in *Injector, a args) { in.retire(a.node) }},
	"add-node":     {"NODE", func(in *Injector, a args) { in.addToCluster(a.node) }},
	"delete-node":  {"NODE", func(in *Injector, a args) { in.deleteFromCluster(a.node) }},
	"calm":         {"", func(in *Injector, _ args) { in.endAllFaults() }},
}

// event returns the action of an event.
func (in *Injector) event(d scenario.Event) (func(), error) {
	if d.Verb == whenUp {
		return in.deferredEvent(d)
	}
	v, ok := findVerb(d.Verb)
	if !ok {
		return nil, fmt.Errorf("there is no event %q", d.Verb)
	}
	a, err := in.arguments(v.usage, d.Args)
	if err != nil {
		return nil, fmt.Errorf("%s: %w (usage: %s %s)", d, err, d.Verb, v.usage)
	}
	return func() { v.do(in, a) }, nil
}

func (in *Injector) arguments(usage string, given []string) (a args, err error) {
	if usage == "..." {
		a.words = given
		return a, nil
	}
	want := strings.Fields(usage)
	if len(want) != len(given) {
		return a, fmt.Errorf("%d arguments", len(given))
	}
	for i, what := range want {
		switch what {
		case "PEER":
			if a.peer = in.ByName[given[i]]; a.peer == nil {
				return a, fmt.Errorf("no node is called %q", given[i])
			}
		case "DAEMON", "NODE":
			name, daemon, _ := strings.Cut(given[i], "/")
			a.node, a.daemon = in.ByName[name], daemon
			if a.node == nil {
				return a, fmt.Errorf("no node is called %q", name)
			}
		case "SECONDS":
			a.d, err = scenario.ParseSeconds(given[i])
		case "WORD":
			a.words = append(a.words, given[i])
		case "N":
			a.number, err = strconv.Atoi(given[i])
		case "GUEST":
			a.sid, err = ha.ParseSID(given[i])
		default:
			a.words = append(a.words, given[i])
			if !slices.Contains(strings.Split(what, "|"), given[i]) {
				err = fmt.Errorf("%q is no choice", given[i])
			}
		}
		if err != nil {
			return a, err
		}
	}
	return a, nil
}

// endAllFaults ends all faults, and starts the repairs that an administrator would do.
func (in *Injector) endAllFaults() {
	in.faultsEndedAt = in.Loop.Now()
	in.audit.NoteEndOfFaults()
	in.EndFaults()
	in.endDrain(in.faultsEndedAt, 0)
	in.Loop.After(repairDelay, func() {
		in.resume(in.faultsEndedAt)
		in.repair(in.faultsEndedAt, repairTimes)
	})
}
