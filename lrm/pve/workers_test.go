package pve_test

import (
	"errors"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/action"
	"pveha/testbed/nodes"
)

// fakeWorkers executes nothing.
type fakeWorkers struct {
	started  []action.Command
	services map[ha.SID]ha.ServiceConfig
	finished []action.Finished
	unsaved  int
	changed  chan struct{}
}

func (f *fakeWorkers) Start(o action.Command, services map[ha.SID]ha.ServiceConfig) error {
	f.started, f.services = append(f.started, o), services
	return nil
}

func (f *fakeWorkers) TakeFinished() []action.Finished {
	finished := f.finished
	f.finished = nil
	f.unsaved += len(finished)
	return finished
}

func (f *fakeWorkers) Acknowledge() error       { f.unsaved = 0; return errors.New("no space left") }
func (f *fakeWorkers) Changed() <-chan struct{} { return f.changed }

// Results of workers are kept until they are in the status that the master
// reads.
func TestResultsAreForgottenWhenTheyAreWritten(t *testing.T) {
	w := nodes.New(t)
	workers := &fakeWorkers{finished: []action.Finished{{SID: "vm:101"}}}
	env := w.NewLRM("node1", workers, nil)
	status := &ha.LRMStatus{State: ha.LRMActive}
	require.NoError(t, env.WriteLRMStatus(status))
	require.Len(t, env.ReapWorkers(), 1)
	require.NoError(t, w.Cluster.Partition("node1"))
	require.Error(t, env.WriteLRMStatus(status))
	require.Equal(t, 1, workers.unsaved)
	require.NoError(t, w.Cluster.Heal("node1"))
	require.NoError(t, env.WriteLRMStatus(status))
	require.Equal(t, 0, workers.unsaved)
	require.True(t, w.Log.Has("unable to clear results of workers - no space left"), "which is no error of the status")
}

// A command to stop a guest must not wait for the cluster file system.
func TestOrdersAreStartedWithoutFiles(t *testing.T) {
	ipc := &nodes.Answers{
		Members: nodes.ThreeMembers, Guests: nodes.GuestList("100 qemu node1"), Files: map[string]string{"ha/resources.cfg": "vm: 100\n\n"},
	}
	l, _ := answering(t, ipc, nil)
	require.ErrorContains(t, l.StartWorker(action.Command{SID: "vm:100"}), "there are no workers")
	workers := &fakeWorkers{}
	l, _ = answering(t, ipc, workers)
	ipc.Fail = map[string]syscall.Errno{"file ha/resources.cfg": syscall.EIO}
	require.ErrorIs(t, l.StartWorker(action.Command{SID: "vm:100"}), syscall.EIO, "nothing is known of any service yet")
	ipc.Fail = nil
	require.NoError(t, l.StartWorker(action.Command{SID: "vm:100"}))
	ipc.Fail = map[string]syscall.Errno{"file ha/resources.cfg": syscall.EIO}
	require.NoError(t, l.StartWorker(action.Command{SID: "vm:100", State: ha.RequestStop}))
	require.Contains(t, workers.services, ha.SID("vm:100"))
	require.Len(t, workers.started, 2)
}
