package faults

// class says what an event acts on.
type class int

const (
	// classAction changes the cluster: a fault, or an action of the administrator. Random scenarios draw all of these.
	classAction class = iota
	// classProcedure is a sequence of such actions. The combinations of package availability draw all of these.
	classProcedure
	// classCheck tells the audit what must hold.
	classCheck
	// classControl ends or measures the run, or adds reports that most runs do without. [await] and [whenUp], which time other events, have their own syntax.
	classControl
)

// verbs are all kinds of events, by class and name.
var verbs = map[class]map[string]verb{classAction: actions, classProcedure: procedures, classCheck: checks, classControl: controls}

func findVerb(name string) (verb, bool) {
	for _, ofClass := range verbs {
		if v, ok := ofClass[name]; ok {
			return v, true
		}
	}
	return verb{}, false
}

var checks = map[string]verb{
	"must-run":  {"GUEST", func(in *Injector, a args) { in.audit.CheckRuns(a.sid) }},
	"recovered": {"", func(in *Injector, _ args) { in.audit.CheckRecovered() }},
	"settled": {"", func(in *Injector, _ args) {
		in.FaultFree = false
		in.audit.CheckSettled()
		in.notePlacement()
	}},
	"safe": {"", func(in *Injector, _ args) { in.audit.CheckShutDown() }},
	"back": {"", func(in *Injector, _ args) { in.audit.CheckStartedUp() }},
	// No guest may still be on the node.
	"evacuated": {"NODE", func(in *Injector, a args) { in.audit.CheckEvacuated(a.node) }},
	// From now on, each guest may be evacuated N times.
	"evacuations-allowed": {"N", func(in *Injector, a args) { in.audit.LimitEvacuations(a.number) }},
}

var controls = map[string]verb{
	// The measurement starts here, and earlier events are only setup. See storm.Measure.
	"measure": {"", func(in *Injector, _ args) { in.audit.Meter.Restart() }},
	// From now on the nodes run a stand-in of pvestatd.
	"pvestatd": {"", func(in *Injector, _ args) { in.StartPvestatd() }},
	// Each member makes its hourly check of the fence devices.
	"check-devices": {"", func(in *Injector, _ args) {
		for _, n := range in.Nodes {
			n.CheckDevices()
		}
	}},
	// The run ends when all guests have run for SECONDS after the last event.
	"end-when-running": {"SECONDS", func(in *Injector, a args) { in.endWhenRunning(a.d, 0) }},
	// The run ends as soon as the cluster has recovered from "leave-at", with the checks of "settled".
	"end-when-settled": {"", func(in *Injector, _ args) { in.endWhenSettled(0) }},
}
