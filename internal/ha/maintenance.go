package ha

// The reasons for which a master ignores a request for the maintenance of a node.
const (
	RefusalDisarmed  = "HA stack is disarmed"
	RefusalRequested = "node is already in maintenance state" // the request is in force
	RefusalOffline   = "node is not online"
)

// MaintenanceRefusalIn returns why the master ignores a maintenance request for a node in the given
// state, or "" if the master records the request. A node can also be in maintenance because it is
// shutting down. A request made at that time is recorded and remains in force after the reboot.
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
