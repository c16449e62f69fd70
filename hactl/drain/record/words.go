package record

import (
	"fmt"
	"slices"
	"strings"

	"pveha/internal/ha"
	"pveha/internal/remedy"
)

// Name returns what the run is, such as "the drain of node2".
func (r *Record) Name() string {
	if r.Kind == Reboot {
		return "the reboot of the cluster"
	}
	return "the drain of " + r.Turn.Node
}

// Position returns the current node and its phase.
func (r *Record) Position() string {
	if r.Kind == Drain {
		return fmt.Sprintf("phase '%s'", r.Turn.Phase)
	}
	turn := len(r.Done) + 1
	return fmt.Sprintf("%s (%d of %d), phase '%s'", r.Turn.Node, turn, turn+len(r.Left), r.Turn.Phase)
}

// Resume returns the command that continues the run.
func (r *Record) Resume() remedy.Command {
	switch {
	case r.Canceling || r.State == Drained:
		return r.Cancel()
	case r.Kind == Reboot:
		return remedy.ResumeReboot()
	}
	return remedy.ResumeDrain(r.Turn.Node)
}

// Cancel returns the command that brings the current node back into service, and ends the run.
func (r *Record) Cancel() remedy.Command {
	if r.Kind == Reboot {
		return remedy.EndReboot()
	}
	return remedy.Return(r.Turn.Node)
}

// Forget returns the command that ends the run without the return of its node.
func (r *Record) Forget() remedy.Command { return remedy.Forget(r.Turn.Node) }

// ResumeCommand returns the command line of [Record.Resume].
func (r *Record) ResumeCommand() string { return r.Resume().Line() }

// CancelCommand returns the command line of [Record.Cancel].
func (r *Record) CancelCommand() string { return r.Cancel().Line() }

// Remedy says how to go on with a run that is drained or halted. Any other has no remedy.
func (r *Record) Remedy() remedy.Remedy {
	var advice remedy.Remedy
	switch {
	case r.State != Drained && r.State != Halted:
		return remedy.Remedy{}
	case r.State == Drained:
		return remedy.New("%s brings its {guests} back", r.Cancel())
	case r.Halt.Paused && r.Canceling:
		return remedy.New("Continue with %s", r.Resume())
	case r.Halt.Paused:
		return remedy.New("Continue with %s, or end it with %s", r.Resume(), r.Cancel())
	case r.Canceling:
		advice = remedy.New("Remove the cause, then {run} %s. If that is not possible, %s ends the run as it is", r.Resume(), r.Forget())
	case r.Turn.Phase == Returning:
		advice = remedy.New("Remove the cause, then {run} %s, or %s to reboot no other node. If that is not possible, %s ends the run as it is",
			r.Resume(), r.Cancel(), r.Forget())
	case r.Options.Upgrade:
		advice = remedy.New("Remove the cause, then {run} %s, or end it with %s, which keeps what is installed", r.Resume(), r.Cancel())
	default:
		advice = remedy.New("Remove the cause, then {run} %s, or undo it with %s", r.Resume(), r.Cancel())
	}
	if len(r.Halt.Acceptable) > 0 {
		names := remedy.Text(strings.Join(r.Halt.Acceptable, ","))
		advice = advice.And(". To go on in spite of it, continue with the option --accept %s", names)
	}
	return advice
}

// Explain returns what the run has done to the HA entry of a guest, if anything.
func (r *Record) Explain(sid ha.SID) []string {
	switch g := r.Turn.Guest(sid); {
	case g == nil:
	case g.State == Stopped:
		return []string{fmt.Sprintf("%s has shut it down, and starts it again when %s returns", r.Name(), r.Turn.Node)}
	case g.State == Down:
		return []string{r.Name() + " has shut it down in order to move it, and starts it afterwards"}
	case g.State == Ignored:
		return []string{r.Name() + " has set it to 'ignored' for as long as it shuts down"}
	}
	return nil
}

// ManualSteps lists what an administrator has to do to return the current node without a driver. Some of it may have been
// done already.
func (r *Record) ManualSteps() (steps []string) {
	turn := r.Turn
	if len(turn.Flagged) > 0 {
		var osds []string
		for _, id := range turn.Flagged {
			osds = append(osds, fmt.Sprint("osd.", id))
		}
		steps = append(steps, "ceph osd unset-group noout "+strings.Join(osds, " "))
	}
	if turn.Maintenance {
		steps = append(steps, "ha-manager crm-command node-maintenance disable "+turn.Node)
	}
	for _, g := range turn.Guests {
		steps = append(steps, r.manualStepsFor(g)...)
	}
	return steps
}

// LeavesWork reports whether anything would remain to be undone if the node of a turn never came back.
func (t Turn) LeavesWork() bool {
	return len(t.Flagged) > 0 || slices.ContainsFunc(t.Guests, Guest.mayBeDown)
}

func (g Guest) mayBeDown() bool { return g.State.Is(Stopping, Ignored, Stopped, Down, Starting) }

func (r *Record) manualStepsFor(g Guest) (steps []string) {
	node := r.Turn.Node
	isAway := g.Target != ""
	restarts := g.SID.Type() == "vm" && slices.Contains(r.Options.Restart, g.SID)
	mayBeDown := g.mayBeDown()
	if g.Managed {
		if mayBeDown {
			steps = append(steps, fmt.Sprintf("ha-manager set %s --state started", g.SID))
		}
		switch {
		case isAway && restarts:
			steps = append(steps, fmt.Sprintf("ha-manager relocate %s %s", g.SID, node))
		case isAway && g.Commanded:
			steps = append(steps, fmt.Sprintf("ha-manager migrate %s %s", g.SID, node))
		}
		return steps
	}
	migrate := fmt.Sprintf("pvesh create %s/migrate --target %s", APIPath(g.Target, g.SID), node)
	switch {
	case !isAway:
	case restarts:
		steps = append(steps, fmt.Sprintf("pvesh create %s/status/shutdown", APIPath(g.Target, g.SID)), migrate)
	case g.SID.Type() == "vm":
		steps = append(steps, migrate+" --online 1")
	default:
		steps = append(steps, migrate+" --restart 1")
	}
	if mayBeDown || g.State == Moving || isAway && restarts {
		steps = append(steps, fmt.Sprintf("pvesh create %s/status/start", APIPath(node, g.SID)))
	}
	return steps
}

// APIPath returns the path of a guest in the API of Proxmox VE.
func APIPath(node string, sid ha.SID) string {
	if sid.Type() == "vm" {
		return "/nodes/" + node + "/qemu/" + sid.Name()
	}
	return "/nodes/" + node + "/lxc/" + sid.Name()
}
