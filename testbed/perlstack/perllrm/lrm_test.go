package perllrm

import (
	"errors"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// No recording has workers, or an API that dies.

const guest = ha.SID("vm:100")

var errBroken = errors.New("broken")

// node has one service, and workers that end at once with out.
type node struct {
	Env
	ha.Watchdog
	now          ha.Instant
	entry        ha.ServiceStatus
	out          outcome
	ended        []finished
	written      *ha.LRMStatus
	locked, down bool
	said         []string
}

func (n *node) say(text string)                            { n.said = append(n.said, text) }
func (n *node) Log(e ha.Entry)                             { n.say(e.Text) }
func (n *node) NodeName() string                           { return "node1" }
func (n *node) Now() ha.Epoch                              { return ha.Epoch(n.now) }
func (n *node) Monotonic() ha.Instant                      { return n.now }
func (n *node) Sleep(seconds int64)                        { n.now = n.now.Add(ha.Seconds(seconds)) }
func (n *node) SleepUntil(t ha.Instant) bool               { n.now = max(n.now, t); return false }
func (n *node) Quorate() bool                              { return true }
func (n *node) Refresh() bool                              { return true }
func (n *node) NodeShutdown() (down, back bool, err error) { return n.down, false, nil }
func (n *node) ShutdownPolicy() (ha.ShutdownPolicy, error) { return ha.PolicyFailover, nil }
func (n *node) TakeAgentLock() bool                        { return n.locked }
func (n *node) ReleaseAgentLock() bool                     { n.say("release"); return true }
func (n *node) OpenWatchdog() (ha.Watchdog, error)         { return n, nil }
func (n *node) Update() error                              { return nil }
func (n *node) Close() error                               { n.say("close"); return nil }
func (n *node) WriteLRMStatus(s *ha.LRMStatus) error       { n.written = s; return nil }
func (n *node) MaxWorkers() (int, error)                   { return 4, nil }

func (n *node) ReadManagerStatus() (*ha.ManagerStatus, error) {
	return &ha.ManagerStatus{ServiceStatus: map[ha.SID]*ha.ServiceStatus{guest: new(n.entry)}}, nil
}

func (n *node) Services() (configs, string, error) {
	return configs{guest: {Node: "node1", MaxRestart: 1}}, "", nil
}

func (n *node) StartWorker(o order) error {
	n.say("worker " + string(o.State))
	n.ended = append(n.ended, finished{SID: o.SID, Result: n.out})
	return nil
}

func (n *node) ReapWorkers() (ended []finished) {
	ended, n.ended = n.ended, nil
	return ended
}

// rounds runs at most so many rounds, and reports whether the daemon lives on.
func (n *node) rounds(t *testing.T, l *LRM, count int) (alive bool) {
	t.Helper()
	n.said = nil
	for alive = true; alive && count > 0; count-- {
		var err error
		alive, err = l.Iterate()
		require.NoError(t, err)
	}
	return alive
}

func active(t *testing.T) (*node, *LRM) {
	t.Helper()
	n := &node{locked: true, entry: ha.ServiceStatus{State: ha.Started, Node: "node1", UID: "a"}}
	l := New(n, nil, Config{})
	n.rounds(t, l, 1)
	require.Equal(t, ha.LRMActive, l.State())
	return n, l
}

func TestPerlLRM(t *testing.T) {
	t.Run("worker without a result", func(t *testing.T) {
		for want, out := range map[string]outcome{"failed to execute": {Err: errBroken}, "got signal 9": {Signal: 9}} {
			n, l := active(t)
			n.out, n.entry.UID = out, "b"
			n.rounds(t, l, 2)
			require.Equal(t, []string{"worker started", "resource agent vm:100 finished - " + want}, n.said)
			require.Equal(t, ha.ExitNotRun, n.written.Results["b"].ExitCode)
		}
	})

	t.Run("failed start is repeated after a pause", func(t *testing.T) {
		n, l := active(t)
		n.out, n.entry.UID = outcome{Code: ha.ExitError}, "b"
		begin := n.now
		n.rounds(t, l, 1)
		require.Empty(t, n.written.Results)
		require.Equal(t, begin+1+retryPause, n.now)
		n.rounds(t, l, 1)
		require.Equal(t, ha.ExitError, n.written.Results["b"].ExitCode)
	})

	t.Run("after a failed stop the watchdog stays open", func(t *testing.T) {
		for _, out := range []outcome{{}, {Code: ha.ExitError}, {Err: errBroken}, {Signal: 15}} {
			n, l := active(t)
			n.out, n.down = out, true
			l.RequestShutdown()
			require.False(t, n.rounds(t, l, 1))
			require.Equal(t, out == outcome{}, slices.Contains(n.said, "close"), out)
		}
	})

	t.Run("restart carries out no new command", func(t *testing.T) {
		n, l := active(t)
		l.RequestShutdown()
		n.entry = ha.ServiceStatus{State: ha.Migrate, Node: "node1", Target: "node2", UID: "b"}
		require.True(t, n.rounds(t, l, 100))
		require.Empty(t, n.said)
	})

	t.Run("shutdown waits for a lost lock", func(t *testing.T) {
		n, l := active(t)
		n.locked, n.down = false, true
		n.rounds(t, l, 1)
		l.RequestShutdown()
		require.True(t, n.rounds(t, l, 100))
		require.Equal(t, []string{"got shutdown request in state 'lost_agent_lock' - detected 1 running services"}, slices.Compact(n.said))
		n.locked = true
		require.False(t, n.rounds(t, l, 1))
		require.Equal(t, []string{"status change lost_agent_lock => active", "worker request_stop", "close", "release"}, n.said)
	})
}

// deadAPI is an agent whose actions die.
type deadAPI struct{ runs bool }

func (a deadAPI) Handles(serviceType string) bool        { return serviceType == "vm" }
func (a deadAPI) Running(ha.SID) (bool, error)           { return a.runs, nil }
func (a deadAPI) Start(ha.SID, bool) error               { return errBroken }
func (a deadAPI) Shutdown(ha.SID, string) error          { return errBroken }
func (a deadAPI) CheckTarget(ha.SID, string, bool) error { return nil }

func (a deadAPI) Migrate(ha.SID, string, bool, ha.MigrateOptions) (bool, error) {
	return false, errBroken
}

func TestExecute(t *testing.T) {
	died := outcome{Code: ha.ExitNotRun, Err: errBroken}
	for name, test := range map[string]struct {
		order order
		runs  bool
		owner string // "": it is not configured
		want  outcome
	}{
		"a start dies":          {order{SID: guest, State: ha.Started}, false, "node1", died},
		"a stop dies":           {order{SID: guest, State: ha.RequestStop}, true, "node1", died},
		"a move dies":           {order{SID: guest, State: ha.Migrate, Target: "node2"}, true, "node1", died},
		"a move to this node":   {order{SID: guest, State: ha.Relocate, Target: "node1"}, true, "node1", outcome{}},
		"a move that is over":   {order{SID: guest, State: ha.Migrate, Target: "node2"}, false, "node2", outcome{Code: ha.ExitWrongNode}},
		"an error elsewhere":    {order{SID: guest, State: ha.Error}, false, "node2", outcome{}},
		"an unknown state":      {order{SID: guest, State: "dance"}, false, "node1", outcome{Code: ha.ExitUnknownCommand}},
		"an unknown type":       {order{SID: "fa:100", State: ha.Started}, false, "node1", outcome{Code: ha.ExitUnknownServiceType}},
		"no configured service": {order{SID: guest, State: ha.RequestStop}, true, "", outcome{Code: ha.ExitUnknownService}},
	} {
		require.Equal(t, test.want, Execute(&node{}, deadAPI{test.runs}, test.order, ha.ServiceConfig{Node: test.owner}, test.owner != ""), name)
	}
}
