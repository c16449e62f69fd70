package scenario

import (
	"iter"
	"slices"
	"strconv"
	"strings"
	"time"

	"pveha/internal/ha"
)

// Stack is the HA stack of a node.
type Stack string

// The stacks.
const (
	Native Stack = "native" // the pve-ha-go daemons, as on real nodes
	Perl   Stack = "perl"   // the reference, which decides as the Perl stack does
)

// Wiring is what is on record about the wiring of the fence devices. Events can make it untrue.
type Wiring string

// The kinds of evidence.
const (
	Trusted  Wiring = ""         // the administrator has vouched for it
	Drilled  Wiring = "drilled"  // it has passed a drill
	Unproven Wiring = "unproven" // there is none
)

// Scenario has everything that determines a run: the same scenario always gives the same
// run.
type Scenario struct {
	// Seed determines everything that the events leave open, such as how long a guest
	// takes to start.
	Seed uint64
	// CRM and LRM are the stacks of the daemons, by node. The nodes are named node1,
	// node2 and so on, and have these IDs.
	CRM, LRM []Stack
	// Watchdogs are the timeouts of the multiplexers, by node. A node without an entry has
	// the multiplexer of the Perl stack.
	Watchdogs map[string]ha.Timeouts
	// Drivers are those of the watchdog devices, by node, see driver.go.
	Drivers map[string]string
	// Corosync holds the corosync settings. It is nil in older scenarios, which have none.
	Corosync *Corosync
	// Master is the node whose CRM gets a head start at the first boot, or "" to leave that to chance.
	Master string
	// Steady is how long every boot takes, or 0 to leave that to chance. If it is set, the daemons start
	// promptly, and no action on a guest fails or is unusually slow. That makes single runs comparable.
	Steady time.Duration
	Guests []Guest
	Files  []File
	// Wiring is the evidence that the cluster has for all connections in fence.cfg.
	Wiring Wiring
	// Benign means that no event may cause the reset of a node.
	Benign bool
	// Ignored has the numbers ("I3") of invariants that do not end the run when they
	// break, because others may break later.
	Ignored []string
	// Breaks is the first invariant that a Perl daemon is known to break in this scenario, or "".
	Breaks string
	// KnownIssue is the open fault of pve-ha-go that this scenario shows, or nil.
	KnownIssue *KnownIssue
	// Expected has texts that the log must contain in this order. They show that the run has reached the
	// case for which the scenario was saved.
	Expected []string
	// KeepGoing means that no violation ends the run. It is an option of the run, and is not saved.
	KeepGoing bool

	Events []Event // by time
	End    time.Duration
}

// Guest is a guest that is configured as a service.
type Guest struct {
	SID   ha.SID
	Node  string
	State ha.RequestState
}

// File is a configuration file in the cluster file system.
type File struct {
	Name, Text string
}

// Event is something that happens to the cluster: a fault, or an action of the administrator.
type Event struct {
	At   time.Duration
	Verb string
	Args []string
}

// String returns the event as a line of a scenario, without its time.
func (d Event) String() string { return strings.Join(append([]string{d.Verb}, d.Args...), " ") }

// WithSeeds yields count copies of the scenario, with its own seed and the following ones.
func (h *Scenario) WithSeeds(count uint64) iter.Seq[*Scenario] {
	return func(yield func(*Scenario) bool) {
		for i := range count {
			other := *h
			other.Seed += i
			if !yield(&other) {
				return
			}
		}
	}
}

// NodeNames returns the names of the nodes, sorted by ID.
func (h *Scenario) NodeNames() []string {
	names := make([]string, len(h.CRM))
	for i := range names {
		names[i] = NodeName(i)
	}
	return names
}

// NodeName returns the name of the node with an index, counted from 0.
func NodeName(i int) string { return "node" + strconv.Itoa(i+1) }

// KnownIssue declares that a saved scenario shows an open fault of pve-ha-go. It exempts nothing: the
// scenario must end with that violation, and any other scenario that has it fails.
type KnownIssue struct {
	Invariant string // its number, such as "I17"
	Anchor    string // of a heading on its page
	// IsLimit means that the violation follows from a Perl daemon in the cluster, and that the project does not mean to fix it.
	IsLimit bool
}

// Link returns the place in the manual that describes the fault.
func (k *KnownIssue) Link() string {
	if k.IsLimit {
		return "docs/design/limits.md#" + k.Anchor
	}
	return "docs/known-issues.md#" + k.Anchor
}

// Keyword returns the word that begins its line in a scenario.
func (k *KnownIssue) Keyword() string {
	if k.IsLimit {
		return "limit"
	}
	return "known-issue"
}

// SpareNodes returns the nodes that are outside the cluster until an event adds them.
func (h *Scenario) SpareNodes() (spare []string) {
	seen := map[string]bool{}
	for _, e := range h.Events {
		changesList := e.Verb == "add-node" || e.Verb == "delete-node"
		if !changesList || len(e.Args) != 1 || seen[e.Args[0]] {
			continue
		}
		seen[e.Args[0]] = true
		if e.Verb == "add-node" {
			spare = append(spare, e.Args[0])
		}
	}
	return spare
}

// HasPartialFailures reports whether links or storages fail in a scenario. Only then do the LRMs publish conditions.
func (h *Scenario) HasPartialFailures() bool {
	return slices.ContainsFunc(h.Events, func(e Event) bool { return slices.Contains(PartialVerbs, e.Verb) })
}

// PartialVerbs are the events in which a node loses a link or a storage.
var PartialVerbs = []string{"link-down", "guest-link-down", "storage-lost", "mount-lost", "probe-wrong", "disk-test-wrong"}

// FailureTime is how long a node that fails in a settled cluster stays away.
const FailureTime = 9 * time.Minute

// The longest times in random policies, in seconds. With them all guests run well within the bound.
const (
	LongestPause   = 20
	LongestTimeout = 60
)

// MaxLag is the longest delay of messages in a random scenario.
const MaxLag = 20 * time.Second

// QuietStart is the time in which a cluster starts. Random scenarios have no event before it.
const QuietStart = 3 * time.Minute
