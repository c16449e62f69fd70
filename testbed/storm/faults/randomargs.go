package faults

import (
	"math/rand/v2"
	"strconv"
	"time"

	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// randomArgs draws the arguments of events: nodes, guests and times that fit a scenario and its profile.
type randomArgs struct {
	*rand.Rand
	Profile
	h *scenario.Scenario
}

func (c *randomArgs) between(from, to time.Duration) time.Duration {
	return (from + time.Duration(c.Int64N(int64(to-from)))).Truncate(10 * time.Millisecond)
}

func (c *randomArgs) one(in int) bool { return c.IntN(in) == 0 }

func (c *randomArgs) node() string { return scenario.NodeName(c.IntN(len(c.h.CRM))) }

// otherNodes returns all nodes but one, in random order.
func (c *randomArgs) otherNodes(except string) (others []string) {
	for _, i := range c.Perm(len(c.h.CRM)) {
		if name := scenario.NodeName(i); name != except {
			others = append(others, name)
		}
	}
	return others
}

func (c *randomArgs) sid() string { return string(c.h.Guests[c.IntN(len(c.h.Guests))].SID) }

func (c *randomArgs) daemon() string {
	if c.one(2) {
		return c.node() + "/" + cluster.NameCRM
	}
	return c.node() + "/" + cluster.NameLRM
}

func (c *randomArgs) call() string { return strconv.Itoa(1 + c.IntN(cluster.TrapInterval)) }

// length returns a random duration, up to benign or severe.
func (c *randomArgs) length(benign, severe time.Duration) string {
	if c.Benign {
		return scenario.FormatSeconds(c.between(time.Second, benign))
	}
	return scenario.FormatSeconds(c.between(time.Second, severe))
}

func (c *randomArgs) off() string {
	return scenario.FormatSeconds(c.between(time.Second, 10*time.Minute))
}

func (c *randomArgs) stepBy() string {
	most := []time.Duration{10 * time.Second, 2 * time.Minute, 2 * time.Hour}[c.IntN(3)]
	return scenario.FormatSeconds(c.between(-most, most))
}

// unseen returns a random duration for which the writes of a node that cannot send still succeed
// locally.
func (c *randomArgs) unseen() string {
	if c.Benign || !c.one(3) {
		return scenario.FormatSeconds(c.between(0, time.Second))
	}
	return scenario.FormatSeconds(c.between(time.Second, 25*time.Second))
}
