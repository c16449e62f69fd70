package storm

import "time"

// syncTime is how long a write to the local disk takes. A loss of power within it loses the write.
const syncTime = 500 * time.Millisecond

// localDisk is the state directory of a node, which survives a reset.
type localDisk struct {
	n     *node
	files map[string][]byte
}

func (d localDisk) LoadLocal(name string) ([]byte, error) { return d.files[name], nil }

func (d localDisk) SaveLocal(name string, text []byte) {
	d.n.ifAlive(syncTime, func() { d.files[name] = text })
}
