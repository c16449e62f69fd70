package feasible

import (
	"pveha/internal/ha"
	"pveha/internal/platform"
)

// Patience is for how many seconds in all a Cluster from [NewHurried] waits for its source.
const Patience = 3

var errNoTime = platform.NewError("{the cluster file system} is too slow")

// NewHurried returns a Cluster for a round of the master. It reads nothing more once it has used up its
// patience, so that a file system that hangs costs one timeout.
func NewHurried(src Source) *Cluster { return New(&hurried{Source: src}) }

// Spent reports whether the cluster has stopped reading. Its answers may be unknown only for that.
func (c *Cluster) Spent() bool {
	h, ok := c.src.(*hurried)
	return ok && h.waited >= Patience
}

// hurried counts the seconds that begin during its calls.
type hurried struct {
	Source
	waited ha.Epoch
}

func timed[T any](h *hurried, call func() (T, error)) (none T, _ error) {
	if h.waited >= Patience {
		return none, errNoTime
	}
	began := h.Now()
	defer func() { h.waited += max(h.Now()-began, 0) }()
	return call()
}

func (h *hurried) Read(name string) ([]byte, error) {
	return timed(h, func() ([]byte, error) { return h.Source.Read(name) })
}

func (h *hurried) Published(node, key string) ([]byte, error) {
	return timed(h, func() ([]byte, error) { return h.Source.Published(node, key) })
}

func (h *hurried) UsageRows() (map[string][]string, error) { return timed(h, h.Source.UsageRows) }

func (h *hurried) ReadLRMStatus(node string) (*ha.LRMStatus, error) {
	return timed(h, func() (*ha.LRMStatus, error) { return h.Source.ReadLRMStatus(node) })
}
