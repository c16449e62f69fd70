package historyquery

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"sync"
	"time"

	"pveha/internal/history"
	"pveha/node/recorder"
)

const (
	// silentPause is how long a silent node is not asked again.
	silentPause = time.Minute
	// slowFailure is the wait after which a failure makes a node silent. Repeating a quicker one costs nothing.
	slowFailure = time.Second
)

// silence is the slow failure of a node to answer.
type silence struct {
	Time   time.Time `json:"time"`
	Reason string    `json:"reason"`
}

// silentNodes are the nodes that have recently kept a call waiting in vain. A file shares them between calls.
// It only saves time, so a file that cannot be read or written is no error.
type silentNodes struct {
	path  string
	clock Clock

	mu    sync.Mutex
	nodes map[string]silence
}

func readSilentNodes(path string, clock Clock) *silentNodes {
	s := &silentNodes{path: path, clock: clock}
	data, err := os.ReadFile(path)
	if err != nil || json.Unmarshal(data, &s.nodes) != nil || s.nodes == nil {
		s.nodes = map[string]silence{}
	}
	return s
}

// check returns the reason for which a node is not asked, or nil.
func (s *silentNodes) check(node string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	last, known := s.nodes[node]
	age := s.clock.Now().Sub(last.Time)
	if !known || age < 0 || age >= silentPause {
		return nil
	}
	return fmt.Errorf("%s (when it was asked %d seconds ago)", last.Reason, int(age.Seconds()))
}

func (s *silentNodes) add(node string, reason error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.nodes[node] = silence{Time: s.clock.Now(), Reason: reason.Error()}
	if data, err := json.Marshal(s.nodes); err == nil {
		_ = os.WriteFile(s.path, data, 0o600) // see the type
	}
}

// askUnlessSilent is ask, but spares the wait for a node that has recently failed to answer.
func (g *gatherer) askUnlessSilent(ctx context.Context, p Peer, f recorder.Filter) ([]history.Event, error) {
	if g.silent == nil {
		return g.ask(ctx, p, f)
	}
	if err := g.silent.check(p.Name); err != nil {
		return nil, err
	}
	began := g.Clock.Now()
	events, err := g.ask(ctx, p, f)
	wasSlow := g.Clock.Now().Sub(began) >= slowFailure
	if err != nil && wasSlow && ctx.Err() == nil {
		g.silent.add(p.Name, err)
	}
	return events, err
}
