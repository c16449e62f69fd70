package lrm_test

import (
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/lrm"
	"pveha/lrm/action"
)

// The environment of the LRM in a history.

var (
	_ lrm.Env      = (*modelRun)(nil)
	_ action.Agent = (*modelRun)(nil)
)

// fails reports whether this call of the cluster file system fails.
func (h *modelRun) fails() error {
	if h.now < h.outageAt && h.one(2) {
		return errBroken
	}
	return nil
}

func (h *modelRun) Now() ha.Epoch       { return h.now }
func (h *modelRun) Sleep(seconds int64) { h.pass(seconds) }

// SleepUntil may end early because of an event, in every second history.
func (h *modelRun) SleepUntil(t ha.Epoch) (woken bool) {
	seconds := int64(t - h.now)
	if h.events && seconds > 0 && h.one(2) {
		seconds, woken = h.rnd.Int64N(seconds), true
	}
	h.pass(seconds)
	return woken
}
func (h *modelRun) Monotonic() ha.Epoch { return h.now }

// GuestAlive reports deaths only in histories with events. Each guest has dice of its own, because the daemon
// looks at them in any order.
func (h *modelRun) GuestAlive(sid ha.SID) (alive, known bool) {
	return h.guests[sid] != nil, h.events && h.looks[sid].IntN(10) != 0
}
func (h *modelRun) Log(e ha.Entry)   { h.note("%s: %s", e.Level, e.Text) }
func (h *modelRun) NodeName() string { return here }
func (h *modelRun) Quorate() bool    { return h.quorate }
func (h *modelRun) Refresh() bool    { return h.fails() == nil }

// ReadManagerStatus returns the status from the last time that the node had
// quorum.
func (h *modelRun) ReadManagerStatus() (*ha.ManagerStatus, error) {
	if err := h.fails(); err != nil {
		return nil, err
	}
	if h.quorate || h.view == nil {
		h.view = h.published
	}
	for sid, g := range h.guests {
		switch {
		case !activeHere(h.view, sid):
			g.owed = false
		case h.client != nil && !g.late:
			g.owed = true
		}
	}
	return h.view, nil
}

// ReadLRMStatus returns the status of a migration target. Its LRM is active and
// waits for its lock in turns.
func (h *modelRun) ReadLRMStatus(string) (*ha.LRMStatus, error) {
	if err := h.fails(); err != nil {
		return nil, err
	}
	states := []ha.LRMState{ha.LRMActive, ha.LRMWaitForAgentLock}
	return &ha.LRMStatus{State: states[h.now/7%2]}, nil
}

func (h *modelRun) WriteLRMStatus(s *ha.LRMStatus) error {
	if err := h.fails(); err != nil {
		return err
	}
	for uid := range s.Results {
		h.told[uid] = true
	}
	h.saw("mode " + string(s.Mode))
	h.written = s
	return nil
}

func (h *modelRun) Services() (map[ha.SID]ha.ServiceConfig, string, error) {
	return h.configs, "", h.fails()
}

// place moves the configuration of a guest.
func (h *modelRun) place(sid ha.SID, node string) {
	h.configs = maps.Clone(h.configs)
	h.configs[sid] = ha.ServiceConfig{Node: node, MaxRestart: ha.DefaultMaxRestart}
}

// take takes or refreshes the agent lock.
func (h *modelRun) take(who string) bool {
	if h.lock.holder != "" && h.lock.holder != who && h.now-h.lock.since <= lockLifetime {
		return false
	}
	h.lock.holder, h.lock.since = who, h.now
	return true
}

func (h *modelRun) TakeAgentLock() bool {
	got := h.quorate && h.fails() == nil && h.take(here)
	h.note("lock: %v", got)
	return got
}

func (h *modelRun) TakeOverAgentLock() bool {
	got := h.quorate && h.fails() == nil
	if got {
		h.lock.holder, h.lock.since = here, h.now
	}
	h.note("claim lock: %v", got)
	return got
}

func (h *modelRun) ReleaseAgentLock() bool {
	if !h.quorate || h.fails() != nil || h.lock.holder != here {
		return false
	}
	h.note("lock released")
	h.lock.holder = ""
	return true
}

type client struct {
	h       *modelRun
	updated ha.Epoch
	broken  bool
}

func (h *modelRun) OpenWatchdog() (ha.Watchdog, error) {
	h.check(h.client == nil, "a second watchdog")
	if h.storm && h.one(20) {
		return nil, errBroken
	}
	h.note("watchdog open")
	h.client = &client{h: h, updated: h.now}
	return h.client, nil
}

func (c *client) Update() error {
	c.h.check(c == c.h.client, "an update of a closed watchdog")
	if c.broken {
		return errBroken
	}
	c.updated = c.h.now
	return nil
}

func (c *client) Close() error {
	h := c.h
	h.check(c == h.client, "a watchdog closed twice")
	h.check(len(h.workers) == 0, "watchdog closed while a worker runs")
	h.saw("closed " + string(h.daemon.State()))
	h.note("watchdog close")
	h.client = nil
	if c.broken {
		return errBroken // and the node is still reset
	}
	h.resetAt = 0
	return nil
}

func (h *modelRun) NodeShutdown() (shutdown, reboots bool, err error) {
	return h.leaving != restart, h.leaving == reboot, h.fails()
}

func (h *modelRun) ShutdownPolicy() (ha.ShutdownPolicy, error) { return h.policy, h.fails() }

func (h *modelRun) MaxWorkers() (int, error) { return h.limit, h.fails() }

