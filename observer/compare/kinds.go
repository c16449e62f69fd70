package compare

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"pveha/crm/decide"
	"pveha/crm/fence"
	"pveha/internal/ha"
	"pveha/internal/lazymap"
)

// Kind is an intended difference between the stacks. A decision is classified as this kind only if
// pve-ha-go makes exactly the decision of the Perl master once the corresponding behaviour is disabled,
// alone or together with one other kind.
type Kind struct {
	Name, Why string
	// without disables the behaviour by changing the inputs of the round. undo reverts its effect on a
	// decided entry, given the Perl master's entries for that service and for those with positive affinity
	// to it. Either may be nil.
	without func(in *inputs)
	undo    func(in *inputs, native, perl *ha.ServiceStatus, partners []*ha.ServiceStatus)
}

// Kinds are all intended differences that one round can show.
var Kinds = []Kind{
	{
		Name: "two quorums", Why: "corosync.conf lets the lost node have quorum too, so pve-ha-go waits for a fence device or the administrator",
		without: func(in *inputs) { in.SplitBrainRisk = "" },
	},
	{
		Name: "guest that is not guarded", Why: "the guest may run without a watchdog, so pve-ha-go waits for a fence device or the administrator",
		without: func(in *inputs) {
			for node := range in.facts.Lost {
				lazymap.Set(&in.Results.Off, node, fence.Confirmed)
			}
		},
	},
	{
		Name: "node that returns in maintenance", Why: "pve-ha-go sends no service to a node that is back, but whose LRM is still in maintenance mode",
		without: returnsActive,
	},
	{
		Name: "silent LRM", Why: "pve-ha-go sends no service to a node whose LRM has not written its status for 60 seconds",
		without: func(in *inputs) {
			for node := range in.Nodes.Members {
				in.Nodes.Heard[node] = true
			}
		},
	},
	{Name: "node that goes down", Why: "pve-ha-go sends no service to a node whose LRM shuts down or restarts", without: staysUp},
	{
		Name: "restart comes first", Why: "while an LRM restarts, pve-ha-go freezes its services before it decides anything else about them",
		without: func(in *inputs) { replace(in.Nodes.Modes, ha.ModeRestart, ha.ModeActive) },
	},
	{
		Name: "node that does not suit", Why: "pve-ha-go prefers a node that has the storage, the devices and the network of the guest",
		without: func(in *inputs) { in.advisor = nil },
	},
	{
		Name: "node that is unfit", Why: "pve-ha-go sends no service to a node that cannot open a watchdog or whose LRM keeps crashing, and moves those that cannot start",
		without: hideFitness,
	},
	{
		Name: "preference that gives way", Why: "if a guest must be kept apart from all nodes of the highest priority, pve-ha-go uses the next priority",
		without: func(in *inputs) { in.Rules = in.Rules.OfOlderMaster() },
	},
	{
		Name: "node without enough memory", Why: "when a guest must leave its node, pve-ha-go prefers a node with enough free memory",
		without: func(in *inputs) { in.memory = nil },
	},
	{
		Name: "spread policy", Why: "pve-ha-go prefers the node with the fewest members of the guest's spread policy",
		without: func(in *inputs) { in.facts.Spread = nil },
	},
	{Name: "move that keeps failing", Why: "after a failed move pve-ha-go pauses, and the guest runs on its node meanwhile", without: forgetFailedMoves},
	{
		Name: "service that is elsewhere", Why: "pve-ha-go uses the node that has the configuration of the guest",
		without: stayPut,
	},
	{
		Name: "migration whose source dies", Why: "the guest may have reached its target, so pve-ha-go recovers it there, and stops it first",
		without: func(in *inputs) {
			for sid := range in.Services {
				for node := range in.Nodes.Members {
					lazymap.Set(&in.facts.Targets, decide.Target{SID: sid, Node: node, Fenced: true}, &ha.LRMStatus{Guests: map[ha.SID]ha.Presence{}})
				}
			}
		},
	},
	{Name: "answer from before a disarm", Why: "when HA is armed again, pve-ha-go asks the LRMs again whether the guests run", without: armedAlready},
	{
		Name: "stopped service in a disarm", Why: "a service that runs nowhere stays stopped, so that it does not hold up the disarm and can be recovered",
		undo: func(in *inputs, native, perl *ha.ServiceStatus, _ []*ha.ServiceStatus) {
			parked := perl.State == ha.Freeze && !in.Nodes.Members[native.Node].Online
			if disarms := in.Status.Disarm != nil || strings.Contains(in.Commands, string(ha.CommandDisarm)); disarms && native.State == ha.Stopped && (parked || perl.State == ha.Recovery) {
				native.State, native.FailedNodes = perl.State, perl.FailedNodes
			}
		},
	},
	{
		Name: "move without a target", Why: "pve-ha-go starts the guest where it is, and the Perl stack first orders a move to no node",
		undo: func(_ *inputs, native, perl *ha.ServiceStatus, _ []*ha.ServiceStatus) {
			if native.State == ha.Started && perl.State == ha.RequestStartBalance && perl.Target == "" {
				native.State = perl.State
			}
		},
	},
	{Name: "failed start", Why: "pve-ha-go also moves the services that have positive affinity with it to its next node", undo: leaveBehind},
}

