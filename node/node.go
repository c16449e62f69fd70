package node

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/release"
	"pveha/internal/store"
	"pveha/node/barrier"
	"pveha/node/linkwatch"
	"pveha/node/recorder"
	"pveha/node/resetlog"
	"pveha/watchdogmux/succession"
)

// resetLogTimeout is how long Close waits for writes to the local disk.
const resetLogTimeout = 2 * time.Second

// Node is the part of an environment that both daemons have.
type Node struct {
	timekeeper
	*barrier.Barrier
	Files store.Store // the cluster store

	cfg   Config
	close context.CancelFunc
	limit atomic.Pointer[limit]

	managerStatus Cached[*ha.ManagerStatus]
	known         lastKnown
	lrmStatus     map[string]*Cached[*ha.LRMStatus] // by node
	resources     cachedResources
	policies      cachedPolicies
	datacenter    Cached[*hacfg.Datacenter]
	corosync      Cached[hacfg.Corosync]

	members   cachedMembers
	quorum    lastQuorum
	links     *linkwatch.Watch
	linksDown func() map[string]time.Time
	resets    *resetlog.Log
	watchdogs watchdogState
	firstHang time.Duration // see fitGrace
	state     *stateDirectory

	changes      *recorder.ChangeRecorder // nil: nothing is recorded
	recordsFiles bool                     // see [Daemon.RecordsChanges]
	unprivileged bool                     // see [Daemon.Unprivileged]

	meanwhile func() // see WhileWaiting
}

// New returns the node of a daemon. It changes nothing on the node or the cluster.
func New(cfg Config, d Daemon) (*Node, error) {
	if err := cfg.complete(); err != nil {
		return nil, err
	}
	ctx, closing := context.WithCancel(context.Background())
	n := &Node{
		timekeeper: newTimekeeper(ctx, cfg.Clock, cfg.Waker, d.RoundSpacing),
		Files:      cfg.Files,
		cfg:        cfg,
		close:      closing,
		watchdogs:  watchdogState{role: succession.Role(d.Name)},
		lrmStatus:  map[string]*Cached[*ha.LRMStatus]{},
	}
	if cfg.FastRounds {
		n.useFastRounds()
	}
	n.measure, n.policies.env, n.policies.resources = cfg.Round, n, &n.resources
	n.state = &stateDirectory{path: cfg.StateDir, log: cfg.Log}
	if cfg.Local == nil {
		cfg.Local = n.state
	}
	n.Barrier = barrier.New(barrierEnv{n, cfg.Local}, cfg.Node, d.Name, cfg.Boot)
	if cfg.Record != nil {
		n.changes, n.recordsFiles = recorder.NewChangeRecorder(cfg.Record), d.RecordsChanges
		n.unprivileged = d.Unprivileged
	}
	links := cfg.Links
	links.Record = cfg.Record
	if links.Addresses == nil {
		links.Addresses = n.clusterAddresses
	}
	n.links = linkwatch.New(links, cfg.Clock.Now, cfg.Log, n.linksChanged)
	n.linksDown = n.links.Down
	n.resets = resetlog.New(resetlog.Config{
		Dir: cfg.StateDir, Daemon: d.Name, Now: cfg.Clock.Now, Log: cfg.Log, Record: cfg.Record,
		RunDir: cfg.RunDir, Node: cfg.Node, Monotonic: cfg.Clock.Boot, RecordThen: cfg.RecordThen,
		LinksDown: func() map[string]time.Time { return n.linksDown() },
	})
	return n, nil
}

// ReportReset logs in the background why the watchdog has reset this node, and begins to measure near misses.
// A daemon calls it once, before anything else.
func (n *Node) ReportReset() { n.resets.Start(nil) }

// MayHang registers a write to the cluster file system, so that the reset log can name it if it hangs until the
// node is reset. The caller calls done afterwards.
func (n *Node) MayHang(what string) (done func()) { return n.resets.BeginCall(what) }

// Wake makes the next round of the daemon begin soon. Any goroutine may call it.
func (n *Node) Wake() { n.waker.Wake() }

// Log writes to the journal.
func (n *Node) Log(e ha.Entry) { n.cfg.Log(e) }

// Record hands an event to the history.
func (n *Node) Record(e history.Event) { n.cfg.Record.Record(e) }

// Logf writes a line about no particular service or node.
func (n *Node) Logf(level ha.Level, format string, args ...any) {
	n.cfg.Log(ha.Entry{Level: level, Text: fmt.Sprintf(format, args...)})
}

// LogProblems logs the lines of a configuration file that cannot be used, as the Perl
// stack does.
func (n *Node) LogProblems(problems []hacfg.Problem) {
	for i := range problems {
		n.Logf(ha.LevelWarning, "%s", problems[i].Warning())
	}
}

// linksChanged is called after the link watch has logged a change.
func (n *Node) linksChanged() {
	n.resets.LinksChanged()
	n.waker.Wake()
}

// clusterAddresses returns the addresses of the local node on the links of corosync:
// those in corosync.conf, and the one that the node has announced. If links are
// configured by host name, only the latter is known.
func (n *Node) clusterAddresses() []netip.Addr {
	var addresses []netip.Addr
	if corosync, err := n.Corosync(); err == nil {
		addresses = slices.Clone(corosync.Addresses[n.cfg.Node])
	}
	if members, err := n.Files.Members(n.ctx); err == nil {
		if a, err := netip.ParseAddr(members.Nodes[n.cfg.Node].IP); err == nil {
			addresses = append(addresses, a.Unmap())
		}
	}
	return addresses
}

// Corosync returns the settings of corosync. Callers must not change them.
func (n *Node) Corosync() (hacfg.Corosync, error) {
	return n.corosync.Read(n, store.CorosyncFile, hacfg.ParseCorosync)
}

// NodeName is the name of the local node.
func (n *Node) NodeName() string { return n.cfg.Node }

// Packages returns what a node has published about its packages. It is empty if the
// node has published nothing, or if pmxcfs's IPC is not available, which does not
// happen on a real node. daemons is the release that the LRM of the node has written
// into its status.
func (n *Node) Packages(node, daemons string) (release.Node, error) {
	raw, err := n.Files.KV(n.Context(), node, "version-info")
	if err != nil && !errors.Is(err, store.ErrAbsent) && !errors.Is(err, store.ErrNoIPC) {
		return release.Node{}, err
	}
	return release.Of(raw, daemons), nil
}

// WhileWaiting sets a function that ChangeConfig calls about once a second while it waits for the lock.
func (n *Node) WhileWaiting(do func()) { n.meanwhile = do }

// ChangeConfig runs change while it holds the lock that every writer of the HA
// configuration takes.
func (n *Node) ChangeConfig(change func(ctx context.Context) error) error {
	waiting := func(msg string) {
		n.Logf(ha.LevelDebug, "%s", msg)
		if n.meanwhile != nil {
			n.meanwhile()
		}
	}
	return n.Files.Domain(n.ctx, store.HADomain, waiting, change)
}

// Close ends all waits and calls in progress. Locks are kept: the daemon releases them,
// or they expire.
func (n *Node) Close() {
	n.close()
	n.resets.Stop()
	n.resets.Wait(resetLogTimeout)
	n.state.wait(resetLogTimeout)
}
