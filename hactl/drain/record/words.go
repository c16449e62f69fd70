package record

import (
	"fmt"
	"strings"

	"pveha/internal/ha"
	"pveha/internal/platform"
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

// ResumeCommand returns the command that continues the run.
func (r *Record) ResumeCommand() string {
	switch {
	case r.Canceling || r.State == Drained:
		return r.CancelCommand()
	case r.Kind == Reboot:
		return "ha-manager cluster reboot --resume"
	}
	return "ha-manager node drain " + r.Turn.Node
}

// CancelCommand returns the command that brings the current node back into service, and ends the run.
func (r *Record) CancelCommand() string {
	if r.Kind == Reboot {
		return "ha-manager cluster reboot --cancel"
	}
	return "ha-manager node return " + r.Turn.Node
}

// ForgetCommand returns the command that ends the run without the return of its node.
func (r *Record) ForgetCommand() string { return "ha-manager node return " + r.Turn.Node + " --forget" }

// Remedy says how to go on with a run that has no driver.
func (r *Record) Remedy() string {
	switch {
	case r.State == Drained:
		return platform.Command(r.CancelCommand()) + platform.Text(" brings its {guests} back")
	case r.Canceling || r.Turn.Phase == Returning:
		return fmt.Sprintf("Remove the cause, then run %s. If that is not possible, %s ends the run as it is",
			platform.Command(r.ResumeCommand()), platform.Command(r.ForgetCommand()))
	}
	return fmt.Sprintf("Remove the cause, then run %s, or undo it with %s", platform.Command(r.ResumeCommand()), platform.Command(r.CancelCommand()))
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
		switch {
		case g.Stopped && g.Managed:
			steps = append(steps, fmt.Sprintf("ha-manager set %s --state started", g.SID))
		case g.Stopped:
			steps = append(steps, fmt.Sprintf("pvesh create %s/status/start", APIPath(turn.Node, g.SID)))
		case g.Managed:
		case g.SID.Type() == "vm":
			steps = append(steps, fmt.Sprintf("pvesh create %s/migrate --target %s --online 1", APIPath(g.Target, g.SID), turn.Node))
		default:
			steps = append(steps, fmt.Sprintf("pvesh create %s/migrate --target %s --restart 1", APIPath(g.Target, g.SID), turn.Node))
		}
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
