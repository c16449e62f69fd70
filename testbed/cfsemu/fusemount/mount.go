package fusemount

import (
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"
	"golang.org/x/sys/unix"

	"pveha/testbed/cfsemu"
)

// MeasuredCache is how long the kernel caches names and attributes of pmxcfs.
const MeasuredCache = time.Second

// Config configures the mounts.
type Config struct {
	// Dir is the directory with the mount points: Dir/NAME for each node.
	Dir string
	// Cache is how long the kernel caches names and attributes. For pmxcfs this is
	// MeasuredCache. With zero, every lookup and stat reaches the emulation.
	Cache time.Duration
}

// Mounts are the mounts of a cluster.
type Mounts struct {
	cluster *cfsemu.Cluster
	dir     string
	nodes   map[string]*nodeMount
}

// Available returns nil if mounts are possible, and otherwise the reason why not.
func Available() error {
	if os.Geteuid() != 0 {
		return errors.New("mounting needs root")
	}
	fd, err := unix.Open("/dev/fuse", unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("/dev/fuse: %w", err)
	}
	return unix.Close(fd)
}

// Mount mounts every running node of a cluster. From then on the mounts follow stops,
// crashes and starts of pmxcfs.
func Mount(c *cfsemu.Cluster, cfg Config) (*Mounts, error) {
	dir, err := filepath.Abs(cfg.Dir)
	if err != nil {
		return nil, err
	}
	m := &Mounts{cluster: c, dir: dir, nodes: map[string]*nodeMount{}}
	for _, n := range c.Nodes() {
		node := &nodeMount{node: n, dir: filepath.Join(dir, n.Name()), cache: cfg.Cache}
		m.nodes[n.Name()] = node
		if err := n.Attach(node); err != nil {
			return nil, errors.Join(err, m.Close())
		}
	}
	return m, nil
}

// Path returns the mount point of a node.
func (m *Mounts) Path(node string) string { return filepath.Join(m.dir, node) }

// Close closes the cluster and unmounts everything, including dead mounts and mounts in
// use. It removes the mount points that it has created. It may be called again.
func (m *Mounts) Close() error {
	first := m.cluster.Close()
	for _, n := range m.nodes {
		if err := n.Stopped(true); err != nil && first == nil {
			first = err
		}
		n.mu.Lock()
		n.withdraw()
		n.mu.Unlock()
		if n.made {
			_ = os.Remove(n.dir) // fails if somebody else has put a file there
		}
	}
	return first
}

// nodeMount is the mount of one node; it is a cfsemu.Frontend.
type nodeMount struct {
	node  *cfsemu.Node
	dir   string
	cache time.Duration
	made  bool // we created the mount point

	mu      sync.Mutex
	mounted bool // dead or alive
	served  chan struct{}
	exposed *exposure
}

// Started implements cfsemu.Frontend.
func (m *nodeMount) Started() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := m.clear(); err != nil {
		return err
	}
	m.mounted = false
	m.wait()
	if err := os.Mkdir(m.dir, 0o755); err == nil {
		m.made = true
	} else if !errors.Is(err, os.ErrExist) {
		return err
	}
	if err := m.mount(); err != nil {
		return err
	}
	if m.exposed == nil {
		return nil
	}
	if err := m.exposed.show(m.dir, m.exposed.Target); err != nil {
		return fmt.Errorf("show %s in its namespace: %w", m.node.Name(), err)
	}
	return nil
}

// mount creates the mount, and makes it visible only when no more answers are needed.
// Otherwise a process that looks up a name before the node runs would wait, and block
// all other lookups.
func (m *nodeMount) mount() error {
	defer withoutForks()()
	fd, err := unix.Open("/dev/fuse", unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("/dev/fuse: %w", err)
	}
	root, err := detached(fd)
	if err != nil {
		_ = unix.Close(fd)
		return fmt.Errorf("mount %s: %w", m.dir, err)
	}
	err = m.serve(fd, root)
	if err == nil {
		err = attach(root, m.dir)
	}
	_ = root.Close() // also unmounts it if it is not attached
	if err != nil {
		m.wait()
		return fmt.Errorf("mount %s: %w", m.dir, err)
	}
	m.mounted = true
	return nil
}

