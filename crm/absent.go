package crm

import (
	"fmt"

	"pveha/internal/ha"
)

// absentNoticeDelay is after how many seconds the administrator is notified of a wait for absent nodes.
const absentNoticeDelay = 90

// absentWait is the current wait of the CRM for absent nodes that may have newer files.
type absentWait struct {
	since    ha.Instant // 0: there is none
	notified bool
}

// notifyOfAbsent notifies the administrator of a wait that does not end by itself, unless the local
// LRM does so. The Perl LRM does not, and during a switch of stacks it keeps running until a master
// has frozen its services.
func (c *CRM) notifyOfAbsent() {
	wait := ha.Answer{Awaits: c.env.Awaited()}
	if len(wait.Awaits) == 0 {
		c.absent = absentWait{}
		return
	}
	now := c.env.Monotonic()
	if c.absent.since == 0 {
		c.absent.since = now
	}
	if c.absent.notified || now.Sub(c.absent.since) < absentNoticeDelay {
		return
	}
	node := c.env.NodeName()
	lrm, err := c.env.ReadLRMStatus(node)
	if err != nil || len(lrm.Answer.Awaits) > 0 {
		return
	}
	c.absent.notified = true
	c.env.Announce(Notice{
		Master:  node,
		Type:    "fencing",
		Subject: fmt.Sprintf("HA needs the administrator: node '%s' cannot become master while '%s' is away", node, wait.Awaits[0]),
		Text:    fmt.Sprintf("On node '%s' %s.", node, wait.Wait()),
	})
}
