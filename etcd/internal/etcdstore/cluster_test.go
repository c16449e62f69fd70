package etcdstore_test

import (
	"context"
	"crypto/rand"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/etcd/internal/etcdstore"
	"pveha/etcd/internal/etcdtest"
	"pveha/internal/clock"
	"pveha/testbed/kit/await"
	"pveha/testbed/kit/fake"
	"pveha/testbed/nodes"
)

var (
	bg    = context.Background()
	names = []string{"node1", "node2", "node3"}
)

// handClock moves only when it is told to, or when somebody sleeps.
type handClock struct{ passed atomic.Int64 }

func (c *handClock) Now() time.Time          { return nodes.Epoch.Add(time.Duration(c.passed.Load())) }
func (c *handClock) Boot() time.Duration     { return time.Hour + time.Duration(c.passed.Load()) }
func (c *handClock) advance(d time.Duration) { c.passed.Add(int64(d)) }

func (c *handClock) Sleep(ctx context.Context, d time.Duration) error {
	c.advance(d)
	return ctx.Err()
}

// cluster is three online nodes on one etcd. Each has a cable to it, and an attendant that takes a step
// when it is told to.
type cluster struct {
	t              testing.TB
	server, prefix string
	cables         map[string]*etcdtest.Cable
	stores         map[string][]*etcdstore.Store // of all processes, by node; the first is the attendant's
	attendants     map[string]*etcdstore.Attendant
	beats          handClock // of the attendants
	cutOff         map[string]bool
	log            fake.Journal
}

func newCluster(t testing.TB, server string) *cluster {
	t.Helper()
	c := &cluster{
		t: t, server: server, prefix: "/" + rand.Text() + "/", cables: map[string]*etcdtest.Cable{},
		stores: map[string][]*etcdstore.Store{}, attendants: map[string]*etcdstore.Attendant{}, cutOff: map[string]bool{},
	}
	for i, node := range names {
		c.cables[node] = etcdtest.NewCable(t, server)
		s := c.open(node, &c.beats)
		if i == 0 {
			require.NoError(t, s.Found(bg, etcdstore.Cluster{Name: "test"}))
		}
		require.NoError(t, s.Enroll(bg, node, netip.AddrFrom4([4]byte{192, 0, 2, byte(i + 1)})))
		c.attendants[node] = s.Attendant(nodes.Published, c.log.Log)
	}
	c.beat(1)
	return c
}

// open returns the store of one more process of a node.
func (c *cluster) open(node string, clock clock.Clock, further ...string) *etcdstore.Store {
	s := etcdstore.Open(etcdstore.Config{
		Node: node, Endpoints: func() []string { return append([]string{c.cables[node].URL}, further...) }, Prefix: c.prefix, Clock: clock, Patience: await.Limit,
	})
	c.t.Cleanup(s.Close)
	c.stores[node] = append(c.stores[node], s)
	return s
}

// beat lets so many seconds pass for the attendants.
func (c *cluster) beat(seconds int) {
	for range seconds {
		c.beats.advance(etcdstore.BeatPeriod)
		for _, node := range names {
			if !c.cutOff[node] {
				require.NoError(c.t, c.attendants[node].Step(bg))
			}
		}
		c.settle()
	}
}

// settle gives every connected process all changes, before its clock moves.
func (c *cluster) settle() {
	for node, stores := range c.stores {
		for _, s := range stores {
			if !c.cutOff[node] {
				require.NoError(c.t, s.Answers(bg))
			}
		}
	}
}

// shortPatience is for calls that cannot succeed. All others wait as long as a busy machine needs.
const shortPatience = 100 * time.Millisecond

func (c *cluster) setPatience(node string, d time.Duration) {
	for _, s := range c.stores[node] {
		s.SetPatience(d)
	}
}

// cut returns when the others see a node as offline, and its processes have given up.
func (c *cluster) cut(node string) {
	c.settle()
	c.cables[node].Pass(false, false)
	c.cutOff[node] = true
	c.setPatience(node, shortPatience)
	answers := make(chan bool)
	for _, s := range c.stores[node] {
		go func() {
			quorate, _ := s.Quorate(bg)
			answers <- quorate
		}()
	}
	for range c.stores[node] {
		require.False(c.t, <-answers)
	}
	c.beat(4)
}

func (c *cluster) mend(node string) {
	c.cables[node].Pass(true, true)
	c.setPatience(node, await.Limit)
	await.True(c.t, "the node is connected", func() bool {
		return !slices.ContainsFunc(c.stores[node], func(s *etcdstore.Store) bool {
			_, err := s.Versions(bg)
			return err != nil
		})
	})
	c.cutOff[node] = false
	c.beat(1)
}
