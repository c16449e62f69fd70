package etcdstore

import (
	"context"
	"crypto/rand"
	"errors"
	"strings"
	"time"

	"pveha/internal/platform"
	"pveha/internal/store"
)

// The delay between attempts to take a domain lock doubles from firstDomainPause up to
// lastDomainPause. Most holders need only a few milliseconds.
const (
	firstDomainPause = 5 * time.Millisecond
	lastDomainPause  = 250 * time.Millisecond
)

// domain is one acquisition of a domain lock. Every write of the holder is conditional on the lock, so the
// lock can safely be revoked without fencing the holder. The attendants revoke it when the holder's node
// is offline, after DomainHold, and after the database was full, when the holder could not release it.
type domain struct{ name, holder string }

// inDomain is the context key under which [Store.Domain] passes the held lock to its body.
type inDomain struct{}

func (d domain) held(t *txn) bool { return string(t.get(domainKeys+d.name).value) == d.holder }

// Domain implements [store.Locks].
func (s *Store) Domain(ctx context.Context, name string, waiting func(string), body func(context.Context) error) error {
	return s.runInDomain(ctx, name, store.DomainWait, waiting, body)
}

// TryDomain implements [store.Locks].
func (s *Store) TryDomain(ctx context.Context, name string, body func(context.Context) error) error {
	return s.runInDomain(ctx, name, 0, nil, body)
}

func (s *Store) runInDomain(ctx context.Context, name string, wait time.Duration, waiting func(string), body func(context.Context) error) error {
	d := domain{name, s.cfg.Node + " " + rand.Text()}
	err := s.enter(ctx, d, wait, waiting)
	if err == nil || errors.Is(err, store.ErrTimeout) { // the lock may have been taken despite the timeout
		defer s.leave(context.WithoutCancel(ctx), d)
	}
	switch {
	case errors.Is(err, store.ErrHeld):
		return fail(err, platform.Text("{cfs-|}lock 'domain-%s' error: got lock request timeout"), name)
	case errors.Is(err, store.ErrNoQuorum):
		return fail(err, platform.Text("{cfs-|}lock 'domain-%s' error: no quorum!"), name)
	case err != nil:
		return platform.Errorf("{cfs-|}lock 'domain-%s' error: %w", name, err)
	}
	ctx, cancel := context.WithTimeout(context.WithValue(ctx, inDomain{}, d), store.DomainHold)
	defer cancel()
	return body(ctx)
}

func (s *Store) enter(ctx context.Context, d domain, wait time.Duration, waiting func(string)) error {
	clock := s.cfg.Clock
	began, reported := clock.Boot(), time.Duration(0)
	for pause := firstDomainPause; ; pause = min(2*pause, lastDomainPause) {
		err := s.asMember(ctx, func(t *txn) error {
			if t.get(domainKeys+d.name).exists() && !d.held(t) {
				return store.ErrHeld
			}
			t.put(domainKeys+d.name, d.holder)
			return nil
		})
		waited := clock.Boot() - began
		if !errors.Is(err, store.ErrHeld) || waited >= wait {
			return err
		}
		if waiting != nil && waited >= reported+time.Second {
			reported += time.Second
			waiting(platform.Sprintf("trying to acquire {cfs |}lock 'domain-%s' ...", d.name))
		}
		if err := clock.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

func (s *Store) leave(ctx context.Context, d domain) {
	_ = s.transact(ctx, func(t *txn) error { // if this fails, an attendant revokes the lock
		if d.held(t) {
			t.remove(domainKeys + d.name)
		}
		return nil
	})
}

// sweepDomains removes the domain locks that were first seen no later than until, or whose holder
// is offline.
func (t *txn) sweepDomains(until time.Duration, online map[string]bool) {
	for name, e := range t.below(domainKeys) {
		if node, _, _ := strings.Cut(string(e.value), " "); !online[node] || e.seen <= until {
			t.remove(domainKeys + name)
		}
	}
}