func (h *modelRun) StartWorker(o action.Command) error {
	if h.storm && h.one(30) {
		return errBroken
	}
	h.note("worker of %s starts: %s %s", o.SID, o.State, o.UID)
	h.saw("orders " + string(h.daemon.State()))
	h.check(h.workers[o.SID] == nil, "a second worker of %s", o.SID)
	h.check(len(h.workers) < h.limit, "more than %d workers", h.limit)
	h.check(o.State == ha.Stopped || !h.told[o.UID], "order %s is carried out again", o.UID)
	h.check(o.State != ha.Started || h.protected(), "%s is to be started without a watchdog", o.SID)
	h.workers[o.SID] = &worker{order: o, until: h.now + 1 + ha.Epoch(h.rnd.IntN(25))}
	return nil
}

func (h *modelRun) ReapWorkers() []action.Finished {
	ended := h.ended
	h.ended = nil
	return ended
}

// The agent. A command that is executed within the round takes time.

func (h *modelRun) Handles(string) bool { return true }

func (h *modelRun) Look(sid ha.SID) (ha.Guest, error) {
	g := ha.Guest{Runs: h.guests[sid] != nil, Here: h.configs[sid].Node == here}
	if h.locked(sid) {
		g.Lock = "backup"
	}
	return g, nil
}

func (h *modelRun) locked(sid ha.SID) bool {
	g := h.guests[sid]
	return g != nil && h.now < g.lockedTill
}

func (h *modelRun) Halt(sid ha.SID) error {
	if g := h.guests[sid]; g != nil {
		g.lockedTill = 0
	}
	return h.Shutdown(sid, "")
}

// act is an action on a guest: some fail, and some have no effect.
func (h *modelRun) act(sid ha.SID, do func()) error {
	if h.locked(sid) {
		return nil
	}
	if h.storm && h.one(15) {
		return errBroken
	}
	if !h.storm || !h.one(15) {
		do()
	}
	return nil
}

func (h *modelRun) Start(sid ha.SID, ended bool) error {
	h.pass(int64(h.rnd.IntN(4)))
	return quiet{h}.Start(sid, ended)
}

func (h *modelRun) Shutdown(sid ha.SID, timeout string) error {
	h.pass(int64(h.rnd.IntN(4)))
	return quiet{h}.Shutdown(sid, timeout)
}

func (h *modelRun) Migrate(sid ha.SID, target string, online bool, _ ha.MigrateOptions) (moved bool, err error) {
	h.pass(int64(h.rnd.IntN(4)))
	return quiet{h}.Migrate(sid, target, online, "")
}

// quiet is the agent for workers: their time has already passed.
type quiet struct{ *modelRun }

func (q quiet) Start(sid ha.SID, _ bool) error {
	return q.act(sid, func() {
		q.check(q.protected(), "%s is started without a watchdog", sid)
		q.saw("started")
		q.note("%s runs", sid)
		q.guests[sid] = &guest{owed: activeHere(q.view, sid)}
	})
}

func (q quiet) Shutdown(sid ha.SID, _ string) error {
	return q.act(sid, func() {
		q.note("%s is stopped", sid)
		delete(q.guests, sid)
	})
}

func (q quiet) Migrate(sid ha.SID, target string, _ bool, _ ha.MigrateOptions) (moved bool, err error) {
	err = q.act(sid, func() {
		q.saw("moved out")
		q.note("%s is moved out", sid)
		delete(q.guests, sid)
		q.place(sid, target)
		moved = true
	})
	return moved, err
}

func (*client) Negotiate() (ha.Timeouts, bool) { return ha.Timeouts{}, false }
func (*client) Fed() ha.Epoch                  { return 0 }

// CheckTarget accepts every node.
func (h *modelRun) CheckTarget(ha.SID, string, bool) error { return nil }

// CheckTarget accepts every node.
func (q quiet) CheckTarget(ha.SID, string, bool) error { return nil }

// There is one copy of the files, and no other LRM lists a guest.

func (h *modelRun) EnsureCurrent() bool              { return h.quorate }
func (h *modelRun) PrepareAnswer() (ha.Answer, bool) { return ha.Answer{}, true }
func (h *modelRun) RestartBarrier()                  {}
func (h *modelRun) EnsureReplicated() bool           { return true }
func (h *modelRun) EnsureGuestLists() bool           { return true }
func (h *modelRun) Online() (map[string]bool, error) { return map[string]bool{here: true}, nil }

func (h *modelRun) Processes() ([]ha.SID, error)             { return slices.Sorted(maps.Keys(h.guests)), nil }
func (h *modelRun) RunState(ha.SID) string                   { return ha.RunStateEmpty }
func (h *modelRun) GuestLock(ha.SID, string) (string, error) { return ha.LockMigrate, nil }
func (h *modelRun) AlertFencing(string, string)              {}
func (h *modelRun) Reclaim(ha.SID, string) error             { return errBroken }
func (h *modelRun) Kill(ha.SID) error                        { return errBroken }

func (h *modelRun) CollectReplies() ha.Replies            { return ha.Replies{Complete: true} }
func (h *modelRun) ReportUnprotected([]ha.SID) int64      { return 0 }
func (h *modelRun) CollectClaims() ([]ha.Claim, error)    { return nil, nil }
func (h *modelRun) ListIsVoid(string, *ha.LRMStatus) bool { return false }
func (h *modelRun) JoinedLately() bool                    { return false }

// ExplainNotCurrent names no node, as there is no sync barrier.
func (h *modelRun) ExplainNotCurrent() ha.Wait { return ha.WaitCurrent.UntilEvent() }

// ExplainNotListed returns no wait, as Listed is always true.
func (h *modelRun) ExplainNotListed() ha.Wait { return ha.Wait{} }

func (h *modelRun) ReportGuests(map[ha.SID]bool) {}

func (h *modelRun) IsDown(string) bool { return false }

func (*modelRun) Conditions() ha.Conditions { return ha.Conditions{} }
