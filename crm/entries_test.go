package crm

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/fence"
	"pveha/crm/nodestate"
	"pveha/crm/placement"
	"pveha/crm/rationale"
	"pveha/internal/ha"
)

const (
	onlyNode1    = preferNode1 + "\tstrict 1\n"
	preferNode1  = "node-affinity: nodes\n\tresources vm:1\n\tnodes node1\n"
	apartFromVM2 = "resource-affinity: apart\n\tresources vm:1,vm:2\n\taffinity negative\n\n"
)

// started and moving return the status of a service.
func started(node string) *ha.ServiceStatus { return &ha.ServiceStatus{State: ha.Started, Node: node} }

func moving(from, to string) *ha.ServiceStatus {
	return &ha.ServiceStatus{State: ha.Migrate, Node: from, Target: to}
}

// entries returns the services as the master has them in memory.
func (m *Manager) entries() map[ha.SID]*ha.ServiceStatus { return m.file.status.ServiceStatus }

// placer returns the placer of a round that began now.
func placer(t testing.TB, m *Manager) *placement.Placer {
	t.Helper()
	in, err := m.gather(true)
	require.NoError(t, err)
	return rationale.New(rationale.Cluster{Inputs: in, Advisor: m.env.Advisor()}).Placer
}

// trustLocks lets a free lock confirm the fencing at once, as if the nodes that are offline had been so for long.
func (f *fake) trustLocks(m *Manager) {
	longAgo := nodestate.LastSeen{}
	for node := range f.members {
		longAgo[node] = f.now - fence.MinAbsence
	}
	m.fencer.term.Nodes = nodestate.NewTracker(longAgo)
}
