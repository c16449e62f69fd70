package inventory_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/internal/inventory"
	"pveha/lrm/internal/lrmtest"
)

const migrant = ha.SID("vm:100")

// targetNode receives the VM from a source that can go offline.
type targetNode struct {
	migratingNode
	sourceOffline bool
}

func (n *targetNode) Online() (map[string]bool, error) {
	return map[string]bool{lrmtest.Here: true, lrmtest.Elsewhere: !n.sourceOffline}, nil
}

// publish sets the record in the status of the other node.
func (n *migratingNode) publish(record ha.Migration) {
	n.Statuses[lrmtest.Elsewhere] = &ha.LRMStatus{Migrations: map[ha.SID]ha.Migration{migrant: record}}
}

// handOver returns a target that has received the VM, paused, and its locked configuration.
func handOver(sent ha.Migration) (*targetNode, *inventory.Migrations) {
	n := &targetNode{migratingNode: migratingNode{node: node{Node: lrmtest.New()}, lock: ha.LockMigrate, state: ha.RunStatePaused}}
	s := n.Assign(migrant, ha.Migrate, "move")
	s.Node, s.Target, n.Runs[migrant] = lrmtest.Elsewhere, lrmtest.Here, true
	n.publish(sent)
	m := inventory.NewMigrations(n, n.Round)
	m.Update()
	return n, m
}

func TestTargetResumesOnlyOnEvidence(t *testing.T) {
	var (
		noRecord  = ha.Migration{}
		silent    = ha.Migration{From: lrmtest.Elsewhere}
		requested = ha.Migration{From: lrmtest.Elsewhere, ResumeOn: lrmtest.Here}
		paused    = ha.Migration{From: lrmtest.Elsewhere, Paused: true}
		next      = ha.Migration{From: lrmtest.Here}
	)
	for name, c := range map[string]struct {
		during, after ha.Migration // the records of the source
		lock          string
		ran, resumes  bool
	}{
		"the task has succeeded":              {during: requested, after: noRecord},
		"the task has failed":                 {during: requested, after: requested, resumes: true},
		"it has failed after the VM ran here": {during: requested, after: requested, lock: ha.LockMigrate, ran: true},
		"the VM was paused":                   {during: paused, after: paused, lock: ha.LockMigrate},
		"a paused VM is to go back":           {during: paused, after: next, lock: ha.LockMigrate},
		"the task of 0.21 has finished":       {during: silent, after: silent},
		"the task of 0.21 has broken off":     {during: silent, after: silent, lock: ha.LockMigrate, resumes: true},
		"the task of Perl has finished":       {during: noRecord, after: noRecord},
		"the task of Perl has broken off":     {during: noRecord, after: noRecord, lock: ha.LockMigrate, resumes: true},
	} {
		t.Run(name, func(t *testing.T) {
			n, m := handOver(c.during)
			if c.ran {
				n.state = ha.RunStateRunning
				m.Update()
			}
			n.state, n.lock = ha.RunStatePaused, c.lock
			n.publish(c.after)
			n.Assign(migrant, ha.Started, "arrived")
			m.Update()
			require.Equal(t, c.resumes, m.Of(migrant).ResumeOn == lrmtest.Here)
			require.False(t, m.Of(migrant).Void)
		})
	}
}

func TestPausedVMThatHasArrivedOutlivesItsSource(t *testing.T) {
	n, m := handOver(ha.Migration{From: lrmtest.Elsewhere, Paused: true})
	n.lock, n.sourceOffline = "", true
	m.Update()
	require.Equal(t, ha.Migration{From: lrmtest.Elsewhere, Paused: true}, m.Of(migrant))
}

func TestSourceRequestsAResume(t *testing.T) {
	// sent returns a source whose VM has left in the given state, and whose target has the record of that.
	sent := func(state string) (*migratingNode, *inventory.Migrations) {
		n := &migratingNode{node: node{Node: lrmtest.New()}, state: state}
		m := inventory.NewMigrations(n, n.Round)
		n.Assign(migrant, ha.Migrate, "move").Target, n.Runs[migrant] = lrmtest.Elsewhere, true
		m.Update()
		n.Configs[migrant], n.Runs[migrant] = ha.ServiceConfig{Node: lrmtest.Elsewhere}, false
		n.publish(ha.Migration{From: lrmtest.Here})
		m.Update()
		return n, m
	}

	t.Run("not for a VM that was not seen to run", func(t *testing.T) {
		for _, state := range []string{ha.RunStatePaused, ha.RunStateUnknown, ""} {
			_, m := sent(state)
			require.Empty(t, m.Of(migrant).ResumeOn, state)
		}
	})

	t.Run("until its task has succeeded", func(t *testing.T) {
		_, m := sent(ha.RunStateRunning)
		require.Equal(t, lrmtest.Elsewhere, m.Of(migrant).ResumeOn)
		m.NoteSuccess(migrant)
		m.Update()
		require.Empty(t, m.Of(migrant).ResumeOn)
	})

	t.Run("until the target has acted", func(t *testing.T) {
		n, m := sent(ha.RunStateRunning)
		entry := n.Manager.ServiceStatus[migrant]
		*entry = ha.ServiceStatus{State: ha.Migrate, Node: lrmtest.Elsewhere, Target: lrmtest.Here, UID: "back"}
		m.Update()
		require.Equal(t, lrmtest.Elsewhere, m.Of(migrant).ResumeOn, "during the migration back")
		*entry = ha.ServiceStatus{State: ha.Started, Node: lrmtest.Elsewhere, UID: "stays"}
		m.Update()
		require.Equal(t, lrmtest.Elsewhere, m.Of(migrant).ResumeOn, "without a command")
		n.publish(ha.Migration{})
		m.Update()
		require.Empty(t, m.All())
	})
}
