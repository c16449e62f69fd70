package node

import "sync"

// Cached is a file that is parsed only when its content has changed. Callers share the
// value.
type Cached[T any] struct {
	mu    sync.Mutex
	known bool
	raw   string
	value T
}

// parsed returns the value of raw. It calls parse only when raw has changed.
func (c *Cached[T]) parsed(raw []byte, parse func([]byte) (T, error)) (T, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.known && c.raw == string(raw) {
		return c.value, nil
	}
	value, err := parse(raw)
	if err != nil {
		var none T
		return none, err
	}
	c.known, c.raw, c.value = true, string(raw), value
	return value, nil
}

// reader reads a file of the cluster, see [Node.Read].
type reader interface {
	Read(name string) ([]byte, error)
}

// Read reads the file and returns its value. A missing file counts as empty.
func (c *Cached[T]) Read(files reader, name string, parse func([]byte) T) (value T, err error) {
	raw, err := files.Read(name)
	if err != nil {
		return value, err
	}
	return c.parsed(raw, func(raw []byte) (T, error) { return parse(raw), nil })
}
