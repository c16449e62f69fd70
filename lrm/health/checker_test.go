package health_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/policy"
	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/lrm/action"
	"pveha/lrm/health"
	"pveha/lrm/internal/lrmtest"
)

// node has vm:100, which has panicked, with a health policy.
type node struct {
	*lrmtest.Node
	applied      *policy.Applied
	observations []health.Observation
	lockLost     bool
	writeFails   bool
	published    map[ha.SID]ha.GuestHealth
	begun        []action.Command
}

func (n *node) Policies() *policy.Applied { return n.applied }

func (n *node) Examine(requests []health.Request) {
	for _, r := range requests {
		n.observations = append(n.observations, health.Observation{Request: r, Life: "1", State: health.Panicked})
	}
}

func (n *node) TakeObservations() (all []health.Observation) {
	all, n.observations = n.observations, nil
	return all
}

func (*node) PublishedHealth(string) (map[ha.SID]ha.GuestHealth, error) { return nil, nil }

func (*node) Steady() bool    { return true }
func (n *node) Confirm() bool { return !n.lockLost }
func (*node) Progress()       {}
func (*node) Published() bool { return false }

func (*node) Fail(ha.SID) bool                              { return false }
func (*node) FreeSlot(ha.SID) (free, inline bool)           { return true, false }
func (*node) RunInline(ha.SID, map[ha.SID]ha.ServiceConfig) {}

func (n *node) Begin(o action.Command, _ bool) bool {
	n.begun = append(n.begun, o)
	return true
}

// check runs full rounds until the guest is ended, but for a minute at most.
func (n *node) check() *health.Checker {
	n.Node = lrmtest.New()
	n.Assign("vm:100", ha.Started, "a").Running = true
	file, _ := hacfg.ParsePolicies("policies", []byte("health: alive\n\tall 1\n"))
	n.applied = policy.Apply(file, policy.Cluster{Services: n.Configs, Traits: func(ha.SID) guest.Traits { return guest.Traits{} }})
	c := health.NewChecker(n, n.Round, n, nil)
	for end := n.Time + 60; n.Time < end && n.begun == nil; n.Time += 10 {
		c.Check(n, func() bool {
			n.published = c.CollectStatus()
			return !n.writeFails
		})
	}
	return c
}

func TestChecker(t *testing.T) {
	t.Run("dead guest is ended after its restart is published", func(t *testing.T) {
		n := &node{}
		n.check()
		require.Equal(t, []action.Command{{SID: "vm:100", State: ha.RequestStop, Timeout: "0", DeadLife: "1"}}, n.begun)
		require.Len(t, n.published["vm:100"].Restarts, 1)
		require.Equal(t, []string{"vm:100 on node1 is dead and is restarted"}, n.Alerts)
	})

	t.Run("without the lock or the status nothing is ended or counted", func(t *testing.T) {
		for _, n := range []*node{{lockLost: true}, {writeFails: true}} {
			h := n.check().CollectStatus()["vm:100"]
			require.Empty(t, n.begun)
			require.Equal(t, ha.VerdictDead, h.Verdict)
			require.Empty(t, h.Restarts)
		}
	})
}

func (*node) Traits(ha.SID) guest.Traits { return guest.Traits{} }
