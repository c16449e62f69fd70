package node

import (
	"errors"
	"time"

	"pveha/internal/clock"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/store"
	"pveha/node/linkwatch"
)

// DefaultStateDir is the directory for state that must survive a reset of the machine.
const DefaultStateDir = "/var/lib/pve-ha"

// Config is what the environments of both daemons need. Everything but Node
// and Files has a default.
type Config struct {
	Node  string      // name of the local node
	Files store.Store // the cluster store
	// Boot differs for each boot of the node.
	Boot string
	// Log takes every line for the journal. Nil: none.
	Log func(ha.Entry)
	// Record takes the events for the history. Nil: none.
	Record history.Sink
	// RecordThen is like Record, and calls stored when the event is on the disk. It may be nil.
	RecordThen func(e history.Event, stored func())
	// Round receives the time from the start of each round to its first wait. It may be nil.
	Round func(took time.Duration)
	// FastRounds shortens the pause between event-driven rounds, for services that start and stop within milliseconds.
	// The rate limit for a continuous stream of events stays the same.
	FastRounds bool
	// Clock is the machine's clock if nil. It must be the same as that of Files.
	Clock clock.Clock
	// Waker ends a wait of the daemon, for example after a signal. Nil: only events
	// do.
	Waker *Waker
	// WatchdogSocket is where the multiplexer listens; "" is its default.
	WatchdogSocket string
	// StateDir is a directory on the local disk; "" is [DefaultStateDir].
	StateDir string
	// RunDir is a directory in memory, for copies that do not depend on the disk. "": none.
	RunDir string
	// Local keeps the guest reports across a reset. Nil: they are files in StateDir.
	Local LocalFiles
	// Links says how the network links are watched.
	Links linkwatch.Config
}

func (c *Config) complete() error {
	switch {
	case c.Node == "":
		return errors.New("the environment needs the name of the local node")
	case c.Files == nil:
		return errors.New("the environment needs a cluster file system")
	}
	if c.Log == nil {
		c.Log = func(ha.Entry) {}
	}
	if c.Clock == nil {
		c.Clock = clock.System{}
	}
	if c.Waker == nil {
		c.Waker = NewWaker()
	}
	if c.StateDir == "" {
		c.StateDir = DefaultStateDir
	}
	return nil
}
