package downtime_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/downtime"
	"pveha/internal/ha"
	"pveha/internal/version"
)

// world has three nodes, and runs vm:1 and vm:2 on n3. Its LRMs and its master each have a watcher.
type world struct {
	now      ha.Instant
	caller   string
	online   map[string]bool
	silent   map[string]bool // by node for an LRM, or "master"
	services map[ha.SID]ha.ServiceConfig
	status   ha.ManagerStatus
	lrms     map[string]*ha.LRMStatus
	watchers map[string]*downtime.Watcher
	sent     []string
}

const master = "master"

func newWorld() *world {
	w := &world{
		online: map[string]bool{}, silent: map[string]bool{}, services: map[ha.SID]ha.ServiceConfig{},
		lrms: map[string]*ha.LRMStatus{}, watchers: map[string]*downtime.Watcher{master: {}},
		status: ha.ManagerStatus{ServiceStatus: map[ha.SID]*ha.ServiceStatus{}},
	}
	for _, node := range []string{"n1", "n2", "n3"} {
		w.online[node] = true
		w.lrms[node] = &ha.LRMStatus{Version: version.Number, Guests: map[ha.SID]ha.Presence{}}
		w.watchers[node] = &downtime.Watcher{}
	}
	for _, sid := range []ha.SID{"vm:1", "vm:2"} {
		w.services[sid] = ha.ServiceConfig{State: ha.RequestStarted, Node: "n3"}
		w.status.ServiceStatus[sid] = &ha.ServiceStatus{State: ha.Started, Node: "n3", Running: true}
		w.lrms["n3"].Guests[sid] = ha.Presence{}
	}
	w.run(60)
	return w
}

func (w *world) NodeName() string                                       { return w.caller }
func (w *world) Monotonic() ha.Instant                                  { return w.now }
func (w *world) Services() (map[ha.SID]ha.ServiceConfig, string, error) { return w.services, "", nil }
func (w *world) ReadManagerStatus() (*ha.ManagerStatus, error)          { return &w.status, nil }
func (w *world) ReadLRMStatus(node string) (*ha.LRMStatus, error)       { return w.lrms[node], nil }

func (w *world) run(seconds ha.Seconds) {
	for range seconds / 10 {
		w.now += 10
		for _, w.caller = range []string{"n1", "n2", "n3", master} {
			if !w.silent[w.caller] {
				w.round(w.watchers[w.caller], w.lrms[w.caller])
			}
		}
	}
}

func (w *world) round(watcher *downtime.Watcher, own *ha.LRMStatus) {
	if own == nil {
		w.status.Timestamp = ha.Epoch(w.now)
	} else {
		own.Timestamp = ha.Epoch(w.now)
	}
	isOlder := own != nil && own.Version != version.Number
	if isOlder || !watcher.Due(w.now) {
		return
	}
	if n, due := watcher.Check(w, w.online, own); due {
		w.sent = append(w.sent, w.caller+": "+n.Subject+"\n"+n.Text)
	}
}

func (w *world) stop(sid ha.SID, state ha.ServiceState) {
	delete(w.lrms["n3"].Guests, sid)
	w.status.ServiceStatus[sid] = &ha.ServiceStatus{State: state, Node: "n3"}
}

func TestOneDaemonNotifiesOnce(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*world)
		want   string // "" for no notification
	}{
		"all run":              {func(*world) {}, ""},
		"all run under Perl":   {func(w *world) { w.lrms["n3"] = &ha.LRMStatus{} }, ""},
		"all run, disarmed":    {func(w *world) { w.status.Disarm = &ha.Disarm{} }, ""},
		"all run, no master":   {func(w *world) { w.silent[master] = true }, ""},
		"no reason is known":   {func(w *world) { w.stop("vm:1", ha.Started) }, "n1: HA: down for 5 minutes: vm:1\nvm:1 on n3: down. See"},
		"error":                {func(w *world) { w.stop("vm:1", ha.Error) }, "down, waiting until its error is cleared. Fix"},
		"the LRM is stopped":   {func(w *world) { w.silent["n3"] = true }, "vm:1, vm:2 on n3: state unknown, waiting for the LRM"},
		"the start never ends": {func(w *world) { w.lrms["n3"].Guests["vm:1"] = ha.Presence{Role: ha.RoleStarting} }, "vm:1 on n3: down"},
		"it is not wanted": {func(w *world) {
			w.stop("vm:1", ha.Stopped)
			w.services["vm:1"] = ha.ServiceConfig{State: ha.RequestStopped}
		}, ""},
		"the node is lost, and there is no master": {func(w *world) {
			w.online["n3"] = false
			w.silent = map[string]bool{"n3": true, master: true}
		}, "state unknown, waiting for a working master"},
		"the first LRM is of an older release": {func(w *world) {
			w.stop("vm:1", ha.Recovery)
			w.lrms["n1"].Version = "0.20.0"
		}, "n2: HA: down"},
		"all LRMs are stopped": {func(w *world) { w.silent = map[string]bool{"n1": true, "n2": true, "n3": true} }, "master: HA: state unknown"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld()
			c.change(w)
			w.run(ha.LongWait)
			require.Empty(t, w.sent)
			w.run(3600)
			if c.want == "" {
				require.Empty(t, w.sent)
				return
			}
			require.Len(t, w.sent, 1)
			require.Contains(t, w.sent[0], c.want)
		})
	}
}

func TestOutagesShareANoticeAndEndWithAStart(t *testing.T) {
	w := newWorld()
	w.stop("vm:1", ha.Error)
	w.run(40)
	w.stop("vm:2", ha.Recovery)
	w.run(ha.LongWait)
	require.Len(t, w.sent, 1)
	require.Contains(t, w.sent[0], "minutes: vm:1, vm:2\n")

	w.lrms["n2"].Guests["vm:2"] = ha.Presence{}
	w.run(60)
	delete(w.lrms["n2"].Guests, "vm:2")
	w.run(3600)
	require.Len(t, w.sent, 2)
	require.Contains(t, w.sent[1], "minutes: vm:2\n")
}
