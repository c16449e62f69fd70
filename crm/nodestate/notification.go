package nodestate

import (
	"maps"
	"slices"

	"pveha/internal/ha"
)

// The prefixes of the subject of a notification.
const (
	PrefixStart   = "FENCE"
	PrefixSuccess = "SUCCEED"
	PrefixWaiting = "WAITING"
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
	// Waiting has the services that have begun to wait for 'fence confirm'. The fencing template
	// cannot express that.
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

// With returns the notification with the state of the cluster that a manager status shows.
func (n FenceNotification) With(status *ha.ManagerStatus) FenceNotification {
	n.Success, n.MasterNode, n.Timestamp = n.Prefix == PrefixSuccess, status.MasterNode, status.Timestamp
	n.Nodes, n.Resources = []NodeEntry{}, []ServiceEntry{}
	for _, name := range slices.Sorted(maps.Keys(status.NodeStatus)) {
		n.Nodes = append(n.Nodes, NodeEntry{Node: name, Status: status.NodeStatus[name]})
	}
	for _, sid := range slices.Sorted(maps.Keys(status.ServiceStatus)) {
		s := status.ServiceStatus[sid]
		n.Resources = append(n.Resources, ServiceEntry{SID: sid, State: s.State, Node: s.Node, Running: s.Running})
	}
	return n
}
