// Package etcdstore is the cluster store on etcd. It implements store.Store with the official
// client.
//
// Each process keeps a replica of all keys, which a watch updates. A change is computed from the
// replica and sent as a transaction that succeeds only if every key that it has read is unchanged.
// A delayed request therefore cannot undo a later one.
//
// etcd leases are not used, because a new leader renews all leases, and a leader that was frozen
// revokes leases that were kept alive (etcd-io/etcd#9395, #15247). Instead, each process measures
// the age of locks and heartbeats on its own clock.
package etcdstore

import (
	"cmp"
	"context"
	"crypto/tls"
	"sync"
	"sync/atomic"
	"time"

	"pveha/internal/clock"
	"pveha/internal/store"
	"pveha/internal/supervise"
)

// DefaultPrefix begins all keys of a cluster.
const DefaultPrefix = "/pveha/"

// The keys, after the prefix.
const (
	headKey     = "head"     // empty; written by every change, so its revision shows whether a replica is current
	clusterKey  = "cluster"  // [Cluster] as JSON
	onlineKey   = "online"   // the names of the online nodes, one on each line
	guestsKey   = "guests"   // empty, and put with every change of a service's file
	questionKey = "question" // see [Store.Ask]

	nodeKeys      = "node/"      // by node: its ID and address, as JSON
	witnessKeys   = "witness/"   // the same for a witness, which sends heartbeats but is hidden from the daemons
	beatKeys      = "beat/"      // by node: empty, and put every second
	publishedKeys = "published/" // by node: the values for [Store.KV], as JSON
	answerKeys    = "answer/"    // by node: its answer to the question
	holderKeys    = "holder/"    // by lock: the name of a node
	stampKeys     = "stamp/"     // by lock: seconds since 1970
	domainKeys    = "domain/"    // by domain: the name of a node, a space and a random word
	fileKeys      = "file/"      // by file: its content
)

// defaultPatience is the default timeout of a call, and outlasts an election. It must stay below
// the five seconds of slack in fence.Margin.
const defaultPatience = 4 * time.Second

// Config says which etcd is used, and by which node.
type Config struct {
	Node string
	// Endpoints returns the client URLs of all members. The first is preferred. It is called for each new
	// connection.
	Endpoints func() []string
	TLS       *tls.Config
	Prefix    string      // "": [DefaultPrefix]
	Clock     clock.Clock // measures the age of locks and heartbeats; nil selects the system clock
	// Patience is the timeout of a call, in real time. A process that reaches no leader within this
	// time considers quorum lost. Zero means 4 s.
	Patience time.Duration
	// Advice is appended to the error if no member answers. It may be empty.
	Advice string
}

// Store is one process's handle on the cluster store in etcd.
type Store struct {
	*shared
	under string // the lock that each change needs; "" for none
}

var _ store.Store = (*Store)(nil)

// shared is what all results of [Store.Under] have in common.
type shared struct {
	cfg      Config
	ctx      context.Context
	close    context.CancelFunc
	loops    supervise.Group
	patience atomic.Int64 // cfg.Patience, unless a test changes it

	mu      sync.Mutex
	replica replica
	session *session // nil: no member with a leader is connected
	stalled bool     // a call has timed out since the session was lost
	trouble error    // why the last try to connect has failed
	moved   signal   // the replica or the session has changed
	news    signal   // like moved, but not raised for heartbeats and lock refreshes
	locks   map[string]*lock
	guests  store.Guests // the cached result of Guests
}

// Open returns the store, and connects in the background.
func Open(cfg Config) *Store {
	cfg.Prefix, cfg.Patience = cmp.Or(cfg.Prefix, DefaultPrefix), cmp.Or(cfg.Patience, defaultPatience)
	if cfg.Clock == nil {
		cfg.Clock = clock.System{}
	}
	s := &shared{cfg: cfg, locks: map[string]*lock{}}
	s.patience.Store(int64(cfg.Patience))
	s.ctx, s.close = context.WithCancel(context.Background())
	s.loops.Go(supervise.Store, s.follow)
	s.loops.Go(supervise.Store, s.probe)
	return &Store{shared: s}
}

// Unusable returns a store whose calls all fail with the given reason.
func Unusable(reason error) *Store {
	s := &shared{cfg: Config{Clock: clock.System{}}, close: func() {}, stalled: true, trouble: reason, locks: map[string]*lock{}}
	return &Store{shared: s}
}

// Close ends the connection. Locks are kept.
func (s *Store) Close() {
	s.close()
	s.loops.Wait()
}

// Under implements [store.Locks]. etcd checks the lock in the transaction of each change.
func (s *Store) Under(lock string) store.Store { return &Store{s.shared, lock} }

// signal wakes all who wait for it. The mutex of the store guards it.
type signal struct{ c chan struct{} }

func (s *signal) next() <-chan struct{} {
	if s.c == nil {
		s.c = make(chan struct{})
	}
	return s.c
}

func (s *signal) raise() {
	if s.c != nil {
		close(s.c)
		s.c = nil
	}
}
