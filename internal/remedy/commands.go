package remedy

import "strings"

// Kind is what a [Command] does.
type Kind string

// The kinds that change something.
const (
	Confirm          Kind = "confirm"
	Arm              Kind = "arm"
	StartCluster     Kind = "start-cluster"
	EndMaintenance   Kind = "end-maintenance"
	DrainNode        Kind = "drain-node"
	Resume           Kind = "resume" // a drain, or a reboot of the cluster
	Halt             Kind = "halt-reboot"
	CancelReboot     Kind = "cancel-reboot"
	ReturnNode       Kind = "return-node"
	ForgetRun        Kind = "forget-run"
	AcceptRisk       Kind = "accept-risk"
	EditResource     Kind = "edit-resource"
	RemoveResource   Kind = "remove-resource"
	EditPolicies     Kind = "edit-policies"
	EditRules        Kind = "edit-rules"
	EditFenceDevices Kind = "edit-fence-devices"
	EditFenceOptions Kind = "edit-fence-options"
	TestFencing      Kind = "test-fencing"
	ClearDevice      Kind = "clear-fence-device"
	DrillFencing     Kind = "fence-drill"
)

// The kinds that show something.
const (
	Explain         Kind = "explain"
	ChooseProfile   Kind = "choose-watchdog-profile"
	ShowFencing     Kind = "show-fencing"
	ShowHistory     Kind = "show-history"
	ShowLosses      Kind = "show-losses"
	ShowMaintenance Kind = "show-maintenance"
	ShowRun         Kind = "show-run"
)

// Command is a call of ha-manager for which the web interface has a button or a panel.
type Command struct {
	action     Action
	perlHasIt  bool   // it also works on a node that only has the observer
	inObserver string // the command line that replaces it there
}

// Line returns the command line, without quotes.
func (c Command) Line() string { return c.action.Command }

func command(action Action, args ...string) Command {
	action.Command = strings.TrimSpace("ha-manager " + strings.Join(args, " "))
	return Command{action: action}
}

func perlCommand(action Action, args ...string) Command {
	c := command(action, args...)
	c.perlHasIt = true
	return c
}

// ConfirmOff states that a node is off.
func ConfirmOff(node string) Command {
	return command(Action{Kind: Confirm, Node: node}, "fence confirm", node)
}

// ConfirmAllOff lists the commands that confirm each of the nodes as off.
func ConfirmAllOff(nodes []string) (all Remedy) {
	for i, node := range nodes {
		if i > 0 {
			all = all.withWords(" and ")
		}
		all = all.append(ConfirmOff(node))
	}
	return all
}

// ArmHA ends a disarm.
func ArmHA() Command { return perlCommand(Action{Kind: Arm}, "crm-command arm-ha") }

// ClusterStart ends a shutdown of the cluster.
func ClusterStart() Command { return command(Action{Kind: StartCluster}, "cluster start") }

// DisableMaintenance ends the maintenance of a node.
func DisableMaintenance(node string) Command {
	return perlCommand(Action{Kind: EndMaintenance, Node: node}, "crm-command node-maintenance disable", node)
}

// Drain begins the drain of a node.
func Drain(node string) Command {
	return command(Action{Kind: DrainNode, Node: node}, "node drain", node)
}

// ResumeDrain continues the halted drain of a node.
func ResumeDrain(node string) Command {
	return command(Action{Kind: Resume, Node: node}, "node drain", node)
}

// Return brings a drained node back into service.
func Return(node string) Command {
	return command(Action{Kind: ReturnNode, Node: node}, "node return", node)
}

// Forget ends a drain or a reboot without the return of its node.
func Forget(node string) Command {
	return command(Action{Kind: ForgetRun, Node: node}, "node return", node, "--forget")
}

// ResumeReboot continues the halted reboot of the cluster.
func ResumeReboot() Command { return command(Action{Kind: Resume}, "cluster reboot --resume") }

// HaltReboot halts a drain or a reboot.
func HaltReboot() Command { return command(Action{Kind: Halt}, "cluster reboot --halt") }

// EndReboot cancels the reboot of the cluster.
func EndReboot() Command { return command(Action{Kind: CancelReboot}, "cluster reboot --cancel") }

// RebootStatus shows the last drain or reboot.
func RebootStatus() Command { return command(Action{Kind: ShowRun}, "cluster reboot --status") }

// Accept accepts the warnings of a check.
func Accept(check string) Command {
	return command(Action{Kind: AcceptRisk}, "risk accept", check, "--reason TEXT")
}

// Set changes a resource.
func Set() Command { return perlCommand(Action{Kind: EditResource}, "set") }

// Remove takes a resource out of HA.
func Remove() Command { return perlCommand(Action{Kind: RemoveResource}, "remove") }

// Policy is a subcommand of "policy", with its arguments.
func Policy(args string) Command { return command(Action{Kind: EditPolicies}, "policy", args) }

// Rules is a subcommand of "rules", with its arguments.
func Rules(args string) Command { return perlCommand(Action{Kind: EditRules}, "rules", args) }

// FenceDevice is a subcommand of "fence device" that edits a device, with its arguments.
func FenceDevice(args string) Command {
	return command(Action{Kind: EditFenceDevices}, "fence device", args)
}

// SetFenceOption changes one fence option.
func SetFenceOption(option, value string) Command {
	return command(Action{Kind: EditFenceOptions, Option: option, Value: value}, "fence options set", "--"+option, value)
}

// FenceTest tests the devices of a node, or all devices for "".
func FenceTest(node string) Command {
	return command(Action{Kind: TestFencing, Node: node}, "fence test", node)
}

// ClearFenceDevice ends the suspension of a device.
func ClearFenceDevice(device string) Command {
	return command(Action{Kind: ClearDevice, Device: device}, "fence device clear", device)
}

// FenceDrill proves the wiring of the devices of a node.
func FenceDrill(node string) Command {
	return command(Action{Kind: DrillFencing, Node: node}, "fence drill", node)
}

// WatchdogProfile shows or chooses the cluster's watchdog profile.
func WatchdogProfile(args string) Command {
	return command(Action{Kind: ChooseProfile}, "watchdog profile", args)
}

// FenceStatus shows how each node is fenced.
func FenceStatus() Command { return command(Action{Kind: ShowFencing}, "fence status") }

// FencingProgress shows how far the fencing of a lost node is, also under the Perl stack.
func FencingProgress() Command {
	c := FenceStatus()
	c.inObserver = "ha-manager status"
	return c
}

// ExplainService explains a service. With "", the reader chooses the service.
func ExplainService(sid string) Command {
	return command(Action{Kind: Explain, SID: sid}, "explain", sid)
}

// History shows the history of a node, or all of it for "".
func History(node string) Command {
	return command(Action{Kind: ShowHistory, Node: node}, "history", node)
}

// SimulateEach shows what the loss of each node would do.
func SimulateEach() Command { return command(Action{Kind: ShowLosses}, "simulate --each") }

// SimulateMaintenance shows what the maintenance of a node of the reader's choice would do.
func SimulateMaintenance() Command {
	return command(Action{Kind: ShowMaintenance}, "simulate --maintenance NODE")
}
