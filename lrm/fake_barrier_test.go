package lrm_test

import (
	"cmp"
	"maps"
	"slices"

	"pveha/internal/ha"
)

// fakeRoll is the sync barrier of a world, and what is known there of guests without their configuration. With
// its zero values all nodes have answered.
type fakeRoll struct {
	w *world

	awaits   []string // absent nodes that may have newer files
	unspread bool     // no other node is known to have the status
	unlisted bool     // another LRM has not listed its guests yet
	offline  bool     // the other node is
	asks     int
	runState string // of every guest; "": it runs
	migrates bool
	silent   bool // the other LRM has not answered, and the wait for it is over
	claims   []ha.Claim
	reported []ha.SID
	owners   map[ha.SID]string // of the guests that are no resources
	echo     string            // the digest of the requests
}

func (r *fakeRoll) EnsureCurrent() bool    { return r.w.quorate && r.awaits == nil }
func (r *fakeRoll) RestartBarrier()        { r.asks++ }
func (r *fakeRoll) EnsureReplicated() bool { return !r.unspread }
func (r *fakeRoll) EnsureGuestLists() bool { return !r.unlisted }

func (r *fakeRoll) PrepareAnswer() (ha.Answer, bool) {
	return ha.Answer{Awaits: r.awaits, Echo: r.echo}, r.w.quorate
}

func (r *fakeRoll) Online() (map[string]bool, error) {
	return map[string]bool{here: true, elsewhere: !r.offline}, nil
}

func (r *fakeRoll) Processes() ([]ha.SID, error) {
	running := r.w.guests.running
	return slices.DeleteFunc(slices.Sorted(maps.Keys(running)), func(sid ha.SID) bool { return !running[sid] }), nil
}

func (r *fakeRoll) RunState(ha.SID) string { return cmp.Or(r.runState, ha.RunStateRunning) }

func (r *fakeRoll) GuestOwner(sid ha.SID) (string, error) {
	return cmp.Or(r.w.services[sid].Node, r.owners[sid]), nil
}

func (r *fakeRoll) GuestLock(ha.SID, string) (string, error) {
	if r.migrates {
		return ha.LockMigrate, nil
	}
	return "", nil
}

func (r *fakeRoll) Reclaim(sid ha.SID, from string) error {
	r.w.add("reclaim %s from %s", sid, from)
	cfg := r.w.services[sid]
	cfg.Node = here
	r.w.services[sid] = cfg
	return nil
}

func (r *fakeRoll) Kill(sid ha.SID) error {
	r.w.add("kill %s", sid)
	delete(r.w.guests.running, sid)
	return nil
}

func (r *fakeRoll) CollectReplies() ha.Replies {
	return ha.Replies{Current: map[string]bool{elsewhere: !r.unlisted && !r.offline && !r.silent}, Complete: !r.unlisted}
}

func (r *fakeRoll) ReportUnprotected(guests []ha.SID) int64 {
	r.reported = guests
	return 0
}

func (r *fakeRoll) CollectClaims() ([]ha.Claim, error)    { return r.claims, nil }
func (r *fakeRoll) ListIsVoid(string, *ha.LRMStatus) bool { return false }
func (r *fakeRoll) JoinedRecently() bool                  { return false }

func (r *fakeRoll) ExplainNotCurrent() ha.Wait { return ha.WaitCurrent.UntilAdminActs(r.awaits...) }
func (r *fakeRoll) ExplainNotListed() ha.Wait  { return ha.WaitLists.UntilEvent(elsewhere) }

func (r *fakeRoll) ReportGuests(map[ha.SID]bool) {}

func (r *fakeRoll) IsDown(string) bool { return false }

func (r *fakeRoll) StopWatching() {}

func (r *fakeRoll) HasEmptyReport() bool { return len(r.reported) == 0 }
