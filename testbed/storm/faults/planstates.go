package faults

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// A defect begins at least this long before the end of [RandomState], because no node can report it sooner.
// docs/design/doctor.md states these times, and lists the defects that are never drawn because nothing shows them.
const (
	// reportTime is a full round of an LRM or a pass of pvestatd, and the write.
	reportTime = 15 * time.Second
	// resignTime is how long a master that is told to stop may go on running, to let its status settle.
	resignTime = 7 * time.Second
	// silenceTime is the age from which a status is out of date. It also covers three crashes of a daemon.
	silenceTime = 35 * time.Second
	// probeTime is how long the probe of a storage may take to fail.
	probeTime = 55 * time.Second
)

const (
	stateBootTime = 20 * time.Second
	// runningAt is a time at which the guests of a cluster without defects run.
	runningAt = time.Minute
	// standing is the duration of a defect that is never repaired.
	standing = 24 * time.Hour
)

// statePlanner draws the events that lead to the end of a scenario.
type statePlanner struct{ *planner }

// RandomState returns a short scenario that ends in a random state, with up to three defects and often with moves or
// recoveries under way. If it is played for longer, no event follows, and no defect that has lasted until the end is repaired.
func RandomState(seed uint64) *scenario.Scenario {
	h := &scenario.Scenario{Seed: seed, Steady: stateBootTime, Drivers: map[string]string{}}
	p := statePlanner{&planner{randomArgs: randomArgs{Rand: rand.New(rand.NewPCG(seed, 117)), h: h}}}
	p.Mode = AllNative
	if p.one(16) {
		p.Mode = pick(p.planner, Mixed, PerlMasters)
	}
	h.End = runningAt + reportTime + p.between(0, pick(p.planner, 20*time.Second, time.Minute, 3*time.Minute))
	p.buildCluster()
	for range pick(p.planner, 0, 0, 1, 1, 1, 1, 1, 1, 2, 3) {
		p.addOneOf(slices.Concat(p.nodeDefects(), p.daemonDefects(), p.guestDefects(), p.administration()))
	}
	for range pick(p.planner, 0, 0, 1, 1, 2) {
		p.addActivity()
	}
	slices.SortStableFunc(h.Events, func(a, b scenario.Event) int { return cmp.Compare(a.At, b.At) })
	return h
}

func (p statePlanner) buildCluster() {
	p.build(pick(p.planner, 2, 3, 3, 3, 3, 3, 4, 4, 4, 4, 5))
	p.addGuestConfigs()
	p.addFencing()
	p.addStartAlone()
	p.eventAt(0, "pvestatd")
	p.eventAt(runningAt, "check-devices")
	if p.one(12) {
		p.addLocalNeeds()
	}
	if p.one(2) {
		p.addLooseRule()
	}
	if p.one(8) {
		p.appendToFile(store.PoliciesFile, movePolicy("all", 1+p.IntN(40)))
	}
	if p.one(8) {
		p.addFenceOptions("on-isolation: stop\n")
	}
	if p.one(20) { // the votes of this node may be indispensable
		p.h.Corosync.TwoNode, p.h.Corosync.QDevice, p.h.Corosync.WaitForAll = false, false, false
		p.h.Corosync.Votes = map[string]int{p.node(): 2 + p.IntN(2)}
	}
}

// begin chooses when the next event happens, and postpones the end if necessary. Many are as late as they may be.
func (p statePlanner) begin(before time.Duration) {
	p.h.End = max(p.h.End, runningAt+before)
	latest := p.h.End - before
	p.at = latest - p.between(0, pick(p.planner, 5*time.Second, min(latest, time.Minute), latest))
}

// duration returns that of a defect which begins now. A third of them are over before the end.
func (p statePlanner) duration() time.Duration {
	if p.one(3) {
		return p.between(time.Second, p.h.End-p.at)
	}
	return standing
}

// defect returns a kind of defect whose event has a target, further arguments and a duration.
func (p statePlanner) defect(weight int, before time.Duration, verb string, targets func() []string, args ...string) kind {
	return kind{weight, func() {
		p.begin(before)
		lasts := scenario.FormatSeconds(p.duration())
		for _, target := range targets() {
			p.event(verb, slices.Concat([]string{target}, args, []string{lasts})...)
		}
	}}
}

func (p statePlanner) oneNode() []string { return []string{p.node()} }

// someNodes returns one node, all but one, or all.
func (p statePlanner) someNodes() []string {
	nodes := p.otherNodes("")
	return nodes[:pick(p.planner, 1, 1, len(nodes)-1, len(nodes)-1, len(nodes))]
}

// daemons returns a function that chooses a daemon on some nodes.
func (p statePlanner) daemons(name string) func() []string {
	return func() (daemons []string) {
		for _, node := range p.someNodes() {
			daemons = append(daemons, node+"/"+name)
		}
		return daemons
	}
}

// membershipTime is how long corosync takes to exclude a node.
func (p statePlanner) membershipTime() time.Duration { return p.h.Hang(1) + 2*time.Second }

func (p statePlanner) nodeDefects() []kind {
	return []kind{
		p.defect(6, p.membershipTime(), "lose-power", p.oneNode),
		p.defect(3, p.membershipTime(), "disconnect", p.oneNode),
		p.defect(1, p.membershipTime(), "corosync-kill", p.oneNode),
		p.defect(1, silenceTime, "fs-stop", p.oneNode),
		p.defect(2, silenceTime, "stall", p.oneNode),
		p.defect(1, silenceTime, "writes-fail", p.oneNode),
		p.defect(1, silenceTime, "disk-full", p.oneNode),
		{1, func() {
			p.begin(silenceTime)
			p.event("step", p.node(), p.stepBy())
		}},
		{3, func() { p.h.Drivers[p.node()] = scenario.NoBootDriver }},
		{3, p.breakDevices},
	}
}