// serve answers the kernel through fd, of which it takes ownership. When it returns,
// the first access to the mount is complete.
func (m *nodeMount) serve(fd int, root *os.File) error {
	files := newFilesystem(m.node, m.cache)
	files.warming.Store(true)
	defer files.warming.Store(false)
	server, err := newServer(files, fd)
	if err != nil { // the server owns the descriptor
		return fmt.Errorf("serve: %w", err)
	}
	served := make(chan struct{})
	m.served = served
	go func() {
		server.Serve()
		close(served)
	}()
	return refusePoll(root)
}

func newServer(files *filesystem, fd int) (*fuse.Server, error) {
	return fuse.NewServer(files, fmt.Sprintf("/dev/fd/%d", fd), &fuse.MountOptions{
		DisableReadDirPlus:   true,
		DisableSplice:        true,
		DisabledCapabilities: fuse.CAP_AUTO_INVAL_DATA | fuse.CAP_PARALLEL_DIROPS | fuse.CAP_NO_OPEN_SUPPORT,
		MaxWrite:             cfsemu.WriteSize,
		Logger:               log.New(quiet{}, "", 0),
	})
}

// Serve answers another kernel that has mounted a node, until the connection ends. It takes ownership of fd,
// which must carry one FUSE message in each read and write.
func Serve(node *cfsemu.Node, fd int, cache time.Duration) error {
	server, err := newServer(newFilesystem(node, cache), fd)
	if err != nil {
		return fmt.Errorf("serve: %w", err)
	}
	server.Serve()
	return nil
}

// quiet drops go-fuse's messages about answers after the end of a mount.
type quiet struct{}

func (quiet) Write(b []byte) (int, error) { return len(b), nil }

// Stopped implements cfsemu.Frontend.
func (m *nodeMount) Stopped(clean bool) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.mounted {
		m.wait()
		return nil
	}
	if err := m.abort(); err != nil {
		return err
	}
	if !clean {
		return nil // this may be a call through the mount itself
	}
	if m.exposed != nil {
		_ = m.exposed.hide(m.exposed.Target, unix.MNT_DETACH) // the namespace may no longer have it
	}
	if err := unix.Unmount(m.dir, unix.MNT_DETACH); err != nil && !errors.Is(err, unix.EINVAL) {
		return fmt.Errorf("unmount %s: %w", m.dir, err)
	}
	m.mounted = false
	m.wait()
	return nil
}

// abort closes the connection to the kernel, like the death of the process: pending
// calls fail with ECONNABORTED, all others with ENOTCONN. A forced unmount does this.
// The mount itself stays, because an open descriptor prevents the rest of the unmount.
func (m *nodeMount) abort() error {
	defer withoutForks()()
	fd, err := unix.Open(m.dir, unix.O_PATH|unix.O_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("mount of %s: %w", m.node.Name(), err)
	}
	err = unix.Unmount(m.dir, unix.MNT_FORCE)
	if closeErr := unix.Close(fd); closeErr != nil {
		return closeErr
	}
	if err != nil && !errors.Is(err, unix.EBUSY) && !errors.Is(err, unix.EINVAL) { // somebody else may have unmounted it
		return fmt.Errorf("cut the connection of %s: %w", m.dir, err)
	}
	return nil
}

// withoutForks keeps this process from starting children until end is called. A child has
// a copy of every descriptor until it executes its program. A copy of one in the mount
// would keep the mount busy, and the next start would fail.
func withoutForks() (end func()) {
	syscall.ForkLock.RLock()
	return syscall.ForkLock.RUnlock
}

// wait waits until the last server has ended.
func (m *nodeMount) wait() {
	if m.served != nil {
		<-m.served
		m.served = nil
	}
}
