package etcdstore

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"pveha/internal/supervise"
)

// A client with several endpoints may keep using one that is frozen or isolated. Each client here
// therefore has a single endpoint. On any sign of failure, all members are tried again and all keys are
// reloaded. This also handles a watch whose revision was compacted.

const (
	headStart    = 200 * time.Millisecond // how long only the preferred member is tried
	connectLimit = 3 * time.Second
	connectPause = 250 * time.Millisecond
	// awayLimit is how long a session with another member lasts before the preferred member is tried
	// again.
	awayLimit = 30 * time.Second
	// silenceLimit is the time without an event after which the connection is checked. Heartbeats normally
	// cause an event every second.
	silenceLimit = 2 * time.Second
)

// FlowWindow is the size of gRPC's flow control windows, in bytes. Without a fixed size, gRPC estimates the
// bandwidth by answering nearly every message with a ping, which wakes both processes again.
const FlowWindow = 4 << 20

// session is a connection to one member, together with the keys that were read on connecting.
type session struct {
	client    *clientv3.Client
	preferred bool
	first     *clientv3.GetResponse
	ctx       context.Context
	end       context.CancelFunc
}

// follow keeps the replica current until the store is closed.
func (s *shared) follow() {
	for {
		session := s.connect()
		if session == nil {
			return
		}
		s.mirror(session)
		s.drop(session)
		_ = session.client.Close() // nothing is left to send
		pause(s.ctx, headStart/4)  // avoids a busy loop if the watch is refused at once
	}
}

// connect returns a session with the first member that proves to have a leader, or nil once the store
// is closed.
func (s *shared) connect() *session {
	for s.ctx.Err() == nil {
		ctx, cancel := context.WithTimeout(s.ctx, connectLimit)
		won := make(chan *session, 1)
		var tries supervise.Group
		for i, endpoint := range s.cfg.Endpoints() {
			tries.Go(supervise.Store, func() {
				if i > 0 {
					pause(ctx, headStart)
				}
				if session := s.try(ctx, endpoint, i == 0); session != nil {
					select {
					case won <- session:
						cancel()
					default:
						_ = session.client.Close() // the client has no pending writes
					}
				}
			})
		}
		<-ctx.Done()
		cancel()
		tries.Wait()
		if len(won) > 0 {
			return <-won
		}
	}
	return nil
}

func (s *shared) dial(endpoint string) (*clientv3.Client, error) {
	return clientv3.New(clientv3.Config{
		Endpoints: []string{endpoint}, TLS: s.cfg.TLS, Logger: zap.NewNop(), MaxUnaryRetries: 1,
		DialOptions: []grpc.DialOption{grpc.WithStaticStreamWindowSize(FlowWindow), grpc.WithStaticConnWindowSize(FlowWindow)},
	})
}

// try reads all keys from one member, retrying until it succeeds or ctx ends. If the member has no
// leader and this process has no replica yet, the member's possibly stale keys are loaded in the
// meantime.
func (s *shared) try(ctx context.Context, endpoint string, preferred bool) *session {
	if ctx.Err() != nil {
		return nil
	}
	client, err := s.dial(endpoint)
	if err != nil {
		s.troubled(endpoint, err)
		return nil
	}
	for ; ctx.Err() == nil; pause(ctx, connectPause) {
		all, err := client.Get(clientv3.WithRequireLeader(ctx), s.cfg.Prefix, clientv3.WithPrefix())
		if err == nil {
			return &session{client: client, preferred: preferred, first: all}
		}
		s.troubled(endpoint, err)
		if !s.loaded() {
			s.loadOld(ctx, client)
		}
	}
	_ = client.Close() // the client has no pending writes
	return nil
}

func (s *shared) loadOld(ctx context.Context, client *clientv3.Client) {
	all, err := client.Get(ctx, s.cfg.Prefix, clientv3.WithPrefix(), clientv3.WithSerializable())
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil && s.replica.keys == nil {
		s.load(all.Kvs)
	}
}

func (s *shared) loaded() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.replica.keys != nil
}

func (s *shared) troubled(endpoint string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.trouble == nil || !errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, context.Canceled) {
		s.trouble = fmt.Errorf("%s: %w", endpoint, err)
	}
}

// load replaces the replica. The caller holds the mutex.
func (s *shared) load(all []*mvccpb.KeyValue) {
	keys := make(map[string]entry, len(all))
	for _, kv := range all {
		keys[s.keyOf(kv)] = s.entryOf(kv)
	}
	s.replica.load(keys)
	s.guests.ByID = nil
	s.moved.raise()
	s.news.raise()
}

func (s *shared) keyOf(kv *mvccpb.KeyValue) string {
	return strings.TrimPrefix(string(kv.Key), s.cfg.Prefix)
}

func (s *shared) entryOf(kv *mvccpb.KeyValue) entry {
	return entry{value: kv.Value, revision: kv.ModRevision, version: kv.Version, seen: s.cfg.Clock.Boot()}
}

// mirror makes a session the current one, and applies its events until it ends.
func (s *shared) mirror(session *session) {
	session.ctx, session.end = context.WithCancel(clientv3.WithRequireLeader(s.ctx))
	if !session.preferred {
		defer supervise.AfterFunc(supervise.Store, awayLimit, session.end).Stop()
	}
	next := session.first.Header.Revision + 1
	s.mu.Lock()
	s.session, s.stalled, s.trouble = session, false, nil
	s.load(session.first.Kvs)
	session.first = nil
	s.mu.Unlock()
	for answer := range session.client.Watch(session.ctx, s.cfg.Prefix, clientv3.WithPrefix(), clientv3.WithRev(next)) {
		if answer.Err() != nil {
			return
		}
		s.apply(answer.Events)
	}
}

// apply applies watch events to the replica. The events must cover whole revisions.
func (s *shared) apply(events []*clientv3.Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range events {
		key := s.keyOf(e.Kv)
		if e.Type == clientv3.EventTypeDelete {
			delete(s.replica.keys, key)
		} else {
			s.replica.keys[key] = s.entryOf(e.Kv)
		}
		if !routine(key) {
			s.news.raise()
		}
	}
	s.moved.raise()
}

// drop ends a session.
func (s *shared) drop(session *session) {
	session.end()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.session == session {
		s.session = nil
	}
}

// probe notices a watch that has gone silent while nobody calls the store.
func (s *shared) probe() {
	for last := int64(-1); s.ctx.Err() == nil; pause(s.ctx, silenceLimit) {
		s.mu.Lock()
		head := s.replica.head()
		s.mu.Unlock()
		if head == last {
			_ = s.sync(s.ctx) // on failure, sync itself drops the session or signals the loss of quorum
		}
		last = head
	}
}

// pause waits in real time, or until ctx ends.
func pause(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}
