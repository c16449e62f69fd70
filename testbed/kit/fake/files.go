package fake

import (
	"context"
	"io/fs"
	"sync"
)

// Files is a cluster file system in memory. The fields may be set before its first use.
type Files struct {
	Text   map[string]string // by name
	Broken error             // of every call
	Writes int

	mu   sync.Mutex
	hang chan struct{} // reads wait until it is closed
}

// Set writes a file.
func (f *Files) Set(name, text string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.Text[name] = text
}

// Hang makes every read wait until resume is called.
func (f *Files) Hang() (resume func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	hang := make(chan struct{})
	f.hang = hang
	return func() { close(hang) }
}

// Read returns the content of a file.
func (f *Files) Read(_ context.Context, name string) ([]byte, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if hang := f.hang; hang != nil {
		f.mu.Unlock()
		<-hang
		f.mu.Lock()
	}
	text, ok := f.Text[name]
	switch {
	case f.Broken != nil:
		return nil, f.Broken
	case !ok:
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
	}
	return []byte(text), nil
}

// Exists reports whether there is a file.
func (f *Files) Exists(_ context.Context, name string) (bool, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	_, ok := f.Text[name]
	return ok, f.Broken
}

// Write replaces a file.
func (f *Files) Write(_ context.Context, name string, data []byte) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.Writes++
	f.Text[name] = string(data)
	return f.Broken
}

// Rename moves a file.
func (f *Files) Rename(_ context.Context, from, to string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.Broken != nil {
		return f.Broken
	}
	f.Text[to] = f.Text[from]
	delete(f.Text, from)
	return nil
}
