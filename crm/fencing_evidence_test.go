package crm

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/internal/ha"
)

// rack is a cluster in which node3, with vm:1, can be fenced before its lock expires.
// That lock never does.
type rack struct {
	*fake
	t   *testing.T
	crm *CRM

	changes int64    // of the membership
	stamp   ha.Epoch // of the lock of node3
	broken  int      // how often that lock was broken
	on      bool     // node3 has power
	hangs   bool     // agents do not end, unless they are marked
	agents  []*agentRun
}

// agentRun is a fence agent that has done its work, and ends unless the agents hang.
type agentRun struct {
	rack   *rack
	answer fence.Answer
	killed bool
	ends   bool // even if the others hang
}

func (a *agentRun) Answer() (fence.Answer, bool) { return a.answer, a.ends || !a.rack.hangs }
func (a *agentRun) Cancel()                      { a.killed = true }

func (r *rack) StartAgent(call fence.Call) fence.AgentRun {
	if call.Action != fence.Status {
		r.on = call.Action == fence.On
	}
	run := &agentRun{rack: r, answer: fence.Answer{Off: !r.on}}
	r.agents = append(r.agents, run)
	return run
}

func (r *rack) MembersVersion() (fence.MembersVersion, error) {
	return fence.MembersVersion{Changes: r.changes}, nil
}

func (r *rack) AgentLockStamp(string) (ha.Epoch, error) { return r.stamp, nil }

func (r *rack) BreakAgentLock(string, ha.Epoch) bool {
	r.broken++
	return true
}

// newRack returns a rack whose master has seen all nodes.
func newRack(t *testing.T, config fence.Config) *rack {
	t.Helper()
	f, _ := keeping(t, map[ha.SID]*ha.ServiceStatus{"vm:1": protectedOn("node3")})
	f.fencing, f.agentLock = config, func(string) bool { return false }
	r := &rack{fake: f, t: t, on: true}
	r.crm = New(r, f.config())
	r.until(func() bool { return r.crm.State() == ha.CRMMaster })
	return r
}

// withDevice returns a configuration in which a BMC is the only early confirmation.
func withDevice(t *testing.T) fence.Config {
	t.Helper()
	devices, err := hacfg.ParseFenceStrictly("", []byte("device bmc bmc x=1\nconnect bmc node=node3 x=1\n"))
	require.NoError(t, err)
	config := fence.Config{FenceOptions: hacfg.DefaultFenceOptions(), Mode: hacfg.FencingHardware, Devices: devices}
	config.PowerOn = false
	config.Wiring.Prove("node3", config.Levels("node3")[0], 1, 0)
	return config
}

// until runs rounds until a condition holds.
func (r *rack) until(done func() bool) {
	r.t.Helper()
	for rounds := 0; !done(); rounds++ {
		require.Less(r.t, rounds, 200, "%q", r.logged())
		mustIterate(r.t, r.crm)
	}
}

// setOnline lets node3 join or leave. Its LRM has just refreshed its lock and written its status.
func (r *rack) setOnline(online bool) {
	r.members["node3"], r.silent = online, map[string]bool{"node3": !online}
	r.stamp, r.lrms["node3"].Timestamp = r.Now(), r.Now()
	r.changes++
}

// recovered returns the condition that a guest has left node3.
func (r *rack) recovered(sid ha.SID) func() bool {
	return func() bool { return r.services[sid].Node != "node3" }
}

// failing makes a call fail as long as a condition holds.
func (r *rack) failing(call string, when func() bool) {
	r.fault = func(_ int, name string) (before, after error) {
		if name == call && when() {
			return errDown, nil
		}
		return nil, nil
	}
}

// A node that returns just before the master writes "fence" may read the status from before, and
// refresh its lock unseen.
func TestReturnDuringTheAnnouncementRestartsTheSelfFencingTimeout(t *testing.T) {
	r := newRack(t, fence.Config{FenceOptions: hacfg.DefaultFenceOptions()})
	published := ha.Timeouts{Grace: 0, Client: 15, Device: 5}
	r.lrms["node3"].Promise, r.lrms["node3"].Watchdog = ha.LegacyTimeoutKey(published), published
	r.setOnline(false)
	var returned ha.Instant
	r.onWrite = func(s *ha.ManagerStatus) {
		if s.NodeStatus["node3"] == ha.NodeFence && returned == 0 {
			returned = r.now
			r.changes += 2 // it joins and leaves
		}
	}
	r.onSteal = func(ha.SID, string) {
		require.NotZero(t, returned)
		require.Greater(t, r.now, returned.Add(published.SelfFenceTimeout()), "the node may still run")
	}
	r.until(r.recovered("vm:1"))
}

// A round that cannot write leaves the node in state fence for the cluster, and so does not end
// the work of its devices.
func TestPowerOffIsNotReused(t *testing.T) {
	r := newRack(t, withDevice(t))
	r.onSteal = func(sid ha.SID, _ string) { require.False(t, r.on, "%s may still run", sid) }
	r.failing("WriteManagerStatus", func() bool { return r.broken > 0 })
	r.setOnline(false)
	r.until(r.recovered("vm:1"))

	r.fault = nil
	r.on = true // by the administrator, and without a network
	r.guest("vm:2", "node3", ha.RequestStarted)
	r.until(r.recovered("vm:2"))
}

// The look at the members is enough for that: the rest of a round may fail.
func TestAgentsEndWhenTheirNodeIsSeenAgain(t *testing.T) {
	r := newRack(t, withDevice(t))
	r.onSteal = func(sid ha.SID, _ string) { require.False(t, r.on, "%s may still run", sid) }
	r.hangs = true
	r.setOnline(false)
	r.until(func() bool { return r.manager.NodeStatus["node3"] == ha.NodeFence })
	asking := r.agents[len(r.agents)-1]
	asking.answer.Off = true // the node is in a power cycle
	require.False(t, asking.killed)

	r.failing("Services", func() bool { return true })
	r.setOnline(true)
	mustIterate(t, r.crm)
	require.True(t, asking.killed)

	r.setOnline(false)
	r.fault, r.hangs = nil, false
	r.until(r.recovered("vm:1"))
}
