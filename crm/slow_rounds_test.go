package crm

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

const (
	clientTimeout = 60 // of the watchdog multiplexer, in seconds
	resetBy       = clientTimeout + 10
	lockLifetime  = 120
)

// protection tracks the lock and the watchdog of a master.
type protection struct {
	locked, fed ha.Instant
	worst       ha.Seconds // longest time between two updates of the watchdog
	unsafe      []string
}

// watch makes every call take a fraction of a second.
func (f *fake) watch(t testing.TB, perSecond int) *protection {
	t.Helper()
	p := &protection{locked: f.now, fed: f.now}
	calls := 0
	f.takes = func(name string) {
		calls++
		if calls%perSecond == 0 {
			f.now++
		}
		switch name {
		case "ManagerLock":
			p.locked = f.now
		case "watchdog.Update", "OpenWatchdog":
			if f.now+resetBy > p.locked+lockLifetime {
				p.unsafe = append(p.unsafe, fmt.Sprintf("at %d the watchdog is fed for a lock of %d", f.now, p.locked))
			}
			p.fed = f.now
		}
		p.worst = max(p.worst, f.now.Sub(p.fed))
	}
	return p
}

// A master that recovers the services of a dead node moves a thousand
// configuration files, each of which takes some time.
func TestSlowRoundThatGetsOnKeepsItsWatchdog(t *testing.T) {
	f := newFake("node1", "node2")
	c := crmIn(t, f, ha.CRMMaster)
	f.manager.ServiceStatus = map[ha.SID]*ha.ServiceStatus{}
	for i := range 1000 {
		sid := ha.SID(fmt.Sprintf("vm:%d", 1000+i))
		f.guest(sid, "node2", ha.RequestStarted)
		f.manager.ServiceStatus[sid] = &ha.ServiceStatus{State: ha.Fence, Node: "node2", UID: string(sid)}
	}
	f.manager.NodeStatus["node2"] = ha.NodeFence
	f.members["node2"] = false
	f.agentLock = func(string) bool { return true }
	m, err := c.takeOver()
	require.NoError(t, err)
	c.manager = m
	f.quiet = true
	f.passTime(c, ha.LockLifetime)
	p := f.watch(t, 5)
	begin := f.now
	mustIterate(t, c)
	require.Greater(t, f.now.Sub(begin), ha.Seconds(350), "it was slow indeed")
	require.Less(t, p.worst, ha.Seconds(20))
	require.Empty(t, p.unsafe)
	for _, s := range f.manager.ServiceStatus {
		require.Equal(t, "node1", s.Node)
	}
}

// The watchdog is not updated if the lock could not be refreshed, because
// another node may already have the lock.
func TestSlowRoundThatLosesItsLockDoesNotFeedTheWatchdog(t *testing.T) {
	f := newFake("node1", "node2")
	c := crmIn(t, f, ha.CRMMaster)
	for i := range 100 {
		f.guest(ha.SID(fmt.Sprintf("vm:%d", 1000+i)), "node1", ha.RequestStarted)
	}
	f.taken()
	f.takes = func(name string) {
		if name == "ReadLRMStatus" {
			f.now += 15
			f.managerLock = func() bool { return false }
		}
	}
	mustIterate(t, c)
	trace := f.taken()
	require.Equal(t, []string{"manager lock: yes", "update watchdog"}, trace[:2])
	require.NotContains(t, trace[2:], "update watchdog")
	require.Contains(t, trace[2:], "manager lock: no")
	require.NotContains(t, trace, "write manager status", "another master may have written")

	f.takes, f.managerLock = nil, func() bool { return true }
	mustIterate(t, c)
	require.Equal(t, ha.CRMMaster, c.State())
	require.Contains(t, f.taken(), "write manager status")
}

// A call that hangs is not progress, even if other goroutines continue.
func TestRoundThatHangsDoesNotFeedTheWatchdog(t *testing.T) {
	f := newFake("node1", "node2")
	c := crmIn(t, f, ha.CRMMaster)
	p := f.watch(t, 1000)
	slow := f.takes
	f.takes = func(name string) {
		slow(name)
		if name == "WriteManagerStatus" {
			f.now += 300
			slow("nothing")
		}
	}
	f.commands = "enable-node-maintenance node2\n"
	mustIterate(t, c)
	require.GreaterOrEqual(t, p.worst, ha.Seconds(300))
	require.Empty(t, p.unsafe)
}

// passTime moves the clock while the master has no round, but keeps its lock and its watchdog.
func (f *fake) passTime(c *CRM, seconds ha.Seconds) {
	for range seconds / 10 {
		f.now += 10
		c.manager.lock.Confirm()
	}
}
