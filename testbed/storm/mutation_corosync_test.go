package storm

import "pveha/testbed/storm/invariants"

// corosyncMutations are the rules that real corosync, pmxcfs and watchdog devices made necessary.
var corosyncMutations = []mutation{
	{
		name: "self-fencing timeout counts from the last stamp", scenario: "unseen-refresh", breaks: []string{invariants.Margin},
		rule: "A promise counts from when the node left the membership.",
		edit: fromLastStamp,
	},
	{
		name: "self-fencing timeout of the master counts from the last stamp", scenario: "unseen-refresh-of-the-master", breaks: []string{invariants.Margin},
		rule: "That holds for a lost master too.",
		edit: fromLastStamp,
	},
	{
		name: "changes of the membership are not counted", scenario: "unseen-refresh-in-a-short-return", breaks: []string{invariants.Margin, invariants.NotTwice},
		rule: "A promise counts again from a change of the membership that no look has shown.",
		edit: edit{"crm/fence/watch.go", "case w.stable.known && look.MembersVersion == w.stable.version:", "case w.stable.known:"},
	},
	{
		name: "free lock counts after a short return", scenario: "unseen-refresh-in-a-short-return", breaks: []string{invariants.HolderDead, invariants.NotTwice},
		rule: "So does the time that a node needs to die before its free lock is proof.",
		edit: edit{fenceTerm, " && !t.Detector.Watch.MayHaveRejoined(s.Node, bound)", ""},
	},
	{
		name: "default delay is five seconds", scenario: "corosync-restarts", breaks: []string{invariants.Survives},
		rule: "The default delay of a device outlasts a restart of corosync.",
		edit: edit{fencePlan, "delay = min(c.SafeDelay(len(members)), delay)", "delay = 5"},
	},
	{
		name: "timeouts do not fit corosync", scenario: "fast-nodes-and-a-second-round", breaks: []string{invariants.Survives},
		rule: "A daemon lengthens its timeout to the hang that corosync.conf allows.",
		edit: edit{"node/watchdog.go", "least := ha.LeastClientTimeout(w.hang)", "least := ha.FastTimeouts.Client"},
	},
	{
		name: "timeouts leave out the pause of pmxcfs", scenario: "fast-bystander", breaks: []string{invariants.Survives},
		rule: "That hang includes the six seconds before pmxcfs joins again.",
		edit: edit{"cfgparse/hacfg/corosync.go", "2*c.Detection(nodes) + Reconnect", "2 * c.Detection(nodes)"},
	},
	{
		name: "master does not fit a self-fencing timeout to corosync", scenario: "lost-before-it-publishes-longer-timeouts", breaks: []string{invariants.Margin, invariants.NotTwice},
		rule: "The master counts with the timeouts that a node may have taken for a new corosync.conf.",
		edit: edit{fencePlan, "published.Fit(max(c.Corosync.Hang(0), c.RecentHang)).SelfFenceTimeout()", "published.SelfFenceTimeout()"},
	},
	{
		name: "two_node is a quorum like any other", scenario: "two-node-cut", breaks: []string{invariants.Margin, invariants.NotTwice},
		rule: "Where both halves can have quorum, neither lock nor promise is proof.",
		edit: edit{"crm/fence/quorum.go", "SplitBrainRisk(members Members) string {\n", "SplitBrainRisk(members Members) string {\n\treturn \"\"\n"},
	},
	{
		name: "watchdog is believed", scenario: "watchdog-counts-double", breaks: []string{invariants.Locked},
		rule: "The timeout of iTCO_wdt counts double.",
		edit: edit{"watchdogmux/watchdog/drivers.go", `"iTCO_wdt": {Factor: 2,`, `"iTCO_wdt": {Factor: 1,`},
	},
}

const fencePlan = "crm/fence/plan.go"

var fromLastStamp = edit{
	"crm/fence/watch.go", "\tw.countChanges(look.Version.Ended)\n",
	"\tw.countChanges(look.Version.Ended)\n\tfor _, a := range w.away {\n\t\tw.stable.from = min(w.stable.from, look.At.Add(-look.Wall.Sub(a.agent.Stamp)))\n\t}\n",
}
