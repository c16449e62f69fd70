package safety

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func TestProtectionOfService(t *testing.T) {
	result := func(code ha.ExitCode) map[string]ha.Result { return map[string]ha.Result{"o": {ExitCode: code}} }
	active := func(results map[string]ha.Result) ha.LRMStatus {
		return ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeActive, Results: results}
	}
	for name, c := range map[string]struct {
		state ha.ServiceState
		lrm   ha.LRMStatus
		want  bool
	}{
		"the LRM names the order":       {ha.Started, ha.LRMStatus{Guards: []string{"o"}}, true},
		"it names another order":        {ha.Started, ha.LRMStatus{State: ha.LRMActive, Guards: []string{"p"}}, false},
		"it is only active":             {ha.Started, active(nil), false},
		"its status is missing":         {ha.Started, ha.LRMStatus{}, false},
		"a result":                      {ha.Started, active(result(ha.ExitSuccess)), true},
		"a failed start":                {ha.Started, active(result(ha.ExitError)), true},
		"a result without the lock":     {ha.Started, ha.LRMStatus{State: ha.LRMWaitForAgentLock, Results: result(0)}, false},
		"a result from before a disarm": {ha.Started, ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeDisarm, Results: result(0)}, false},
		"found stopped":                 {ha.Stopped, active(result(ha.ExitSuccess)), true},
		"could not be stopped":          {ha.Stopped, active(result(ha.ExitError)), false},
		"a result in state error":       {ha.Error, active(result(ha.ExitSuccess)), false},
	} {
		require.Equal(t, c.want, acknowledged(&c.lrm, &ha.ServiceStatus{State: c.state, UID: "o"}), name)
	}
}

// protectionCase is vm:100 on node b, with the status of that node's LRM.
type protectionCase struct {
	state     ha.ServiceState
	protected bool
	lrm       *ha.LRMStatus
	offline   bool
	disarm    ha.DisarmMode // "": HA is armed
	shutDown  bool          // the cluster is being shut down
	want      bool
}

func (c protectionCase) build() (*ha.ManagerStatus, oneNode) {
	entry := &ha.ServiceStatus{State: c.state, Node: "b", UID: "o", Guarded: c.protected}
	status := &ha.ManagerStatus{Proofs: &ha.Proofs{}, ServiceStatus: map[ha.SID]*ha.ServiceStatus{"vm:100": entry}}
	if c.disarm != "" {
		status.Disarm = &ha.Disarm{Mode: c.disarm}
	}
	if c.shutDown {
		status.Proofs.Cluster = &ha.Cluster{Phase: ha.ClusterOff}
	}
	return status, oneNode{lrm: c.lrm, online: !c.offline}
}

// oneNode is a cluster that has only the node "b".
type oneNode struct {
	lrm    *ha.LRMStatus
	online bool
}

func (n oneNode) LRM(node string) *ha.LRMStatus {
	if node != "b" {
		return nil
	}
	return n.lrm
}

func (n oneNode) Online(node string) bool { return node == "b" && n.online }

// listing returns the status of an active pve-ha-go LRM that has these guests.
func listing(guests ...ha.SID) *ha.LRMStatus {
	lrm := &ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeActive, Timestamp: 1, Guests: map[ha.SID]ha.Presence{}}
	for _, sid := range guests {
		lrm.Guests[sid] = ha.Presence{}
	}
	return lrm
}