// leaveBehind cancels the move of a service that merely follows a partner whose start has failed.
func leaveBehind(_ *inputs, native, perl *ha.ServiceStatus, partners []*ha.ServiceStatus) {
	leads := func(s *ha.ServiceStatus) bool {
		return s != nil && moving(s) && s.Target == native.Target && slices.Contains(s.FailedNodes, s.Node)
	}
	if moving(native) && perl.State == ha.Started && slices.ContainsFunc(partners, leads) {
		native.State, native.Target, native.Running = ha.Started, "", perl.Running
	}
}

// hideFitness hides from the round what the LRMs say about their nodes.
func hideFitness(in *inputs) {
	in.Nodes.LRMs = maps.Clone(in.Nodes.LRMs)
	for node, lrm := range in.Nodes.LRMs {
		without := *lrm
		without.Fitness = ha.Fitness{}
		in.Nodes.LRMs[node] = &without
	}
}

// staysUp hides from the round that LRMs are shutting down or restarting. The services of a
// restarting LRM are still frozen.
func staysUp(in *inputs) {
	for _, s := range in.Status.ServiceStatus {
		if in.Nodes.Modes[s.Node] == ha.ModeRestart && freezes(s) {
			become(s, ha.Freeze)
		}
	}
	replace(in.Nodes.Modes, ha.ModeShutdown, ha.ModeActive)
	replace(in.Nodes.Modes, ha.ModeRestart, ha.ModeUnknown)
}

// returnsActive hides the maintenance mode of the nodes that become online in this round. The master puts them into
// maintenance only in the next one.
func returnsActive(in *inputs) {
	for node, mode := range in.Nodes.Modes {
		if mode == ha.ModeMaintenance && in.Status.NodeStatus[node] != ha.NodeMaintenance && in.Status.NodeStatus[node] != ha.NodeOnline {
			in.Nodes.Modes[node] = ha.ModeActive
		}
	}
}

func replace(modes map[string]ha.LRMMode, from, to ha.LRMMode) {
	for node := range modes {
		if modes[node] == from {
			modes[node] = to
		}
	}
}

func freezes(s *ha.ServiceStatus) bool {
	return s.State == ha.Started || s.State == ha.Stopped || s.State == ha.RequestStop
}

// become gives an entry a new command, which has no result yet.
func become(s *ha.ServiceStatus, state ha.ServiceState) {
	*s = ha.ServiceStatus{State: state, Node: s.Node, FailedNodes: s.FailedNodes, MaintenanceNode: s.MaintenanceNode, Guarded: s.Guarded}
}

func moving(s *ha.ServiceStatus) bool {
	return s.State == ha.Migrate || s.State == ha.Relocate || s.State == ha.RequestStartBalance
}

