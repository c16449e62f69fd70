package ha

// DefaultStopTimeout is how many seconds a guest may take to shut down if no other timeout is
// given.
const DefaultStopTimeout = 60

// ClusterPhase is the progress of a shutdown of the whole cluster, or of the subsequent start.
type ClusterPhase string

// The phases, in their order.
const (
	ClusterStopping ClusterPhase = "stopping" // the guests are being stopped in reverse start order
	ClusterOff      ClusterPhase = "off"      // the stack is disarmed, or about to be
	ClusterWaiting  ClusterPhase = "waiting"  // for nodes and storage
	ClusterStarting ClusterPhase = "starting" // the stack is armed, and the guests are started
)

// Cluster is the master's record of a shutdown of the whole cluster, until all guests run again. Times are
// by the wall clock. The fields are sorted by their keys.
type Cluster struct {
	Absent   []string          `json:"absent,omitempty"`   // the nodes that have been offline since before the shutdown
	AtBoot   bool              `json:"at_boot,omitempty"`  // the cluster starts automatically after the next boot
	Awaits   []string          `json:"awaits,omitempty"`   // descriptions of a few things that the master waits for
	Boots    map[string]string `json:"boots,omitempty"`    // with AtBoot: each node's [LRMStatus.Boot] before the shutdown
	Deadline Epoch             `json:"deadline,omitempty"` // when the nodes have to be safe to switch off
	Next     int               `json:"next,omitempty"`     // the first wave of guests that may not start yet
	Phase    ClusterPhase      `json:"phase"`
	Ready    Epoch             `json:"ready,omitempty"` // since when the wave before Next runs
	Since    Epoch             `json:"since"`           // when the phase began, or the wave before Next
	Wait     Seconds           `json:"wait,omitempty"`  // how long the start waits for nodes and storage, in seconds
}

// Cluster returns the record of a shutdown of the cluster, nil if there is none.
func (m *ManagerStatus) Cluster() *Cluster {
	if !m.TracksProtection() {
		return nil
	}
	return m.Proofs.Cluster
}

// Stopping reports whether there is a record, and guests are being stopped.
func (c *Cluster) Stopping() bool { return c != nil && c.Phase == ClusterStopping }

// GoingDown reports whether there is a record, and no start has been asked for.
func (c *Cluster) GoingDown() bool { return c.Stopping() || c != nil && c.Phase == ClusterOff }

// margin returns the seconds reserved for forced stops. The same time is reserved again for
// disarming. An LRM of the Perl stack needs up to two rounds for each step.
func (c *Cluster) margin() Seconds { return min(20, c.Deadline.Sub(c.Since)/6) }

// GracefulUntil returns when guests that still run are stopped by force.
func (c *Cluster) GracefulUntil() Epoch { return c.Deadline.Add(-2 * c.margin()) }

// DisarmAt returns when the stack is disarmed even if guests still run.
func (c *Cluster) DisarmAt() Epoch { return c.Deadline.Add(-c.margin()) }
