package storm

import (
	"math/rand/v2"
	"strconv"
	"time"
)

// chance draws the arguments of events: nodes, guests and times that fit a history and its profile.
type chance struct {
	*rand.Rand
	Profile
	h *History
}

func (c *chance) between(from, to time.Duration) time.Duration {
	return (from + time.Duration(c.Int64N(int64(to-from)))).Truncate(10 * time.Millisecond)
}

func (c *chance) one(in int) bool { return c.IntN(in) == 0 }

func (c *chance) node() string { return nodeName(c.IntN(len(c.h.CRM))) }

func (c *chance) sid() string { return string(c.h.Guests[c.IntN(len(c.h.Guests))].SID) }

func (c *chance) daemon() string {
	if c.one(2) {
		return c.node() + "/" + nameCRM
	}
	return c.node() + "/" + nameLRM
}

func (c *chance) call() string { return strconv.Itoa(1 + c.IntN(trapInterval)) }

// length returns a random duration, up to benign or severe.
func (c *chance) length(benign, severe time.Duration) string {
	if c.Benign {
		return seconds(c.between(time.Second, benign))
	}
	return seconds(c.between(time.Second, severe))
}

func (c *chance) off() string { return seconds(c.between(time.Second, 10*time.Minute)) }

func (c *chance) stepBy() string {
	most := []time.Duration{10 * time.Second, 2 * time.Minute, 2 * time.Hour}[c.IntN(3)]
	return seconds(c.between(-most, most))
}

// unseen returns a random duration for which the writes of a node that cannot send still succeed
// locally.
func (c *chance) unseen() string {
	if c.Benign || !c.one(3) {
		return seconds(c.between(0, time.Second))
	}
	return seconds(c.between(time.Second, 25*time.Second))
}
