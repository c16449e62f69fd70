package doctor

import (
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fencecheck"
	"pveha/crm/fencestate"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/internal/remedy"
)

// suspendedDevices also reports while the mode uses no devices, because the usual time for a drill is before that changes.
func suspendedDevices(x *checkRun) {
	if damage := x.FenceDevices.State.Damage; damage != nil {
		device := sorted(x.fencing.Devices.Devices)[0] // the state is read only if there is one
		x.addFinding("no fence device is used, because it is not known which are suspended: %v", damage).
			withRemedy(remedy.New("If the wiring of all devices is right, {run} %s, which replaces the file", remedy.ClearFenceDevice(device)))
	}
	reported := map[string]bool{}
	for _, s := range x.FenceDevices.Suspensions {
		if reported[s.Device] && !s.Outlasted {
			continue
		}
		reported[s.Device] = true
		x.addFinding("fence device '%s' is not used, because it may be wired to the wrong node: %s (%s ago)", s.Device, s.Reason, span(x.age(s.Time))).
			withRemedy(suspensionAdvice(s))
	}
}

func suspensionAdvice(s fencestate.Suspension) remedy.Remedy {
	advice := remedy.New("Correct its addresses or cables, then {run} %s", remedy.ClearFenceDevice(s.Device))
	if s.Outlasted {
		return advice.And(". Check the {disks} of the recovered {guests}, which %s names", remedy.History(s.Node))
	}
	return advice
}

// connectionsInUse returns the connections that a master would rely on.
func (x *checkRun) connectionsInUse() []fencecheck.Connection {
	if !x.fencing.Mode.UsesDevices() {
		return nil
	}
	return x.FenceDevices.Connections()
}

func failingDevices(x *checkRun) {
	for _, c := range x.connectionsInUse() {
		if c.Condition == fencecheck.Failing {
			x.addFinding("fence device '%s' of %s does not work%s: %s", c.Device, c.Node, c.FailingFrom(), c.Reason).onNodes(c.Node).
				withRemedy(remedy.New("Correct that, then {run} %s", remedy.FenceTest(c.Node)))
		}
	}
}

func uncheckedDevices(x *checkRun) {
	nodes := x.nodesWithConnection(func(c fencecheck.Connection) bool { return c.Condition == fencecheck.Unchecked && x.Members[c.Node] })
	if len(nodes) > 0 {
		x.addFinding("the fence devices of %s have not been checked in the last hours", snapshot.SomeOf(nodes)).onNodes(nodes...).
			withRemedy(remedy.New("{Run} %s", remedy.FenceTest(nodes[0])))
	}
}

func unprovenDevices(x *checkRun) {
	isWithheld := x.fencing.Mode == hacfg.FencingHardware
	unproven := slices.DeleteFunc(x.unprovenConnections(), func(c fencecheck.Connection) bool {
		return !isWithheld && !x.canBeDrilled(c) // the mode 'both' is the advice for such a device
	})
	if len(unproven) == 0 || !x.fencing.Mode.UsesDevices() {
		return
	}
	var nodes []string
	for _, c := range unproven {
		nodes = append(nodes, c.Node)
	}
	nodes = slices.Compact(nodes)
	consequence := "a wrong address would switch off another machine"
	if isWithheld {
		consequence = platform.Text("they are used only where self-fencing cannot recover the {guests}")
	}
	x.addFinding("it is not proven that the fence devices of %s are wired to the right machines, so %s", snapshot.SomeOf(nodes), consequence).onNodes(nodes...).
		withRemedy(WiringAdvice(unproven[0], x.canBeDrilled(unproven[0])))
}

// unprovenConnections leaves out those that another finding has to repair first.
func (x *checkRun) unprovenConnections() []fencecheck.Connection {
	return slices.DeleteFunc(x.FenceDevices.Connections(), func(c fencecheck.Connection) bool {
		return !c.IsUnproven() || c.Condition == fencecheck.Suspended || x.review.Fault(c.Device, c.Node) != nil
	})
}

// WiringAdvice returns how to get evidence for the wiring of a connection.
func WiringAdvice(c fencecheck.Connection, canBeDrilled bool) remedy.Remedy {
	trust := remedy.Text("'ha-manager fence device trust " + c.Device + "'")
	if !canBeDrilled || platform.Current() != platform.Proxmox {
		return remedy.New("Check that each address and cable leads to its node, then run %s", trust)
	}
	return remedy.New("Drain %s, then {run} %s on another node. If you have checked the wiring in another way, run %s instead",
		remedy.Text(c.Node), remedy.FenceDrill(c.Node), trust)
}

// firstUseAdvice returns the next step towards using the devices. The mode is the last one.
func (x *checkRun) firstUseAdvice() remedy.Remedy {
	if suspensions := x.FenceDevices.Suspensions; len(suspensions) > 0 {
		return suspensionAdvice(suspensions[0])
	}
	if unproven := x.unprovenConnections(); len(unproven) > 0 {
		return WiringAdvice(unproven[0], x.canBeDrilled(unproven[0]))
	}
	return remedy.New("{Run} %s", remedy.SetFenceOption("mode", "hardware"))
}

// canBeDrilled is false for a device that leaves the node running, and where there is no drill.
func (x *checkRun) canBeDrilled(c fencecheck.Connection) bool {
	device := x.fencing.Devices.Devices[c.Device]
	if device == nil || platform.Current() != platform.Proxmox {
		return false
	}
	for _, part := range device.Parts {
		if meta, _ := x.describe(part.Agent); meta != nil && meta.LeavesRunning() {
			return false
		}
	}
	return true
}

func (x *checkRun) nodesWithConnection(matches func(fencecheck.Connection) bool) (nodes []string) {
	for _, c := range x.connectionsInUse() {
		if matches(c) {
			nodes = append(nodes, c.Node)
		}
	}
	return slices.Compact(nodes)
}

// failedDevices reports the failure of a fencing until the device has been checked again.
func failedDevices(x *checkRun) {
	for _, node := range sorted(x.Manager.Fencing) {
		r := x.Manager.Fencing[node]
		isLaterCheck := func(c fencecheck.Connection) bool {
			return c.Node == node && c.Device == r.Device && c.Checked > r.Time
		}
		if r.Step == ha.FenceFailed && !slices.ContainsFunc(x.FenceDevices.Connections(), isLaterCheck) {
			x.addFinding("device '%s' failed when it was last used for %s, %s ago", r.Device, node, span(x.age(r.Time))).onNodes(node).
				withRemedy(remedy.New("{Run} %s; %s has the error", remedy.FenceTest(node), remedy.FenceStatus()))
		}
	}
}
