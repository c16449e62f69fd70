package pve

import (
	"sync"
	"time"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/supervise"
)

// ClusterLog writes the lines of a digest from a goroutine of its own. That sleeps while no event waits.
type ClusterLog struct {
	send  func(ha.Entry) error
	log   func(ha.Entry)
	began time.Time

	mu     sync.Mutex
	digest clusterLogDigest

	added, closing, closed chan struct{}
}

// StartClusterLog returns a running writer. send writes a line to the cluster log, and may hang. A line that
// it cannot write goes to log instead.
func StartClusterLog(send func(ha.Entry) error, log func(ha.Entry)) *ClusterLog {
	w := &ClusterLog{send: send, log: log, began: time.Now(), added: make(chan struct{}, 1), closing: make(chan struct{}), closed: make(chan struct{})}
	supervise.Go(supervise.ClusterLog, w.run)
	return w
}

// Record is a [history.Sink].
func (w *ClusterLog) Record(e history.Event) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.digest.Add(time.Since(w.began), e) {
		select {
		case w.added <- struct{}{}:
		default:
		}
	}
}

func (w *ClusterLog) run() {
	defer close(w.closed)
	for last := false; !last; {
		var due <-chan time.Time
		w.mu.Lock()
		if at, waits := w.digest.Next(); waits {
			due = time.After(at - time.Since(w.began))
		}
		w.mu.Unlock()
		select {
		case <-w.added:
		case <-due:
		case <-w.closing:
			last = true
		}
		w.mu.Lock()
		lines := w.digest.Take(time.Since(w.began), last)
		w.mu.Unlock()
		for _, line := range lines {
			supervise.Step(supervise.ClusterLog, func() {
				if err := w.send(line); err != nil {
					w.log(ha.Entry{Level: ha.LevelWarning, Text: err.Error() + " - not written: " + line.Text})
				}
			})
		}
	}
}

// Close writes what waits, and waits for that no longer than the limit.
func (w *ClusterLog) Close(limit time.Duration) {
	close(w.closing)
	select {
	case <-w.closed:
	case <-time.After(limit):
	}
}
