package ha

// The reasons for which a master ignores a request for the maintenance of a node.
const (
	RefusalDisarmed  = "HA stack is disarmed"
	RefusalRequested = "node is already in maintenance state" // the request is in force
	RefusalOffline   = "node is not online"
)

// MaintenanceRefusalIn returns why the master ignores a request for the maintenance of a node in a state, or ""
// if it records the request. A node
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
