package node

import (
	"context"
	"errors"
	"sync"
	"time"

	"pveha/internal/ha"
	"pveha/internal/store"
)

// A node that replaces a file without a rename truncates it first. So an empty status
// is read again, up to emptyRereads times.
const (
	emptyRereads = 3
	emptyPause   = 10 * time.Millisecond
)

// Read returns the content of a file, nil when there is none.
func (n *Node) Read(name string) ([]byte, error) {
	raw, err := n.Files.Read(n.Context(), name)
	if errors.Is(err, store.ErrAbsent) {
		return nil, nil
	}
	if err == nil && raw == nil {
		raw = []byte{}
	}
	return raw, err
}

// readStatus returns the content of a status file. It is empty when there is no file or
// when the file stays empty.
func (n *Node) readStatus(name string) ([]byte, error) {
	for try := 0; ; try++ {
		raw, err := n.Read(name)
		if err != nil || raw == nil || len(raw) > 0 || try == emptyRereads {
			return raw, err
		}
		if err := n.clock.Sleep(n.ctx, emptyPause); err != nil {
			return nil, err
		}
	}
}

// ReadManagerStatus returns an empty status if none has been written yet. If the file
// is corrupt, it returns the last status that was read.
func (n *Node) ReadManagerStatus() (*ha.ManagerStatus, error) {
	raw, err := n.readStatus(store.ManagerStatusFile)
	switch {
	case err != nil:
		return nil, err
	case raw == nil:
		return &ha.ManagerStatus{}, nil
	}
	status, err := n.managerStatus.parsed(raw, parseManagerStatus)
	if err == nil {
		n.resets.RecordFence(status.NodeStatus[n.cfg.Node] == ha.NodeFence || ha.CountFencedServices(status.ServiceStatus, n.cfg.Node) > 0)
	}
	return n.known.update(n, status, err)
}

// lastKnown is the last manager status that was read successfully. If the file is corrupted, for example by a full
// disk or a manual edit, a new master must still know where the guests are, and an LRM must know its commands. The
// master rewrites the file in its next round.
type lastKnown struct {
	mu      sync.Mutex
	value   *ha.ManagerStatus
	at      time.Duration // when it was read, by Boot
	corrupt bool          // the file is corrupt, and this was logged
}

// lastKnownFor is the maximum age of a status that may stand in for a corrupt one. Daemons read the status every
// ten seconds. One that was suspended for longer may have missed newer versions.
const lastKnownFor = 30 * time.Second

// update returns the status that was read, or else the last known one.
func (k *lastKnown) update(n *Node, read *ha.ManagerStatus, err error) (*ha.ManagerStatus, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	now := n.clock.Boot()
	if err == nil {
		k.value, k.at, k.corrupt = read, now, false
		return read, nil
	}
	var why *ha.StatusError
	if known := k.value != nil && now-k.at <= lastKnownFor; !known || !errors.As(err, &why) || !why.Damaged {
		if errors.Is(err, ha.ErrEmptyStatus) {
			return &ha.ManagerStatus{}, nil // as if HA had never run
		}
		return nil, err
	}
	k.at = now // no daemon writes such a file, so no newer status was written since
	if !k.corrupt {
		k.corrupt, k.value = true, k.value.Clone()
		k.value.Proofs = nil // a lost later status may have revoked a protection, so the flags must not count
		n.Logf(ha.LevelErr, "%v - using the previous status until the master writes a new one", err)
	}
	return k.value, nil
}

func parseManagerStatus(raw []byte) (*ha.ManagerStatus, error) {
	return ha.ParseManagerStatus(store.ManagerStatusFile, raw)
}

// ofOneFile converts the error for a file that cannot be read to a [*ha.StatusError],
// unless the whole file system is unavailable.
func ofOneFile(name string, err error) error {
	for _, away := range []error{store.ErrTimeout, store.ErrNotMounted, store.ErrStaleMount, context.Canceled} {
		if errors.Is(err, away) {
			return err
		}
	}
	return &ha.StatusError{File: name, Err: err}
}

// ReadLRMStatus returns an empty status if the node has not written one yet. A
// [*ha.StatusError] means that only this file cannot be read.
func (n *Node) ReadLRMStatus(node string) (*ha.LRMStatus, error) {
	name := store.LRMStatusFile(node)
	raw, err := n.readStatus(name)
	if err != nil {
		return nil, ofOneFile(name, err)
	}
	if len(raw) == 0 {
		return &ha.LRMStatus{}, nil
	}
	if n.lrmStatus[node] == nil {
		n.lrmStatus[node] = &Cached[*ha.LRMStatus]{}
	}
	return n.lrmStatus[node].parsed(raw, func(raw []byte) (*ha.LRMStatus, error) {
		return ha.ParseLRMStatus(name, raw)
	})
}
