package doctor

// No finding quotes a value from fence.cfg, as it may be a password.

import (
	"errors"
	"slices"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/crm/fenceagent"
	"pveha/hactl/snapshot"
	"pveha/internal/platform"
	"pveha/internal/remedy"
	"pveha/internal/store"
)

func fenceLines(x *checkRun) {
	if wrong, unusable := errors.AsType[*hacfg.FenceError](x.fenceErr); unusable {
		for _, line := range wrong.Lines {
			x.addFindingAt(store.FenceFile, line.Line, "no device is used: %s", line.Err)
		}
	}
}

func fenceDelay(x *checkRun) {
	c := x.fencing
	if safe := min(c.SafeDelay(len(x.Nodes)), fence.LongDelay); c.Mode.UsesDevices() && c.DelayGiven && c.Delay < safe {
		x.addFindingAt(store.FenceOptionsFile, 0, "with a delay of %d s a healthy node can be switched off, as when {corosync} restarts: %d s are needed",
			c.Delay, safe)
	}
}

// fenceCoverage reports a fencing mode that does not match the devices.
func fenceCoverage(x *checkRun) {
	const file = store.FenceFile
	c := x.fencing
	if c.Devices == nil || !x.read(file, store.DatacenterFile, store.CorosyncFile, snapshot.MemberList) {
		return
	}
	switch devices := len(c.Devices.Devices) > 0; {
	case !c.Mode.UsesDevices() && devices:
		x.addFindingAt(file, 0, "no device is used: once {a drill has proven|you have checked} the wiring, set the fencing mode to 'hardware' or 'both'").
			withRemedy(x.firstUseAdvice())
	case !c.Mode.UsesDevices():
	case !devices:
		x.addFindingAt(file, 0, "datacenter.cfg says 'fencing: %s', but there is no device: only watchdogs fence", c.Mode).
			withRemedy(remedy.New("{Run} %s", remedy.FenceDevice("add")))
	case x.commonVeto() != "":
		x.addFindingAt(file, 0, "no device is used: %s", x.commonVeto())
	default:
		for _, node := range x.Nodes {
			if len(c.Levels(node)) == 0 {
				x.addFindingAt(file, 0, "node '%s' has no device: only its watchdog fences it", node).onNodes(node).
					withRemedy(remedy.New("{Run} %s", remedy.FenceDevice("connect")))
			}
		}
	}
}

// commonVeto returns the reason why the vote distribution inhibits powering off any node, or "".
func (x *checkRun) commonVeto() (veto string) {
	for _, node := range x.Nodes {
		veto = x.fencing.QuorumInhibit(fence.Without(slices.Values(x.Nodes), node))
		if veto == "" {
			break
		}
	}
	return veto
}

// unusableDevices checks the devices and their connections against the metadata of their agents.
func unusableDevices(x *checkRun) {
	for _, fault := range x.review.Faults {
		text := fault.Err.Error()
		if unknown, ok := errors.AsType[*fenceagent.UnknownParameterError](fault.Err); ok {
			text += suggest(unknown.Key, unknown.Known)
		}
		x.addFindingAt(store.FenceFile, fault.Line, "device '%s' is unusable: %s", fault.Device, text).onNodes(fault.Nodes...)
	}
}

func oddDevices(x *checkRun) {
	if x.fencing.Devices == nil {
		return
	}
	for name, device := range x.fencing.Devices.Devices { // the findings are sorted by line
		for _, part := range device.Parts {
			x.advisePart(name, part)
		}
	}
}

// advisePart reports what is odd about a part, but leaves it usable.
func (x *checkRun) advisePart(device string, part *hacfg.FencePart) {
	report := func(node string, texts ...string) {
		for _, text := range texts {
			if text != "" {
				x.addFindingAt(store.FenceFile, part.Line(node), "device '%s': %s", device, text)
			}
		}
	}
	nodes := sorted(part.Nodes)
	if len(nodes) == 0 {
		report("", "no node is connected to it")
	}
	for _, node := range nodes {
		if x.unknownNode(node) {
			report(node, "node '"+node+"' is not in the cluster")
		}
	}
	meta, err := x.describe(part.Agent)
	if err != nil || meta == nil {
		return // that is a fault
	}
	if meta.LeavesRunning() && x.fencing.Mode == hacfg.FencingHardware {
		report("", part.Agent+platform.Text(" does not stop the {guests} of a node: use it with 'fencing: both'"))
	} else if meta.Fabric() && x.fencing.Mode == hacfg.FencingHardware {
		report("", part.Agent+" cannot see whether a node has obeyed it: use it with 'fencing: both'")
	}
	for _, mistake := range meta.Mistakes(part, fenceagent.Hosts{Nodes: x.Nodes, Addresses: x.fencing.Corosync.Addresses}) {
		report(mistake.Node, mistake.String())
	}
	slow := meta.Slowness(part.Args, x.fencing.Timeout)
	report("", append(meta.Advice(part.Args), slow)...)
	for _, node := range nodes {
		args := slices.Concat(part.Args, part.Nodes[node])
		report(node, meta.Advice(part.Nodes[node])...)
		if own := meta.Slowness(args, x.fencing.Timeout); own != slow {
			report(node, own)
		}
		if missing := meta.Missing(args); missing != nil && x.review.Fault(device, node) == nil {
			report(node, part.Agent+" needs the parameter '"+strings.Join(missing, "' and '")+"'")
		}
	}
}
