package storm

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"pveha/internal/ha"
)

// verb is a kind of event: its arguments and its action.
type verb struct {
	usage string
	do    func(c *injector, a args)
}

// args are the parsed arguments of an event.
type args struct {
	node   *node
	daemon string
	sid    ha.SID
	number int
	d      time.Duration
	words  []string
}

// verbs are all kinds of events. A usage consists of NODE, DAEMON (NODE/crm or
// NODE/lrm), GUEST, N, SECONDS, WORD and choices such as "off|cut". After
// "..." the action parses the arguments itself.
var verbs = map[string]verb{
	"cut":             {"...", func(c *injector, a args) { c.setLinks(a.words) }},
	"stall":           {"NODE SECONDS", func(_ *injector, a args) { a.node.stall(a.d) }},
	"lag":             {"NODE SECONDS", func(_ *injector, a args) { a.node.lag(a.d) }},
	"fs-stop":         {"NODE SECONDS", func(c *injector, a args) { c.strike(a.node, a.d).cluster.endFiles(a.d, true) }},
	"fs-kill":         {"NODE SECONDS", func(c *injector, a args) { c.strike(a.node, a.d).cluster.endFiles(a.d, false) }},
	"corosync-stop":   {"NODE SECONDS", func(c *injector, a args) { c.strike(a.node, a.d).cluster.endCorosync(a.d, c.emu.StopCorosync) }},
	"corosync-kill":   {"NODE SECONDS", func(c *injector, a args) { c.strike(a.node, a.d).cluster.endCorosync(a.d, c.emu.KillCorosync) }},
	"restart-cluster": {"NODE corosync|pmxcfs|both", func(_ *injector, a args) { a.node.cluster.restartCluster(a.words[0]) }},
	// The round of corosync that is under way ends without the node.
	"overlook": {"NODE", func(c *injector, a args) { c.must(c.emu.Overlook(a.node.name)) }},
	// The node cannot send until the next "cut". For SECONDS, its writes still succeed locally.
	"mute": {"NODE SECONDS", func(_ *injector, a args) { a.node.mute(a.d) }},
	// The same, from just before the daemon's next refresh of its lock.
	"mute-at-refresh": {"DAEMON SECONDS", func(_ *injector, a args) { a.node.muteAtRefresh(a.daemon, a.d) }},
	"step":            {"NODE SECONDS", func(_ *injector, a args) { a.node.step(a.d) }},
	"off":             {"NODE SECONDS", func(_ *injector, a args) { a.node.cutPower(a.d) }},
	"freeze":          {"DAEMON SECONDS", func(_ *injector, a args) { a.node.withDaemon(a.daemon, func(d *daemon) { d.Freeze(a.d) }) }},
	"kill":            {"DAEMON", func(_ *injector, a args) { a.node.withDaemon(a.daemon, func(d *daemon) { d.crash() }) }},
	"restart":         {"DAEMON", func(_ *injector, a args) { a.node.withDaemon(a.daemon, (*daemon).terminate) }},
	"crash-at": {"DAEMON N", func(_ *injector, a args) {
		a.node.withDaemon(a.daemon, func(d *daemon) { d.trap(a.number, (*process).crash) })
	}},
	"halt-at": {"DAEMON N SECONDS", func(_ *injector, a args) {
		a.node.withDaemon(a.daemon, func(d *daemon) { d.trap(a.number, func(p *process) { p.halt(a.d) }) })
	}},
	"off-at": {"DAEMON N SECONDS", func(_ *injector, a args) {
		a.node.withDaemon(a.daemon, func(d *daemon) { d.trap(a.number, func(p *process) { p.node.cutPower(a.d) }) })
	}},
	// The words are a device and its fault, see devices.go.
	"device": {"NODE WORD WORD", func(_ *injector, a args) { a.node.devices.faults[a.words[0]] = a.words[1] }},
	// The word is one of watchdogProfiles. It applies from the next boot on.
	"watchdog":      {"NODE WORD", func(_ *injector, a args) { a.node.watchdog = watchdogProfiles[a.words[0]] }},
	"kill-workers":  {"NODE", func(_ *injector, a args) { a.node.killWorkers() }},
	"reboot":        {"NODE", func(_ *injector, a args) { a.node.units.goDown(reboot) }},
	"shutdown":      {"NODE", func(_ *injector, a args) { a.node.units.goDown(shutdown) }},
	"command":       {"...", func(c *injector, a args) { c.person(a.words, queueCommand) }},
	"set":           {"...", func(c *injector, a args) { c.person(a.words, setState) }},
	"write":         {"...", func(c *injector, a args) { c.person(a.words, writeFile) }},
	"stop":          {"DAEMON SECONDS", func(_ *injector, a args) { a.node.units.stopDaemon(a.daemon, a.d) }},
	"switch":        {"NODE native|perl", func(_ *injector, a args) { a.node.units.switchStack(Stack(a.words[0])) }},
	"stops-fail":    {"NODE SECONDS", func(c *injector, a args) { a.node.stopsFailUntil = c.loop.Now() + a.d }},
	"storage-hangs": {"NODE SECONDS", func(_ *injector, a args) { a.node.disks.hang(a.d) }},
	"writes-fail":   {"NODE SECONDS", func(c *injector, a args) { a.node.writesFailUntil = c.loop.Now() + a.d }},
	// Neither pmxcfs nor the daemons can write to the node's disk, also after a boot. After SECONDS the
	// administrator frees space and restarts pmxcfs.
	"disk-full": {"NODE SECONDS", func(c *injector, a args) { c.strike(a.node, a.d).fillDisk(a.d) }},
	// Space is freed before that, and pmxcfs is not restarted yet.
	"disk-freed": {"NODE", func(_ *injector, a args) { a.node.setDiskFull(false) }},
	// The guests of the node lose their network, or their storage. See [partialFaults].
	"link-down":       {"NODE SECONDS", func(_ *injector, a args) { a.node.loseLink(a.d, true) }},
	"guest-link-down": {"NODE SECONDS", func(_ *injector, a args) { a.node.loseLink(a.d, false) }},
	"storage-lost":    {"NODE SECONDS", func(_ *injector, a args) { a.node.loseStorage(a.d) }},
	"mount-lost":      {"NODE SECONDS", func(_ *injector, a args) { a.node.loseMount(a.d) }},
	// The storage works, but its probe fails. With the second event, so does the test of the guests' own disks.
	"probe-wrong": {"NODE SECONDS", func(_ *injector, a args) { a.node.failProbe(a.d, false) }},
	"disk-test-wrong": {"NODE SECONDS", func(_ *injector, a args) {
		a.node.failProbe(a.d, true)
	}},
	// No guest may still be on the node.
	"evacuated": {"NODE", func(c *injector, a args) { c.audit.checkEvacuated(a.node) }},
	// From now on, each guest may be evacuated N times.
	"evacuations-allowed": {"N", func(c *injector, a args) { c.audit.limitEvacuations(a.number) }},
	// SECONDS is the duration of the hook script.
	"backup": {"NODE SECONDS", func(_ *injector, a args) { a.node.backUp(a.d) }},
	// When the guest has next been transferred, pmxcfs stops on its source.
	"fs-stop-at-switchover": {"GUEST SECONDS", func(c *injector, a args) { c.switchoverFaults[a.sid] = a.d }},
	"guest-crash": {"GUEST", func(c *injector, a args) {
		for _, n := range c.nodes {
			n.kill(a.sid, "crashes")
		}
	}},
	"pause": {"GUEST", func(c *injector, a args) {
		for _, n := range c.nodes {
			if m := n.guests[a.sid]; m != nil {
				m.paused, c.paused[a.sid] = true, true
			}
		}
	}},
	// The word is an ailment, see health.go.
	"ail": {"GUEST panic|hang|agent|io-error", func(c *injector, a args) {
		for _, n := range c.nodes {
			if m := n.guests[a.sid]; m != nil && m.ailment == "" {
				m.ailment = ailment(a.words[0])
			}
		}
	}},
	// The guest crashes, and its starts fail for SECONDS.
	"starts-fail": {"GUEST SECONDS", func(c *injector, a args) {
		c.startsFail[a.sid] = c.loop.Now() + a.d
		for _, n := range c.nodes {
			n.kill(a.sid, "crashes")
		}
	}},
	"cluster-shutdown": {"SECONDS by-command|at-boot", func(c *injector, a args) { c.shutDown(a.d, a.words[0]) }},
	"safe":             {"", func(c *injector, _ args) { c.audit.checkShutDown() }},
	"back":             {"", func(c *injector, _ args) { c.audit.checkStartedUp() }},
	"unplug":           {"NODE", func(_ *injector, a args) { a.node.switchOff("unplugged") }},
	"hand-start":       {"GUEST", func(c *injector, a args) { c.startByHand(a.sid) }},
	"hand-move":        {"GUEST NODE", func(c *injector, a args) { c.moveByHand(a.sid, a.node) }},
	"stop-daemons":     {"NODE SECONDS", func(_ *injector, a args) { a.node.units.stopDaemons(a.d) }},
	"expected-votes":   {"NODE N", func(c *injector, a args) { c.must(c.emu.SetExpectedVotes(a.node.name, a.number)) }},
	// The node loses power and stays off, SECONDS after the next live migration to it begins.
	"leave-as-target": {"NODE SECONDS", func(_ *injector, a args) { a.node.leavesAsTarget = a.d }},
	// From now on the administrator confirms a node that stays off whenever a notification asks for that.
	"on-call": {"", func(c *injector, _ args) { c.audit.answerCalls(c.confirmIfOff) }},
	// The measurement starts here, and earlier events are only setup. See [Measure].
	"measure": {"", func(c *injector, _ args) { c.audit.meter.restart() }},
	// The next four take a node away until "revive". After "fail" its guests must be recovered in time.
	"leave":    {"NODE off|cut", func(_ *injector, a args) { a.node.leave(a.words[0]) }},
	"leave-at": {"NODE N off|cut|mute nothing|lrm|crm", func(c *injector, a args) { c.leaveAt(a.node, a.number, a.words[0], a.words[1]) }},
	"fail": {"NODE off|cut", func(c *injector, a args) {
		c.audit.expectRecovery(a.node)
		a.node.leave(a.words[0])
	}},
	"leave-ahead": {"NODE N", func(c *injector, a args) { c.leaveAhead(a.node, a.number) }},
	"revive":      {"NODE", func(_ *injector, a args) { a.node.revive() }},
	"confirm":     {"NODE", func(c *injector, a args) { c.confirm(a.node) }},
	// The next six may overlap, see lifecycle.go.
	"disconnect":   {"NODE SECONDS", func(c *injector, a args) { c.disconnect(a.node, a.d) }},
	"lose-power":   {"NODE SECONDS", func(c *injector, a args) { c.losePower(a.node, a.d) }},
	"shutdown-for": {"NODE SECONDS", func(c *injector, a args) { c.shutDownFor(a.node, a.d) }},
	"retire":       {"NODE", func(c *injector, a args) { c.retire(a.node) }},
	"add-node":     {"NODE", func(c *injector, a args) { c.addToCluster(a.node) }},
	"delete-node":  {"NODE", func(c *injector, a args) { c.deleteFromCluster(a.node) }},
	// The run ends when all guests have run for SECONDS after the last event.
	"end-when-running": {"SECONDS", func(c *injector, a args) { c.endWhenRunning(a.d, 0) }},
	"must-run":         {"GUEST", func(c *injector, a args) { c.audit.checkRuns(a.sid) }},
	// The run ends as soon as the cluster has recovered from "leave-at", with the checks of "settled".
	"end-when-settled": {"", func(c *injector, _ args) { c.endWhenSettled(0) }},
	"recovered":        {"", func(c *injector, _ args) { c.audit.checkRecovered() }},
	"calm":             {"", func(c *injector, _ args) { c.calm() }},
	"settled": {"", func(c *injector, _ args) {
		c.isCalm = false
		c.audit.checkSettled()
		c.notePlacement()
	}},
}

// event returns the action of an event.
func (c *injector) event(d Event) (func(), error) {
	if d.Verb == whenUp {
		return c.deferredEvent(d)
	}
	v, ok := verbs[d.Verb]
	if !ok {
		return nil, fmt.Errorf("there is no event %q", d.Verb)
	}
	a, err := c.arguments(v.usage, d.Args)
	if err != nil {
		return nil, fmt.Errorf("%s: %w (usage: %s %s)", d, err, d.Verb, v.usage)
	}
	return func() { v.do(c, a) }, nil
}

func (c *injector) arguments(usage string, given []string) (a args, err error) {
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
		case "DAEMON", "NODE":
			name, daemon, _ := strings.Cut(given[i], "/")
			a.node, a.daemon = c.byName[name], daemon
			if a.node == nil {
				return a, fmt.Errorf("no node is called %q", name)
			}
		case "SECONDS":
			a.d, err = parseSeconds(given[i])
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

// calm ends all faults, and starts the repairs that an administrator would do.
func (c *injector) calm() {
	c.calmSince = c.loop.Now()
	c.audit.beginCalm()
	c.endFaults()
	c.loop.After(repairDelay, func() {
		c.resume(c.calmSince)
		c.repair(c.calmSince, repairTimes)
	})
}
