package isolation_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/internal/lrmtest"
	"pveha/lrm/isolation"
)

// node has the shortest timeout, and last updated its watchdog at the time 1000. The fault-injection simulation tests the rest.
type node struct {
	isolation.Env
	isolation.Watchdog
	time, limit ha.Instant
	hang        time.Duration
	closed      bool
	fed         func()
}

func (n *node) Now() ha.Epoch                                        { return ha.Epoch(n.time) }
func (n *node) Monotonic() ha.Instant                                { return n.time }
func (n *node) Quorate() bool                                        { return false }
func (n *node) LastServices() map[ha.SID]ha.ServiceConfig            { return nil }
func (n *node) Limit(t ha.Instant)                                   { n.limit = t }
func (n *node) LoadIsolation() *ha.Isolation                         { return nil }
func (n *node) SaveIsolation(*ha.Isolation)                          {}
func (n *node) HasPerlDaemons() (bool, error)                        { return false, nil }
func (n *node) Rejoin()                                              {}
func (n *node) Fed() (at ha.Instant, timeout ha.Seconds, armed bool) { return 1000, 15, !n.closed }
func (n *node) Timeouts() ha.Timeouts                                { return ha.FastTimeouts }
func (n *node) OnFeed(fed func())                                    { n.fed = fed }
func (n *node) SetAlarm(ha.Instant)                                  {}
func (n *node) Managed() []ha.SID                                    { return nil }
func (n *node) Incoming() []ha.SID                                   { return nil }
func (n *node) ForgetUnmanaged()                                     {}

func (n *node) IsolationPolicy() (policy ha.IsolationPolicy, hang time.Duration, err error) {
	return ha.IsolationPolicy{Stop: true, StopTime: ha.DefaultStopTime}, n.hang, nil
}

func (n *node) Quiesce(_ []ha.SID, _ ha.Instant, giveUp func() bool) ([]ha.SID, error) {
	n.time++
	giveUp()
	return nil, nil
}

func (n *node) CloseAfterQuiesce([]ha.SID) error {
	n.closed = true
	n.fed()
	return nil
}

func TestStoreCanBeCalledAgainAfterAStopAtAnyMoment(t *testing.T) {
	for begin := ha.Instant(1010); begin < 1014; begin++ {
		n, round := &node{time: 1000}, lrmtest.New().Round
		round.Begin(true, true)
		k := isolation.New(n, round, n, nil)
		k.Update()
		require.Equal(t, ha.Instant(1010), n.limit, "a third of the timeout is for the stop")
		n.time = begin
		require.True(t, k.StopGuests())
		require.Zero(t, n.limit, "from %d", begin)
	}
}

func TestNoStopBeforeTheLongestStall(t *testing.T) {
	for name, c := range map[string]struct {
		hang   time.Duration
		fenced bool
		alarm  ha.Instant
	}{
		"enough time":                  {hang: 6 * time.Second, alarm: 1010},
		"less time":                    {hang: 8 * time.Second, alarm: 1012},
		"too little time":              {hang: 9 * time.Second},
		"the node is fenced meanwhile": {hang: 9 * time.Second, fenced: true, alarm: 1010},
	} {
		t.Run(name, func(t *testing.T) {
			n, cluster := &node{time: 1000, hang: c.hang}, lrmtest.New()
			if c.fenced {
				cluster.Assign("vm:100", ha.Fence, "uid")
			}
			isolation.New(n, cluster.Round, n, nil).Update()
			require.Equal(t, c.alarm, n.limit)
		})
	}
}
