package pmxcfsio

import (
	"context"
	"sync"
	"time"

	"pveha/internal/clock"
	"pveha/internal/platform"
)

// DefaultRoot is where pmxcfs is mounted.
const DefaultRoot = "/etc/pve"

// Limits of calls. pmxcfs answers reads from memory at once, but hangs for a second after
// its start. Writes hang while corosync detects that a node is gone: for 8 s in a small
// cluster, and longer in a large one.
const (
	defaultReadTimeout  = 5 * time.Second
	defaultWriteTimeout = 30 * time.Second
)

// defaultMaxHanging is how many calls may hang before new ones have to wait.
const defaultMaxHanging = 16

// Config configures an [FS]. The zero value is the mount of this node without IPC.
type Config struct {
	Root  string      // where it is mounted; "": [DefaultRoot]
	Mount Mount       // nil: system calls below Root
	IPC   IPC         // nil: reads go through the mount
	Clock clock.Clock // nil: the machine's

	// ReadTimeout and WriteTimeout limit one call of the mount each. Zero is
	// 5 s and 30 s.
	ReadTimeout, WriteTimeout time.Duration
	// MaxHanging is how many calls of the mount may be under way. Zero is 16.
	MaxHanging int

	// Journal is the write-ahead log of the database of pmxcfs. It is written on every
	// change of the file system, on any node, and that makes a [Watcher] poll at once. ""
	// is [DefaultJournal] if Root is [DefaultRoot], and otherwise none.
	Journal string
}

// DefaultJournal is the write-ahead log of the database of pmxcfs.
const DefaultJournal = "/var/lib/pve-cluster/config.db-wal"

// FS is the cluster file system. Its methods may be called from several goroutines. Names
// are relative to the root: "ha/manager_status".
//
// Every method returns an [*Error], or the error of its context if that ended while too
// many other calls were under way.
type FS struct {
	cfg         Config
	clock       clock.Clock
	mount       *bounded
	tmp         tmpNames
	ipc         ipcState
	lookupCache lookupCache

	locks sync.Map // by name: *Lock

	versions parseCache[Versions]
	members  parseCache[Members]
	guests   parseCache[Guests]

	domainHold   time.Duration // limit for holding a domain lock
	pollInterval time.Duration // of watchers while the journal tells them of changes
}

// ipcState reports whether the IPC is not used for now because it did not answer.
type ipcState struct {
	sync.Mutex
	failed bool
	until  time.Duration // on the Boot clock
}

// New returns the cluster file system. It does not access it: if pmxcfs is not mounted, the
// first call fails.
func New(cfg Config) (*FS, error) {
	if cfg.ReadTimeout < 0 || cfg.WriteTimeout < 0 || cfg.MaxHanging < 0 {
		return nil, platform.NewError("limits of {the cluster file system} must not be negative")
	}
	if cfg.Root == "" {
		cfg.Root = DefaultRoot
	}
	if cfg.Journal == "" && cfg.Root == DefaultRoot {
		cfg.Journal = DefaultJournal
	}
	if cfg.Clock == nil {
		cfg.Clock = clock.System{}
	}
	if cfg.Mount == nil {
		cfg.Mount = systemMount{root: cfg.Root}
	}
	cfg.ReadTimeout = orDefault(cfg.ReadTimeout, defaultReadTimeout)
	cfg.WriteTimeout = orDefault(cfg.WriteTimeout, defaultWriteTimeout)
	cfg.MaxHanging = orDefault(cfg.MaxHanging, defaultMaxHanging)
	f := &FS{
		cfg: cfg, clock: cfg.Clock, lookupCache: lookupCache{absent: map[string]bool{}}, domainHold: DomainHold, pollInterval: journaledInterval,
		versions: parseCache[Versions]{read: parseVersions},
		members:  parseCache[Members]{read: parseMembers}, guests: parseCache[Guests]{read: parseGuests},
	}
	f.mount = newBounded(cfg)
	return f, nil
}

func orDefault[T comparable](v, def T) T {
	var zero T
	if v == zero {
		return def
	}
	return v
}

// Root returns where the file system is mounted.
func (f *FS) Root() string { return f.cfg.Root }

// Mounted returns nil if pmxcfs is mounted and answers, and otherwise [ErrNotMounted],
// [ErrStaleMount] or [ErrTimeout].
func (f *FS) Mounted(ctx context.Context) error {
	_, err := f.local(ctx)
	return err
}
