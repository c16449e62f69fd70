package feasible

import (
	"pveha/internal/ha"
	"pveha/internal/platform"
)

// Patience is the total number of seconds that a Cluster from [NewTimeLimited] waits for its source.
const Patience = 3

var errNoTime = platform.NewError("{the cluster file system} is too slow")

// NewTimeLimited returns a Cluster for one round of the master. It stops reading once its calls have
// taken [Patience] seconds, so a hanging file system delays the round by only one timeout.
func NewTimeLimited(src Source) *Cluster { return New(&timeLimitedSource{Source: src}) }

// Spent reports whether the Cluster has used up its time and stopped reading. An unknown answer may
// then be due only to data that was not read.
func (c *Cluster) Spent() bool {
	h, ok := c.src.(*timeLimitedSource)
	return ok && h.waited >= Patience
}

// timeLimitedSource is a Source that adds up the time spent in its calls, by a clock with whole seconds.
type timeLimitedSource struct {
	Source
	waited ha.Seconds
}

func timed[T any](h *timeLimitedSource, call func() (T, error)) (none T, _ error) {
	if h.waited >= Patience {
		return none, errNoTime
	}
	began := h.Now()
	defer func() { h.waited += max(h.Now().Sub(began), 0) }()
	return call()
}

func (h *timeLimitedSource) Read(name string) ([]byte, error) {
	return timed(h, func() ([]byte, error) { return h.Source.Read(name) })
}

func (h *timeLimitedSource) Published(node, key string) ([]byte, error) {
	return timed(h, func() ([]byte, error) { return h.Source.Published(node, key) })
}

func (h *timeLimitedSource) UsageRows() (map[string][]string, error) {
	return timed(h, h.Source.UsageRows)
}

func (h *timeLimitedSource) ReadLRMStatus(node string) (*ha.LRMStatus, error) {
	return timed(h, func() (*ha.LRMStatus, error) { return h.Source.ReadLRMStatus(node) })
}
