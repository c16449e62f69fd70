package storm

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"pveha/internal/ha"
)

// Losses counts how often a node with services was away for long.
type Losses struct {
	Nodes   int
	Waiting int // of them, for which a daemon has asked a person to confirm that the node is off
}

// String returns the counts in one line.
func (l Losses) String() string {
	return fmt.Sprintf("%d of %d lost nodes with services waited for a person", l.Waiting, l.Nodes)
}

// longAbsence is after how long an absent node counts as lost.
const longAbsence = 2 * time.Minute

// loss is the current absence of a node.
type loss struct {
	since    time.Duration // when it was last a member
	services bool          // it had some then
	asked    bool          // a daemon has asked a person to confirm that it is off
}

// lookForLoss is called every second.
func (a *audit) lookForLoss(n *node) {
	if !n.emu.Member() {
		return
	}
	now := a.c.loop.Now()
	if n.loss.services && now-n.loss.since > longAbsence {
		a.losses.Nodes++
		if n.loss.asked {
			a.losses.Waiting++
		}
	}
	n.loss = loss{since: now, services: a.hasServices(n)}
}

func (a *audit) hasServices(n *node) bool {
	return slices.ContainsFunc(a.c.history.Guests, func(g Guest) bool { return a.serviceOn(g.SID, n) != nil })
}

// noteCallForHelp is a person who reads a notification.
func (c *Cluster) noteCallForHelp(line string) {
	if !strings.Contains(line, ha.ConfirmCommand("")) {
		return
	}
	for _, n := range c.nodes {
		n.loss.asked = n.loss.asked || strings.Contains(line, "'"+ha.ConfirmCommand(n.name)+"'")
	}
}
