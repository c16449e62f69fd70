package action_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/safety"
	"pveha/internal/safety/safetytest"
	"pveha/lrm/action"
)

// repairer is an agent whose one VM has a run state.
type repairer struct {
	*agent

	state     string
	task      string
	resumeErr error
}

func (m *repairer) RunState(ha.SID) (string, error) { return m.state, nil }

func (m *repairer) Life(ha.SID) (life, task string, err error) { return "", m.task, nil }

func (m *repairer) Resume(ha.SID) error {
	return m.act("resume vm:100", m.resumeErr, func() { m.state = ha.RunStateRunning })
}

func (m *repairer) Kill(sid ha.SID) error {
	return m.act("kill vm:100", nil, func() { delete(m.running, sid) })
}

func (m *repairer) Unlock(sid ha.SID) error {
	delete(m.locks, sid)
	return m.act("unlock vm:100", nil, func() {})
}

func TestRepair(t *testing.T) {
	t.Run("command repairs what a migration has left", func(t *testing.T) {
		const sid, done, again = ha.SID("vm:100"), ha.ExitSuccess, ha.ExitTryAgain
		came, void := ha.Migration{From: elsewhere, ResumeOn: here}, ha.Migration{From: elsewhere, Void: true}
		for name, c := range map[string]struct {
			vm     repairer
			lock   string
			record ha.Migration
			code   ha.ExitCode
			want   []string
		}{
			"an empty QEMU":                {repairer{state: ha.RunStateEmpty}, "", void, again, []string{"kill"}},
			"a copy that may be old":       {repairer{state: ha.RunStatePaused}, "", void, again, []string{"kill"}},
			"a guest that has arrived":     {repairer{state: ha.RunStatePaused}, ha.LockMigrate, came, done, []string{"resume", "unlock"}},
			"one that does not resume":     {repairer{state: ha.RunStatePaused, resumeErr: errBroken}, ha.LockMigrate, came, again, []string{"resume", "kill", "unlock"}},
			"one that was paused":          {repairer{state: ha.RunStatePaused}, ha.LockMigrate, ha.Migration{From: elsewhere, Paused: true}, done, []string{"unlock"}},
			"one whose resume was lost":    {repairer{state: ha.RunStatePaused}, "", came, done, []string{"resume"}},
			"no evidence for a resume":     {repairer{state: ha.RunStatePaused}, "", ha.Migration{From: elsewhere}, done, nil},
			"a paused VM that may be old":  {repairer{state: ha.RunStatePaused}, "", ha.Migration{From: elsewhere, Paused: true, Void: true}, again, []string{"kill"}},
			"one that runs":                {repairer{state: ha.RunStateRunning}, ha.LockMigrate, came, done, []string{"unlock"}},
			"no QEMU":                      {repairer{}, ha.LockMigrate, came, done, []string{"unlock", "start"}},
			"a source that has sent it":    {repairer{state: ha.RunStateHanded}, ha.LockMigrate, ha.Migration{From: here}, again, []string{"unlock"}},
			"a task that is at work":       {repairer{state: ha.RunStateHanded, task: "qmigrate"}, ha.LockMigrate, ha.Migration{From: here}, again, nil},
			"the lock of an administrator": {repairer{state: ha.RunStatePaused}, ha.LockMigrate, ha.Migration{}, done, nil},
		} {
			w := newWorld()
			w.services[sid] = ha.ServiceConfig{Node: here}
			c.vm.agent = &w.guests
			w.guests.running[sid], w.guests.locks[sid] = c.vm.state != "", c.lock
			out := action.Execute(w, &c.vm, action.Command{SID: sid, UID: "uid", State: ha.Started, Migration: c.record, Permit: safetytest.Start(sid)}, w.services[sid], true)
			var want []string
			for _, act := range c.want {
				want = append(want, "agent "+act+" vm:100")
			}
			require.ElementsMatch(t, want, w.acts(), name)
			require.Equal(t, c.code, out.Code, name)
		}
	})

	t.Run("source of a migration is judged by the evidence", func(t *testing.T) {
		const sid = ha.SID("vm:100")
		paused := ha.Presence{Role: ha.RoleIncoming, State: ha.RunStatePaused}
		intact := &safety.Evidence{Listings: []safety.Listing{{Presence: paused, Node: elsewhere, Online: true, Current: true, Void: true}}}
		for name, c := range map[string]struct {
			command   ha.ServiceState
			evidence  *safety.Evidence
			resumeErr error
			code      ha.ExitCode
			want      []string
		}{
			"no answer yet":           {ha.Migrate, nil, nil, ha.ExitTryAgain, nil},
			"the move fails":          {ha.Migrate, intact, nil, ha.ExitError, []string{"agent resume vm:100"}},
			"a start succeeds":        {ha.Started, intact, nil, ha.ExitSuccess, []string{"agent resume vm:100"}},
			"the resume is refused":   {ha.Started, intact, errBroken, ha.ExitTryAgain, []string{"agent resume vm:100", "agent kill vm:100"}},
			"the API does not answer": {ha.Started, intact, ha.ErrNoResult, ha.ExitNotRun, []string{"agent resume vm:100"}},
			"the target may have run": {ha.Started, &safety.Evidence{Complete: true}, nil, ha.ExitTryAgain, []string{"agent kill vm:100"}},
			"it is to be stopped":     {ha.RequestStop, nil, nil, ha.ExitTryAgain, []string{"agent kill vm:100"}},
		} {
			w := newWorld()
			w.services[sid] = ha.ServiceConfig{Node: here}
			w.guests.running[sid] = true
			vm := &repairer{agent: &w.guests, state: ha.RunStateHanded, resumeErr: c.resumeErr}
			order := action.Command{SID: sid, UID: "uid", State: c.command, Migration: ha.Migration{From: here}, Evidence: c.evidence}
			order.Permit = safetytest.Start(order.SID)
			out := action.Execute(w, vm, order, w.services[sid], true)
			require.ElementsMatch(t, c.want, w.acts(), name)
			require.Equal(t, c.code, out.Code, name)
		}
	})
}