func TestUpdateProtection(t *testing.T) {
	const freeze, ignore = ha.DisarmFreeze, ha.DisarmIgnore
	running, empty := listing("vm:100"), listing()
	acknowledging, closed, restarting := listing("vm:100"), listing("vm:100"), listing("vm:100")
	acknowledging.Guards = []string{"o"}
	closed.WatchdogClosed = true
	restarting.Mode = ha.ModeRestart
	perl := &ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeActive}
	disarmed := func(lrm *ha.LRMStatus, uids ...string) *ha.LRMStatus {
		lrm.Mode, lrm.WatchdogClosed, lrm.Guards = ha.ModeDisarm, true, uids
		return lrm
	}
	for name, c := range map[string]protectionCase{
		"acknowledged":                 {state: ha.Started, lrm: acknowledging, want: true},
		"not acknowledged":             {state: ha.Started, lrm: running},
		"flag outlasts the LRM":        {state: ha.Started, protected: true, want: true},
		"error, guest stopped":         {state: ha.Error, protected: true, lrm: empty, want: true},
		"error, guest runs":            {state: ha.Error, protected: true, lrm: running},
		"error, no guest list":         {state: ha.Error, protected: true, lrm: perl},
		"frozen":                       {state: ha.Freeze, protected: true, lrm: running},
		"frozen after its node's loss": {state: ha.Freeze, protected: true, lrm: running, offline: true, want: true},

		"node shutdown":                 {disarm: freeze, state: ha.Freeze, lrm: disarmed(listing(), "o"), want: true},
		"node shutdown, an earlier one": {disarm: freeze, state: ha.Freeze, lrm: disarmed(listing(), "p")},
		"node shutdown, guest runs":     {disarm: freeze, state: ha.Freeze, lrm: disarmed(listing("vm:100"), "o")},
		"node shutdown, ignore":         {disarm: ignore, state: ha.Freeze, lrm: disarmed(listing(), "o")},
		"node shutdown, booted again":   {disarm: freeze, state: ha.Freeze, protected: true, lrm: disarmed(listing())},
		"node shutdown, armed again":    {state: ha.Freeze, protected: true, lrm: disarmed(listing(), "p"), want: true},

		"disarm":                            {disarm: freeze, state: ha.Started, protected: true, lrm: running},
		"disarm sets no flag":               {disarm: freeze, state: ha.Fence, lrm: acknowledging},
		"disarm, node lost before":          {disarm: freeze, state: ha.Started, protected: true, lrm: running, offline: true, want: true},
		"disarm, node lost in a migration":  {disarm: freeze, state: ha.Migrate, protected: true, lrm: running, offline: true},
		"disarm, node lost in a restart":    {disarm: freeze, state: ha.Started, protected: true, lrm: restarting, offline: true},
		"disarm, Perl node lost before":     {disarm: freeze, state: ha.Started, protected: true, lrm: perl, offline: true},
		"disarm, being fenced":              {disarm: freeze, state: ha.Fence, protected: true, want: true},
		"disarm, stopped":                   {disarm: freeze, state: ha.Stopped, protected: true, lrm: empty},
		"disarm, stopped on a lost node":    {disarm: freeze, state: ha.Stopped, protected: true, lrm: perl, offline: true, want: true},
		"cluster shutdown, stopped":         {disarm: freeze, shutDown: true, state: ha.Stopped, protected: true, lrm: empty, want: true},
		"cluster shutdown, started again":   {disarm: freeze, shutDown: true, state: ha.Stopped, protected: true, lrm: closed},
		"ignore, node lost before":          {disarm: ignore, state: ha.Started, protected: true, lrm: running, offline: true},
		"ignore, recovery from a lost node": {disarm: ignore, state: ha.Recovery, protected: true, offline: true, want: true},
		"ignore, recovery from a member":    {disarm: ignore, state: ha.Recovery, protected: true},
	} {
		t.Run(name, func(t *testing.T) {
			status, view := c.build()
			UpdateProtection(status, view)
			require.Equal(t, c.want, status.IsProtected("vm:100"))
		})
	}
}

func TestAdoptProtection(t *testing.T) {
	active := &ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeActive, Timestamp: 1}
	idle := &ha.LRMStatus{State: ha.LRMWaitForAgentLock, Mode: ha.ModeActive, Timestamp: 1}
	disarmed := &ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeDisarm, Timestamp: 1}
	for name, c := range map[string]protectionCase{
		"stopped":                    {state: ha.Stopped, lrm: active, want: true},
		"stopped, idle LRM":          {state: ha.Stopped, lrm: idle},
		"stopped, idle LRM, offline": {state: ha.Stopped, lrm: idle, offline: true, want: true},
		"being fenced":               {state: ha.Fence, lrm: active, offline: true, want: true},
		"being fenced, LRM disarmed": {state: ha.Fence, lrm: disarmed, offline: true},
		"start without a result":     {state: ha.Started, lrm: active},
		"flag of an earlier master":  {state: ha.Freeze, protected: true, lrm: active},
		"LRM has never had a status": {state: ha.Stopped, offline: true},
	} {
		t.Run(name, func(t *testing.T) {
			status, view := c.build()
			status.Proofs = nil
			AdoptProtection(status, view)
			require.True(t, status.TracksProtection())
			require.Equal(t, c.want, status.IsProtected("vm:100"))
		})
	}
}

func TestStaysProtected(t *testing.T) {
	for name, c := range map[string]struct {
		next ha.ServiceStatus
		lrm  *ha.LRMStatus
		want bool
	}{
		"another command":      {ha.ServiceStatus{State: ha.RequestStop, Node: "b"}, listing("vm:100"), true},
		"another node":         {ha.ServiceStatus{State: ha.Started, Node: "c"}, listing(), false},
		"frozen":               {ha.ServiceStatus{State: ha.Freeze, Node: "b"}, listing(), false},
		"error, guest runs":    {ha.ServiceStatus{State: ha.Error, Node: "b"}, listing("vm:100"), false},
		"error, guest stopped": {ha.ServiceStatus{State: ha.Error, Node: "b"}, listing(), true},
	} {
		t.Run(name, func(t *testing.T) {
			status, view := protectionCase{state: ha.Started, protected: true, lrm: c.lrm}.build()
			entry := status.ServiceStatus["vm:100"]
			require.Equal(t, c.want, staysProtected("vm:100", entry, &c.next, view))
			entry.Guarded = false
			require.False(t, staysProtected("vm:100", entry, &c.next, view), "it was not protected")
		})
	}
}

func TestLockSuffices(t *testing.T) {
	for name, c := range map[string]struct {
		entry ha.ServiceStatus
		risk  string
		want  bool
	}{
		"protected":                {ha.ServiceStatus{State: ha.Started, Guarded: true}, "", true},
		"unprotected":              {ha.ServiceStatus{State: ha.Fence}, "", false},
		"split-brain risk":         {ha.ServiceStatus{State: ha.Started, Guarded: true}, "a tie", false},
		"risk after fencing began": {ha.ServiceStatus{State: ha.Fence, Guarded: true}, "a tie", true},
	} {
		t.Run(name, func(t *testing.T) { require.Equal(t, c.want, LockSuffices(&c.entry, c.risk)) })
	}
}