// breakDevices lets the BMCs of some nodes fail before they are checked.
func (p statePlanner) breakDevices() {
	for _, node := range p.someNodes() {
		p.eventAt(0, "device", node, cluster.BMC, pick(p.planner, cluster.DeviceFails, cluster.DeviceHangs))
	}
}

func (p statePlanner) daemonDefects() []kind {
	crms, lrms := p.daemons(cluster.NameCRM), p.daemons(cluster.NameLRM)
	return []kind{
		{4, p.loseMux},
		p.defect(6, resignTime+reportTime, "crm-disabled", p.someNodes),
		p.defect(2, silenceTime, "stop", lrms),
		p.defect(1, silenceTime, "stop-daemons", p.oneNode),
		p.defect(2, silenceTime, "freeze", lrms),
		p.defect(2, cluster.CRMHangTime+reportTime, "freeze", crms),
		{2, func() { p.crashLoop(crms(), cluster.AfterStart) }},
		{2, func() { p.crashLoop(lrms(), pick(p.planner, cluster.AfterStart, cluster.AfterStatus)) }},
	}
}

// crashLoop begins with the first crash, because nothing shows the defect before that.
func (p statePlanner) crashLoop(daemons []string, moment cluster.CrashMoment) {
	p.begin(silenceTime)
	calls := strconv.Itoa(1 + p.IntN(pick(p.planner, 4, cluster.TrapInterval)))
	lasts := scenario.FormatSeconds(p.duration())
	for _, daemon := range daemons {
		p.event("crash-loop", daemon, string(moment), calls, lasts)
		p.event("kill", daemon)
	}
}

// loseMux mostly takes the multiplexer away before the first boot, because one with clients stays.
func (p statePlanner) loseMux() {
	p.begin(reportTime)
	p.at = pick(p.planner, 0, 0, p.at)
	for _, node := range pick(p.planner, p.oneNode(), p.someNodes()) {
		p.lasting("mux-down", node, p.duration())
	}
}

func (p statePlanner) guestDefects() []kind {
	oneGuest := func() []string { return []string{p.sid()} }
	return []kind{
		p.defect(5, probeTime, "storage-offline", p.someNodes, pick(p.planner, "fails", "fails", "hangs")),
		p.defect(2, probeTime, pick(p.planner, "storage-lost", "mount-lost"), p.someNodes),
		p.defect(1, probeTime, pick(p.planner, "probe-wrong", "disk-test-wrong"), p.oneNode),
		p.defect(4, reportTime, "bridge-missing", p.someNodes),
		p.defect(4, reportTime, pick(p.planner, "link-down", "guest-link-down"), p.someNodes),
		p.defect(4, reportTime, "starts-fail", oneGuest),
		{5, p.removeFile},
		{1, p.haltVM},
	}
}

// removeFile gives a guest a local file or device unless it has one, and takes that away from some nodes.
func (p statePlanner) removeFile() {
	g := pick(p.planner, p.h.Guests...)
	config, _ := guest.ConfigName(g.SID, g.Node) // it is a guest
	if cluster.LocalFileIn(p.h.FileText(config)) == nil {
		files := map[string][]cluster.LocalFile{"vm": cluster.VMFiles, "ct": cluster.ContainerFiles}[g.SID.Type()]
		p.appendToFile(config, pick(p.planner, files...).Setting+"\n")
	}
	p.defect(1, reportTime, pick(p.planner, "file-missing", "file-missing", "file-missing", "file-report-wrong"), p.someNodes, string(g.SID)).do()
}

func (p statePlanner) haltVM() {
	if sid := ha.SID(p.sid()); sid.Type() == "vm" {
		p.begin(reportTime)
		p.event("ail", string(sid), string(pick(p.planner, cluster.Panicked, cluster.IOError)))
	}
}

// administration returns what an administrator does to nodes and to the cluster.
func (p statePlanner) administration() []kind {
	node := p.node()
	return []kind{
		{5, func() { p.suspend([]string{"enable-node-maintenance", node}, "disable-node-maintenance", node) }},
		{2, func() {
			p.suspend([]string{"disarm-ha", string(pick(p.planner, ha.DisarmFreeze, ha.DisarmIgnore))}, "arm-ha")
		}},
		{4, func() {
			p.begin(reportTime)
			p.event(pick(p.planner, "reboot", "shutdown"), node)
		}},
	}
}

// suspend adds a command, and sometimes the one that ends its effect.
func (p statePlanner) suspend(command []string, opposite ...string) {
	p.begin(reportTime)
	p.event("command", command...)
	if lasts := p.duration(); lasts != standing {
		p.eventAt(p.at+lasts, "command", opposite...)
	}
}

// addActivity adds an event that is no defect, and may be under way at the end.
func (p statePlanner) addActivity() {
	p.at = p.h.End - p.between(0, pick(p.planner, 15*time.Second, time.Minute))
	sid := p.sid()
	p.addOneOf([]kind{
		{6, func() { p.event("command", pick(p.planner, "migrate", "relocate"), sid, p.node()) }},
		{2, func() { p.eventAt(min(p.at, p.h.End-reportTime), "guest-crash", sid) }},
		{1, func() { p.event(pick(p.planner, "restart", "kill"), p.daemon()) }},
		{1, func() {
			p.eventAt(runningAt, "set", sid, string(ha.RequestStopped))
			p.event("set", sid, string(pick(p.planner, ha.RequestStarted, ha.RequestStarted, ha.RequestIgnored)))
		}},
	})
}
