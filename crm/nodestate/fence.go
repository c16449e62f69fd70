package nodestate

import (
	"fmt"
	"maps"
	"slices"

	"pveha/internal/ha"
)

// Fencer is the environment of FenceNode.
type Fencer interface {
	// AgentLock tries to take the agent lock of the node. Success proves that
	// the node is dead: it has not refreshed the lock for so long that its
	// watchdog has reset it.
	AgentLock(node string) (bool, error)
	// ReadManagerStatus returns the manager status as it was last written.
	ReadManagerStatus() (*ha.ManagerStatus, error)
	// Notify notifies the administrators.
	Notify(FenceNotification)
}

// FenceNode takes the next step to fence a node, and reports whether the node
// is fenced now. The first step sets its state to fence. Every step tries to
// take its agent lock. If that succeeds, the state becomes unknown and the
// services of the node may be recovered. Until then, FenceNode must be called
// again.
func (t *Tracker) FenceNode(node string, fencer Fencer) (bool, error) {
	if t.State(node) != ha.NodeFence {
		t.move(node, ha.NodeFence)
		t.notify(fencer, node, prefixStart, fmt.Sprintf("Try to fence node '%s'", node))
	}
	got, err := fencer.AgentLock(node)
	if err != nil {
		return false, fmt.Errorf("taking the agent lock of node '%s' to fence it: %w", node, err)
	}
	if !got {
		return false, nil
	}
	text := fmt.Sprintf("fencing: acknowledged - got agent lock for node '%s'", node)
	t.log(ha.LevelInfo, node, "%s", text)
	t.move(node, ha.NodeUnknown)
	t.notify(fencer, node, prefixSuccess, text)
	return true, nil
}

// NotifyWaiting tells the log and the administrators that services of a lost node are not
// recovered without a further proof.
func (t *Tracker) NotifyWaiting(node string, services []ha.SID, fencer Fencer) {
	text := fmt.Sprintf("node '%s' is lost, and guests may still run there without a watchdog. "+
		"Switch it off, then recover them with '%s'", node, ha.ConfirmCommand(node))
	t.log(ha.LevelWarning, node, "%s", text)
	t.notify(fencer, node, prefixWaiting, text, services...)
}

// The prefixes of the subject of a notification.
const (
	prefixStart   = "FENCE"
	prefixSuccess = "SUCCEED"
	prefixWaiting = "WAITING"
)

// NotificationTemplate is the name of the template for a FenceNotification in
// the notification system of the cluster.
const NotificationTemplate = "fencing"

// FenceNotification says that a node is being fenced or was fenced. Its JSON
// form is the data of the template.
type FenceNotification struct {
	Prefix     string         `json:"fence-prefix"` // "FENCE", "SUCCEED" when it is done, or "WAITING"
	Subject    string         `json:"fence-status"` // one line
	Success    bool           `json:"is-success"`
	FailedNode string         `json:"failed-node"`
	MasterNode string         `json:"master-node"`
	Timestamp  ha.Epoch       `json:"fence-timestamp"` // of the manager status
	Nodes      []NodeEntry    `json:"nodes"`           // sorted
	Resources  []ServiceEntry `json:"resources"`       // sorted
	// Waiting has the services that have begun to wait for a person. The template cannot say that.
	Waiting []ha.SID `json:"waiting,omitempty"`
}

// NodeEntry is a node in a FenceNotification.
type NodeEntry struct {
	Node   string       `json:"node"`
	Status ha.NodeState `json:"status"`
}

// ServiceEntry is a service in a FenceNotification.
type ServiceEntry struct {
	SID     ha.SID          `json:"resource"`
	State   ha.ServiceState `json:"state"`
	Node    string          `json:"node"`
	Running bool            `json:"running"`
}

// Fields returns the metadata by which the notification system matches rules.
func (n *FenceNotification) Fields() map[string]string {
	return map[string]string{"type": "fencing", "hostname": n.FailedNode}
}

// notify sends the notification with the last written state of the cluster. If
// that cannot be read, the notification is sent without it: administrators must
// still learn of the fencing, and the fencing must go on.
func (t *Tracker) notify(fencer Fencer, node, prefix, subject string, waiting ...ha.SID) {
	status, err := fencer.ReadManagerStatus()
	if err != nil {
		t.log(ha.LevelWarning, node,
			"notification about fencing node '%s' lacks the state of the cluster - %v", node, err)
	}
	if err != nil || status == nil {
		status = &ha.ManagerStatus{}
	}
	n := FenceNotification{
		Waiting:    waiting,
		Prefix:     prefix,
		Subject:    subject,
		Success:    prefix == prefixSuccess,
		FailedNode: node,
		MasterNode: status.MasterNode,
		Timestamp:  status.Timestamp,
		Nodes:      []NodeEntry{},
		Resources:  []ServiceEntry{},
	}
	for _, name := range slices.Sorted(maps.Keys(status.NodeStatus)) {
		n.Nodes = append(n.Nodes, NodeEntry{Node: name, Status: status.NodeStatus[name]})
	}
	for _, sid := range slices.Sorted(maps.Keys(status.ServiceStatus)) {
		s := status.ServiceStatus[sid]
		n.Resources = append(n.Resources, ServiceEntry{SID: sid, State: s.State, Node: s.Node, Running: s.Running})
	}
	fencer.Notify(n)
}
