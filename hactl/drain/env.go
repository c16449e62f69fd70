package drain

import (
	"context"
	"time"

	"pveha/hactl/ceph"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/internal/store"
)

// Env is the cluster as the driver and the commands see it.
type Env struct {
	Machine
	Node    string // the local one
	Clock   Clock
	Cluster snapshot.Source
	Ceph    Ceph
	// CephPatience is that of the [Gate].
	CephPatience time.Duration
	// Predict returns the model of a snapshot. It can be used until ctx ends.
	Predict func(ctx context.Context, s *snapshot.Snapshot) (Predictor, error)
	// Queue appends a command for the master.
	Queue func(ctx context.Context, command ha.Command) error
	// Request changes the requested state of a service. "" restores the default, which is started.
	Request func(ctx context.Context, sid ha.SID, state ha.RequestState) error
	// Log receives each step, for the journal and the history.
	Log func(node, text string)
}

// Machine is the part of [Env] that the other commands of ha-manager do not need.
type Machine struct {
	Files Files
	Nodes Nodes
	Apt   Apt
	// Concurrent allows calls of Apt for several nodes at a time, which a simulation does not.
	Concurrent bool
	// StartDriver makes this node run [Drive] in a process of its own, and [DriverEnded] after it.
	StartDriver func(ctx context.Context) error
	// Notify sends a notification to the administrator.
	Notify func(ctx context.Context, n Notice) error
}

// Notice is the notification about a run that has halted.
type Notice struct {
	Subject string `json:"subject"`
	Text    string `json:"text"`
	Master  string `json:"master-node"`
}

// Clock is the clock of the local node.
type Clock interface {
	Now() time.Time
	Sleep(ctx context.Context, d time.Duration) error
}

// Files is the part of a [store.Store] that keeps the record.
type Files interface {
	Read(ctx context.Context, name string) ([]byte, error)
	Write(ctx context.Context, name string, data []byte) error
	Remove(ctx context.Context, name string) error
	NodeLock(name string) store.Lock
}

// Predictor runs the master's decision code on a copy of the cluster. *whatif.Model implements it.
type Predictor interface {
	Objections(absence whatif.Absence) ([]whatif.Problem, error)
	Drain(request whatif.DrainRequest) (*whatif.Drain, error)
	Return(request whatif.ReturnRequest) (*whatif.Drain, error)
	Unchecked(node string) []string
	StoragesOf(sid ha.SID, node string) []string
}

// Ceph is the Ceph cluster whose daemons run on the nodes. [ceph.Client] implements it and documents its methods.
type Ceph interface {
	MayStop(ctx context.Context, node string) (ceph.Verdict, error)
	Running(ctx context.Context, node string) (ceph.Daemons, error)
	WithoutNoout(ctx context.Context, osds []int) ([]int, error)
	SetNoout(ctx context.Context, osds []int) error
	ClearNoout(ctx context.Context, osds []int) error
}

func (e *Env) now() ha.Epoch { return ha.Epoch(e.Clock.Now().Unix()) }

// Snapshot reads the state of the cluster. It fails if any file that it needs cannot be used.
func (e *Env) Snapshot(ctx context.Context) (*snapshot.Snapshot, error) {
	s := snapshot.Read(ctx, e.Cluster, e.Node, e.Clock.Now)
	switch {
	case s.QuorumErr != nil:
		return nil, s.QuorumErr
	case len(s.Unread) > 0:
		return nil, s.Unread[0].Err
	case s.ManagerDamaged():
		return nil, s.Fault(store.ManagerStatusFile)
	}
	return s, nil
}
