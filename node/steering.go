package node

import (
	"errors"
	"syscall"

	"pveha/internal/ha"
	"pveha/internal/store"
)

// Steering returns what the record of a drain asks of the master. An error means that this is not known at the moment.
func (n *Node) Steering() (ha.Steering, error) {
	raw, err := n.readStatus(store.DrainFile)
	if errors.Is(err, syscall.EISDIR) { // that would never pass
		return ha.Steering{}, nil
	}
	return ha.ParseSteering(raw), err
}
