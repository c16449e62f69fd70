package cfsemu

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"
)

// An Op is an operation of the file system, for faults.
type Op string

// The operations of a mount, and OpIPC for IPC requests. The "path" of an IPC request
// is its name, a slash, and its path or key.
const (
	OpStat     Op = "stat" // also lookups
	OpReadlink Op = "readlink"
	OpList     Op = "list"
	OpOpen     Op = "open"
	OpRead     Op = "read"
	OpCreate   Op = "create"
	OpWrite    Op = "write"
	OpTruncate Op = "truncate"
	OpMkdir    Op = "mkdir"
	OpRmdir    Op = "rmdir"
	OpUnlink   Op = "unlink"
	OpRename   Op = "rename" // the path is that of the target
	OpUtime    Op = "utime"
	OpChmod    Op = "chmod"
	OpChown    Op = "chown"
	OpStatfs   Op = "statfs"
	OpIPC      Op = "ipc"
)

// Ops are all operations.
func Ops() []Op {
	return []Op{
		OpStat, OpReadlink, OpList, OpOpen, OpRead, OpCreate, OpWrite, OpTruncate, OpMkdir, OpRmdir, OpUnlink,
		OpRename, OpUtime, OpChmod, OpChown, OpStatfs, OpIPC,
	}
}

// A FaultKind is the effect of a fault on a call.
type FaultKind string

// The kinds of faults.
const (
	// FaultError makes the call fail with Errno. The call has no effect, unless After
	// is set.
	FaultError FaultKind = "error"
	// FaultDelay delays the call by Delay, measured with the clock of the cluster.
	FaultDelay FaultKind = "delay"
	// FaultHang blocks the call until the fault is removed.
	FaultHang FaultKind = "hang"
	// FaultTruncate limits a read or write to the first Bytes of the file.
	FaultTruncate FaultKind = "truncate"
)

// A Fault changes the behaviour of some calls.
type Fault struct {
	Node string // node whose calls are affected; empty: all nodes
	Op   Op     // affected operation; empty: all
	// Path is a path.Match pattern for the path below the mount point, such as "ha/*".
	// With "/**" at the end it matches everything below. Empty: all paths.
	Path  string
	Skip  int // number of calls that succeed first
	Count int // number of affected calls; 0: all until the fault is removed

	Kind  FaultKind
	Errno syscall.Errno // for FaultError
	After bool          // for FaultError: the call takes effect, but still returns the error
	Delay time.Duration // for FaultDelay
	Bytes int64         // for FaultTruncate
}

func (f *Fault) check() error {
	switch f.Kind {
	case FaultError:
		if f.Errno == 0 {
			return fmt.Errorf("cfsemu: a fault that makes calls fail needs an errno")
		}
	case FaultDelay:
		if f.Delay <= 0 {
			return fmt.Errorf("cfsemu: a fault that delays calls needs a delay above 0")
		}
	case FaultHang:
	case FaultTruncate:
		if f.Bytes < 0 {
			return fmt.Errorf("cfsemu: a file cannot be cut to %d bytes", f.Bytes)
		}
	default:
		return fmt.Errorf("cfsemu: %q is no kind of fault: use error, delay, hang or truncate", f.Kind)
	}
	if f.Op != "" && !slices.Contains(Ops(), f.Op) {
		return fmt.Errorf("cfsemu: %q is no operation of the file system", f.Op)
	}
	if _, err := path.Match(strings.TrimSuffix(f.Path, "/**"), ""); err != nil {
		return fmt.Errorf("cfsemu: the pattern %q of a fault: %w", f.Path, err)
	}
	return nil
}

func (f *Fault) matches(node string, op Op, name string) bool {
	if f.Node != "" && f.Node != node || f.Op != "" && f.Op != op {
		return false
	}
	if f.Path == "" {
		return true
	}
	if dir, below := strings.CutSuffix(f.Path, "/**"); below {
		parts := strings.Count(dir, "/") + 1
		elements := strings.Split(name, "/")
		if len(elements) <= parts {
			return false
		}
		ok, _ := path.Match(dir, strings.Join(elements[:parts], "/"))
		return ok
	}
	ok, _ := path.Match(f.Path, name)
	return ok
}

// activeFault is an injected fault with its counters.
type activeFault struct {
	Fault
	id      int
	skipped int
	hits    int
	removed bool
}

// faults are those that are injected, the oldest first.
type faults struct {
	list   []*activeFault
	lastID int
}

// faultHit is the combined effect of faults on a call, apart from delays.
type faultHit struct {
	after syscall.Errno
	limit int64 // in bytes; -1: unlimited
}

// Inject injects a fault and returns its number, which is used to remove it. If several
// faults match a call, the older ones act first.
func (c *Cluster) Inject(f Fault) (id int, err error) {
	if err := f.check(); err != nil {
		return 0, err
	}
	if f.Node != "" {
		if _, err := c.find(f.Node); err != nil {
			return 0, err
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.settle()
	c.faults.lastID++
	c.faults.list = append(c.faults.list, &activeFault{Fault: f, id: c.faults.lastID})
	return c.faults.lastID, nil
}

// RemoveFault removes a fault; calls that hang because of it continue. It reports
// whether the fault existed.
func (c *Cluster) RemoveFault(id int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.faults.remove(&c.scheduler, func(f *activeFault) bool { return f.id == id })
}

// Hits returns how many calls a fault has affected so far; 0 if it was removed.
func (c *Cluster) Hits(id int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, f := range c.faults.list {
		if f.id == id {
			return f.hits
		}
	}
	return 0
}

// ClearFaults removes all faults.
func (c *Cluster) ClearFaults() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.faults.remove(&c.scheduler, func(*activeFault) bool { return true })
}

func (all *faults) remove(s *scheduler, which func(*activeFault) bool) bool {
	var kept []*activeFault
	found := false
	for _, f := range all.list {
		if which(f) {
			f.removed, found = true, true
		} else {
			kept = append(kept, f)
		}
	}
	all.list = kept
	s.broadcast()
	return found
}

// applyFaults applies all matching faults to a call. If the node stops while the call waits,
// the call fails with the error of the kernel.
func (all *faults) applyFaults(p *pmxcfs, op Op, name string) (faultHit, syscall.Errno) {
	hit := faultHit{limit: -1}
	if len(all.list) == 0 {
		return hit, 0
	}
	run := p.run
	for _, f := range slices.Clone(all.list) {
		if f.removed || f.Count > 0 && f.hits >= f.Count || !f.matches(p.name, op, name) {
			continue
		}
		if f.skipped < f.Skip {
			f.skipped++
			continue
		}
		f.hits++
		if errno := f.strike(p, &hit, run); errno != 0 {
			return hit, errno
		}
	}
	return hit, 0
}

func (f *activeFault) strike(p *pmxcfs, hit *faultHit, run int) syscall.Errno {
	ended := func() bool { return p.run != run }
	switch f.Kind {
	case FaultError:
		if !f.After {
			return f.Errno
		}
		hit.after = f.Errno
	case FaultDelay:
		p.net.wait(p.net.now.Add(f.Delay), ended)
	case FaultHang:
		p.net.wait(time.Time{}, func() bool { return f.removed || ended() })
	case FaultTruncate:
		hit.limit = f.Bytes
	}
	if ended() || p.net.closed {
		return syscall.ECONNABORTED
	}
	return 0
}
