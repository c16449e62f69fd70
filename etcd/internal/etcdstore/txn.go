package etcdstore

import (
	"context"
	"errors"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pveha/internal/store"
)

// txn is a transaction that is being built from the replica.
type txn struct {
	*replica
	prefix string
	// unsure means that an earlier try got no answer, and may have succeeded.
	unsure bool

	conditions []clientv3.Cmp
	ops        []clientv3.Op
}

// get returns a key, and makes the transaction depend on it.
func (t *txn) get(key string) entry {
	e := t.keys[key]
	t.conditions = append(t.conditions, clientv3.Compare(clientv3.ModRevision(t.prefix+key), "=", e.revision))
	return e
}

// put and remove also make the transaction conditional on their key, so a delayed request cannot overwrite
// a later change.
func (t *txn) put(key, value string) {
	t.get(key)
	t.ops = append(t.ops, clientv3.OpPut(t.prefix+key, value))
}

func (t *txn) remove(key string) {
	t.get(key)
	t.ops = append(t.ops, clientv3.OpDelete(t.prefix+key))
}

// transact applies the change that plan computes, and waits until the replica has it. If plan returns an
// error, nothing is changed. Either result is accepted only after etcd has confirmed that the keys which
// plan read are unchanged; otherwise plan is called again. plan runs with the mutex held.
func (s *shared) transact(ctx context.Context, plan func(t *txn) error) error {
	var verdict error
	unsure := false
	err := s.call(ctx, func(ctx context.Context, client *clientv3.Client) error {
		for {
			t := &txn{replica: &s.replica, prefix: s.cfg.Prefix, unsure: unsure}
			s.mu.Lock()
			before := t.head()
			verdict = plan(t)
			s.mu.Unlock()
			writes := verdict == nil && len(t.ops) > 0
			readHead := clientv3.OpGet(t.prefix + headKey)
			then := []clientv3.Op{readHead}
			if writes {
				then = append([]clientv3.Op{clientv3.OpPut(t.prefix+headKey, ""), readHead}, t.ops...)
			}
			answer, err := client.Txn(ctx).If(t.conditions...).Then(then...).Else(readHead).Commit()
			unsure = unsure || writes && (err != nil || answer.Succeeded)
			switch {
			case err != nil:
			case writes && answer.Succeeded:
				err = s.catchUp(ctx, before, answer.Responses[1].GetResponseRange().Kvs)
			default:
				err = s.catchUp(ctx, before, answer.Responses[0].GetResponseRange().Kvs)
			}
			if err != nil || answer.Succeeded {
				return err
			}
		}
	})
	switch {
	case err == nil:
		return verdict
	case unsure && isFull(err): // etcd applies the request that exceeds its quota, but still returns an error
		return fail(errors.Join(err, store.ErrBusy), "%v", err)
	case unsure && errors.Is(err, store.ErrNoQuorum):
		return errTimeout
	}
	return err
}

// asMember is like transact, but succeeds only if this node is online.
func (s *shared) asMember(ctx context.Context, plan func(t *txn) error) error {
	return s.transact(ctx, func(t *txn) error {
		if !isOnline(t.get(onlineKey), s.cfg.Node) {
			return errOffline
		}
		return plan(t)
	})
}

// change is like asMember, but also requires that the caller still holds its locks from
// [Store.Under] and [Store.Domain].
func (s *Store) change(ctx context.Context, plan func(t *txn) error) error {
	return s.asMember(ctx, func(t *txn) error {
		if s.under != "" && string(t.get(holderKeys+s.under).value) != s.cfg.Node {
			return fail(store.ErrHeld, "this node does not hold the lock '%s'", s.under)
		}
		if d, inside := ctx.Value(inDomain{}).(domain); inside && !d.held(t) {
			return fail(store.ErrHeld, "the lock 'domain-%s' was lost", d.name)
		}
		return plan(t)
	})
}
