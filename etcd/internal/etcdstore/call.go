package etcdstore

import (
	"context"
	"errors"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"pveha/internal/store"
	"pveha/internal/supervise"
)

// firstTry is the timeout of the first attempt of a call. A member forwards writes to its leader,
// and would wait seven seconds if the leader is gone. The timeout is short enough for a retried
// heartbeat to arrive within maxSilence.
const firstTry = maxSilence - BeatPeriod - headStart - 300*time.Millisecond

// errWentBack means that etcd has an older revision than the replica: it was restored from a snapshot.
var errWentBack = errors.New("the revisions went back")

// call repeats a request until it succeeds or the timeout expires, with a new session each time. If no
// member had a leader by then, further calls fail at once until one has.
func (s *shared) call(caller context.Context, request func(ctx context.Context, client *clientv3.Client) error) error {
	patience := time.Duration(s.patience.Load())
	ctx, cancel := context.WithTimeout(caller, patience)
	defer cancel()
	for limit := firstTry; ; limit = patience {
		var session *session
		var stalled bool
		if s.await(ctx, func() bool {
			session, stalled = s.session, s.stalled
			return session != nil || stalled
		}) != nil {
			return s.giveUp(caller)
		}
		if session == nil {
			return s.unreachable(store.ErrNoQuorum, "no quorum")
		}
		err := session.try(ctx, limit, request)
		if refused := refusal(err); err == nil || refused != nil {
			return refused
		}
		if caller.Err() == nil {
			s.drop(session)
		}
		if ctx.Err() != nil {
			return s.giveUp(caller)
		}
	}
}

func (session *session) try(ctx context.Context, limit time.Duration, request func(context.Context, *clientv3.Client) error) error {
	ctx, cancel := context.WithTimeout(clientv3.WithRequireLeader(ctx), limit)
	defer cancel()
	defer supervise.OnDone(session.ctx, supervise.Store, cancel)()
	return request(ctx, session.client)
}

func (s *shared) giveUp(caller context.Context) error {
	if err := caller.Err(); err != nil {
		return errors.Join(errTimeout, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.session == nil && !s.stalled {
		s.stalled = true
		s.moved.raise()
		s.news.raise()
	}
	return errTimeout
}

// unreachable returns an error with the last reason why no member could be used.
func (s *shared) unreachable(kind error, text string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.trouble == nil:
		return fail(kind, "%s", text)
	case s.cfg.Endpoints == nil:
		return fail(kind, "%v", s.trouble)
	}
	return fail(kind, "%s (%v)", text, s.trouble)
}

// await waits until done returns true or ctx ends. done is called with the mutex held.
func (s *shared) await(ctx context.Context, done func() bool) error {
	for {
		s.mu.Lock()
		ok, moved := done(), s.moved.next()
		s.mu.Unlock()
		if ok {
			return nil
		}
		select {
		case <-moved:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// reach waits until the replica has every change up to the given revision of the head key.
func (s *shared) reach(ctx context.Context, head int64) error {
	return s.await(ctx, func() bool { return s.replica.head() >= head })
}

// catchUp waits until the replica has reached a head revision that was read from etcd. before is the
// revision of the replica when that read was sent.
func (s *shared) catchUp(ctx context.Context, before int64, read []*mvccpb.KeyValue) error {
	var head int64
	if len(read) > 0 {
		head = read[0].ModRevision
	}
	if head < before {
		return errWentBack
	}
	return s.reach(ctx, head)
}

// sync waits until the replica has every change that was committed before the call. It needs a
// leader with a majority.
func (s *shared) sync(ctx context.Context) error {
	return s.call(ctx, func(ctx context.Context, client *clientv3.Client) error {
		s.mu.Lock()
		before := s.replica.head()
		s.mu.Unlock()
		answer, err := client.Get(ctx, s.cfg.Prefix+headKey)
		if err != nil {
			return err
		}
		return s.catchUp(ctx, before, answer.Kvs)
	})
}

// read synchronizes the replica and calls look with the mutex held. If synchronization fails, look
// gets the possibly stale replica, and current is false.
func (s *shared) read(ctx context.Context, look func(r *replica, current bool) error) error {
	err := s.sync(ctx)
	switch {
	case err != nil && ctx.Err() != nil:
		return err
	case !s.loaded():
		err = s.unreachable(store.ErrNotMounted, "no member of etcd answers")
		if s.cfg.Advice != "" {
			return fail(store.ErrNotMounted, "%v. %s", err, s.cfg.Advice)
		}
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return look(&s.replica, err == nil)
}
