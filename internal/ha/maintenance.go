package ha

// The reasons for which a master ignores a request for the maintenance of a node.
const (
	RefusalDisarmed  = "HA stack is disarmed"
	RefusalRequested = "node is already in maintenance state" // the request is in force
	RefusalOffline   = "node is not online"
)

// MaintenanceRefusal returns why the master ignores a request for the maintenance of a node, or ""
// if it records the request.
func (m *ManagerStatus) MaintenanceRefusal(node string) string {
	return m.MaintenanceRefusalIn(node, m.NodeStatus[node])
}

// MaintenanceRefusalIn is MaintenanceRefusal for a state of the node that is not written yet. A node
// is also in maintenance while it shuts down. A request is recorded then, and outlasts the boot.
func (m *ManagerStatus) MaintenanceRefusalIn(node string, state NodeState) string {
	switch {
	case m.Disarm != nil:
		return RefusalDisarmed
	case state == NodeMaintenance && m.NodeRequest[node].Maintenance:
		return RefusalRequested
	case state != NodeMaintenance && state != NodeOnline:
		return RefusalOffline
	}
	return ""
}
