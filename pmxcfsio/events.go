package pmxcfsio

import "time"

// Change is a kind of [Event].
type Change string

// The changes.
const (
	MountLost      Change = "lost" // pmxcfs does not answer
	MountBack      Change = "back" // pmxcfs answers again, or was restarted
	QuorumChanged  Change = "quorum"
	MembersChanged Change = "members" // a node was added, removed, or went on- or offline
	GuestsChanged  Change = "guests"  // the node or the configuration of a guest
	FileChanged    Change = "file"    // File was written, made or removed
)

// Event is one change that a [Watcher] reports.
type Event struct {
	Change Change
	File   string // of FileChanged, from the root
}

// WatchConfig names what to watch beside the files whose changes pmxcfs counts.
type WatchConfig struct {
	// Nodes returns the nodes whose lrm_status is watched; nil: none. pmxcfs
	// does not count changes of these files, so they are read and compared.
	Nodes func() []string
	// Files are others whose changes pmxcfs does not count. Each is read at every poll.
	Files []string
	// Awaits returns a directory whose removal the caller waits for, such as a lock of another
	// node. Its removal is a FileChanged. While it exists, a hint makes the watcher check
	// only this directory, and other changes show with the next regular poll. Nil or "": none.
	Awaits func() string
	// Interval is the time between two polls. Zero is 400 ms. With a reliable journal it is
	// at least 10 s.
	Interval time.Duration
	// Late, if set, is called before the events of each poll are sent, with the time since the poll was
	// due. After a long time, changes may have gone unseen.
	Late func(time.Duration)
}