// forgetFailedMoves replaces the results of failed moves with ExitIgnored, which ends a move
// without a backoff.
func forgetFailedMoves(in *inputs) {
	for _, s := range in.Status.ServiceStatus {
		if result := in.Nodes.Results[s.UID]; moving(s) && result.ExitCode != ha.ExitSuccess && result.ExitCode != ha.ExitWrongNode {
			result.ExitCode = ha.ExitIgnored
			in.Nodes.Results[s.UID] = result
		}
	}
}

// stayPut assumes that each guest is on the node that the status names. A start that did not find
// its guest counts as failed. A move that did not find its guest leads to the error state, unless
// the node is about to be fenced.
func stayPut(in *inputs) {
	for sid, s := range in.Status.ServiceStatus {
		result := in.Nodes.Results[s.UID]
		missed := result.ExitCode == ha.ExitWrongNode
		if cfg, configured := in.Services[sid]; configured && (missed || s.State == ha.Started) {
			cfg.Node = s.Node
			in.Services[sid] = cfg
		}
		switch {
		case !missed:
		case !moving(s):
			result.ExitCode = ha.ExitError
			in.Nodes.Results[s.UID] = result
		case in.facts.Lost[s.Node]:
			become(s, ha.Fence)
		default:
			become(s, ha.Error)
		}
	}
}

func armedAlready(in *inputs) {
	lines := ha.CommandLines(in.Commands)
	if !slices.Contains(lines, string(ha.CommandArm)) {
		return
	}
	in.Commands = strings.Join(slices.DeleteFunc(lines, func(line string) bool { return strings.HasPrefix(line, string(ha.CommandDisarm)) }), "\n")
	for sid, s := range in.Status.ServiceStatus {
		if cfg, configured := in.Services[sid]; configured && in.Status.Disarm != nil && in.Status.Disarm.Mode == ha.DisarmIgnore && s.State != ha.Fence && s.State != ha.Recovery {
			s.Node = cfg.Node
		}
	}
	in.Status.Disarm = nil
}

// trial is the decision of pve-ha-go with one or two kinds of intended difference disabled.
type trial struct {
	kind  *Kind
	words func() map[string]string
}

// without decides the round again with the given kinds of intended difference disabled.
func (r *round) without(in *inputs, kinds ...*Kind) *ha.ManagerStatus {
	seen, view := in.Nodes, *in.Nodes
	view.Heard, view.Modes, view.Results = maps.Clone(view.Heard), maps.Clone(view.Modes), maps.Clone(view.Results)
	in.Nodes = &view
	for _, k := range kinds {
		if k.without != nil {
			k.without(in)
		}
	}
	status := r.decide(in).status
	for sid, s := range status.ServiceStatus {
		if seen.Modes[s.Node] != view.Modes[s.Node] && seen.Modes[s.Node] == ha.ModeRestart && freezes(s) {
			become(s, ha.Freeze) // the Perl master freezes after its other decisions
		}
		for _, k := range kinds {
			if perl := r.after.ServiceStatus[sid]; k.undo != nil && perl != nil {
				k.undo(in, s, perl, r.partners(in, sid))
			}
		}
	}
	return status
}

// partners returns the Perl master's entries for the services that have positive affinity with sid.
func (r *round) partners(in *inputs, sid ha.SID) (entries []*ha.ServiceStatus) {
	for _, other := range in.Rules.Together(sid) {
		entries = append(entries, r.after.ServiceStatus[other])
	}
	return entries
}

// kindOf returns the kind of intended difference that explains a subject, or nil.
func (v *verdicts) kindOf(subject string) *Kind {
	if v.trials == nil {
		for distance := range Kinds { // distance 0 tries each kind alone; the others try pairs
			for i := range Kinds[distance:] {
				for _, o := range v.native {
					v.trials = append(v.trials, trial{&Kinds[i], sync.OnceValue(func() map[string]string {
						return words(v.without(o.inputs(), &Kinds[i], &Kinds[i+distance]))
					})})
				}
			}
		}
	}
	for _, t := range v.trials {
		if t.words()[subject] == v.perl[subject] {
			return t.kind
		}
	}
	return nil
}
