package history

import "pveha/internal/ha"

// View is the cluster as a node sees it. If Files is false, the other fields are unknown.
type View struct {
	Files   bool              `json:"files,omitempty"` // the cluster file system answers
	Quorate bool              `json:"quorate,omitempty"`
	Nodes   map[string]Member `json:"nodes,omitempty"`
	// Silent has the nodes that have just left after an unusually long silence of their LRM, with a lower bound of it.
	Silent map[string]ha.Seconds `json:"silent,omitempty"`
}

// Member is a node of the cluster.
type Member struct {
	Online  bool   `json:"online,omitempty"`
	Address string `json:"address,omitempty"`
}

// Link is a network link of the recording node.
type Link struct {
	Name string `json:"name"`
	Up   bool   `json:"up,omitempty"`
}

// NodeChange is a change of a node's state in the manager status. "" is no state.
type NodeChange struct {
	From ha.NodeState `json:"from,omitempty"`
	To   ha.NodeState `json:"to,omitempty"`
	// ByLock means that the master can confirm fencing only by acquiring the node's lock, like a
	// master of the Perl stack.
	ByLock bool `json:"by_lock,omitempty"`
}

// ServiceChange is a change of an entry of the manager status. The master may have taken several
// steps between the two.
type ServiceChange struct {
	From   Entry  `json:"from,omitzero"` // zero: the service is new
	To     Entry  `json:"to,omitzero"`   // zero: it was removed
	Master string `json:"master"`
	// FromUID and ToUID are the UIDs of the commands in the two entries, which are the same on all nodes. They are
	// recorded if either entry is a move, or if the node has changed. Releases before 0.19 do not record them.
	FromUID string `json:"from_uid,omitempty"`
	ToUID   string `json:"to_uid,omitempty"`
	// Reason is why the move ToUID was ordered. Only the master that has decided on the move records it.
	Reason *Reason `json:"reason,omitempty"`
	// Again means that a move has ended, and that the master has ordered one again. Without it, a new UID
	// only renews the command of a move that continues.
	Again bool `json:"again,omitempty"`
	// Suspended means that To is a move whose command "disarm-ha ignore" has withdrawn, so that it has no target.
	// Releases before 0.20 do not record it.
	Suspended bool `json:"suspended,omitempty"`
	// Host is the state of From.Node in the new status, unless it is online. ByLock goes with it,
	// and is as in [NodeChange].
	Host   ha.NodeState `json:"host,omitempty"`
	ByLock bool         `json:"by_lock,omitempty"`
	// Resource is the service's section of resources.cfg, if it moves and [Rules] were recorded for that.
	Resource map[string]string `json:"resource,omitempty"`
}

// CommandsMove reports whether To is a move with a UID that From does not have, and is not suspended.
func (c *ServiceChange) CommandsMove() bool {
	return c.To.Moving() && c.ToUID != c.FromUID && !c.Suspended
}

// Rules holds the placement rules and the node states to which they were applied.
type Rules struct {
	Rules  string                  `json:"rules,omitempty"`  // the text of rules.cfg, without comments
	Groups string                  `json:"groups,omitempty"` // that of groups.cfg
	Nodes  map[string]ha.NodeState `json:"nodes"`
}

// Entry holds the fields of a [ha.ServiceStatus] that the history records.
type Entry struct {
	State           ha.ServiceState `json:"state"`
	Node            string          `json:"node"`
	Target          string          `json:"target,omitempty"`
	Running         bool            `json:"running,omitempty"`
	FailedNodes     string          `json:"failed_nodes,omitempty"` // separated by commas
	MaintenanceNode string          `json:"maintenance_node,omitempty"`
	Cmd             string          `json:"cmd,omitempty"` // task and argument, separated by a space
}

// Moving reports whether the service is on its way to Target.
func (e Entry) Moving() bool {
	return e.State == ha.Migrate || e.State == ha.Relocate || e.State == ha.RequestStartBalance
}

// Disarm is how far the stack is disarmed. The zero value is an armed stack.
type Disarm struct {
	State ha.DisarmState `json:"state,omitempty"`
	Mode  ha.DisarmMode  `json:"mode,omitempty"`
}

// Config is a change to one section of a configuration file. Comments are not recorded. For a file
// that may contain passwords, only the file name is recorded.
type Config struct {
	File    string            `json:"file"`
	Section string            `json:"section,omitempty"` // its ID; "" for a file without sections
	Added   bool              `json:"added,omitempty"`
	Removed bool              `json:"removed,omitempty"`
	Set     map[string]string `json:"set,omitempty"`
	Unset   []string          `json:"unset,omitempty"`
	// Issuer is as in [Command]. ha-manager records it for policies, groups, fencing and accepted risks.
	Issuer string `json:"issuer,omitempty"`
}

// Command is a line in the CRM command queue. Several sources record the same command: ha-manager
// when queuing it, an LRM on seeing it in the queue, and the master when dequeuing it.
type Command struct {
	Line string `json:"line,omitempty"` // as [ha.Command.Name] gives it
	// Issuer is who gave it, as in "alice@pve on node1". Only ha-manager knows.
	Issuer string `json:"issuer,omitempty"`
	// Refusal is why the master does not carry out a command that it has taken. Such an event has no Line.
	Refusal string `json:"refusal,omitempty"`
}

// maxLine is the number of bytes that are recorded of a command that cannot be parsed.
const maxLine = 200

// CommandEvent returns the event for a line of the queue.
func CommandEvent(line string) Event {
	cmd, err := ha.ParseCommand(line)
	if err != nil {
		return Event{Kind: KindCommand, Command: &Command{Line: line[:min(len(line), maxLine)]}}
	}
	return Event{Kind: KindCommand, SID: cmd.SID, Node: cmd.Node, Command: &Command{Line: cmd.Name()}}
}
