package observer

import (
	"fmt"
	"strings"
	"time"

	"pveha/hactl/cmdline"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/history"
)

// Intervention is a recovery that would have needed the administrator, with its time.
type Intervention struct {
	Time time.Time `json:"time"`
	history.Intervention
}

// precision is the difference in seconds up to which both stacks count as equally fast.
const precision = 3

// causes say why an administrator would have been needed.
var causes = map[history.InterventionCause]string{
	history.Unprotected: "no watchdog was known to protect the guests",
	history.TwoQuorums:  "the lost node may have had quorum too",
	history.AbsentNodes: "an offline node may have had newer files (see 'start-alone')",
}

// forecast lists the outages, first those in which pve-ha-go would have done worse.
func (r *Report) forecast(p *cmdline.Page) {
	var interventions, slower, others []string
	for _, i := range r.Interventions {
		interventions = append(interventions, i.text())
	}
	for _, c := range r.Recoveries {
		if c.latest() > c.Perl+precision {
			slower = append(slower, c.text())
		} else {
			others = append(others, c.text())
		}
	}
	p.List("Recoveries for which pve-ha-go would have needed an administrator", interventions)
	p.List("Recoveries that could have been slower with pve-ha-go", slower)
	p.List("Recoveries", others)
}

func (i Intervention) text() string {
	return fmt.Sprintf("%s %s: started %d s after %s. pve-ha-go would have waited for %s to return or to be confirmed off, because %s.",
		i.Time.Format(time.DateTime), snapshot.SomeOf(i.SIDs), i.Perl, beginning(i.Node, i.SinceQuorum), strings.Join(i.Confirm, " and "), causes[i.Cause])
}

// latest returns the upper end of the forecast. A record of 0.18 has none.
func (c Recovery) latest() ha.Seconds { return max(c.Native, c.NativeAtMost) }

func (c Recovery) text() string {
	done := "recovered"
	if c.Restarted {
		done = "started again on " + c.Node
	}
	native := difference(c.Native, c.Perl)
	if c.latest() > c.Native+precision {
		native += fmt.Sprintf(" if %s had crashed, and %s if it was cut off", c.Node, difference(c.latest(), c.Perl))
	}
	return fmt.Sprintf("%s %s: %s %d s after %s. With pve-ha-go on all nodes: %s.",
		c.Time.Format(time.DateTime), snapshot.SomeOf(c.SIDs), done, c.Perl, beginning(c.Node, c.SinceQuorum), native)
}

// beginning names the moment from which the times of an outage count.
func beginning(node string, sinceQuorum bool) string {
	if sinceQuorum {
		return "this node had got quorum"
	}
	return node + " had left"
}

func difference(native, perl ha.Seconds) string {
	switch {
	case native > perl+precision:
		return fmt.Sprintf("about %d s later", native-perl)
	case native < perl-precision:
		return fmt.Sprintf("about %d s sooner", perl-native)
	}
	return "about the same"
}
