package feasible

import (
	"cmp"
	"fmt"
	"time"

	"pveha/crm/internal/calendar"
	"pveha/internal/ha"
	"pveha/internal/inert"
)

// defaultSchedule is that of a replication job without one (pve-guest-common, ReplicationState.pm job_status).
const defaultSchedule = "*/15"

// The limits for the age of a replica, in seconds.
const (
	leastOverdue = 2 * 3600
	// daylightSaving is by how much a change of the clocks can lengthen a pause.
	daylightSaving = 3600
	// longestRun is how much longer a job may take while its process exists.
	longestRun = 24 * 3600
)

// schedule is what the schedule of a replication job says about the age of its replica.
type schedule struct {
	maxAge        ha.Seconds
	ended         bool
	notUnderstood string // a clause
}

// schedule evaluates the text of a schedule. The limit follows from its longest pause instead of its next event, which
// depends on the time zone of the job's node. A quarter is added because the jobs of a node wait for each other.
func (c *Cluster) schedule(text string) schedule {
	if s, known := c.schedules[text]; known {
		return s
	}
	var s schedule
	if events, err := calendar.Parse(cmp.Or(text, defaultSchedule)); err != nil {
		s.notUnderstood = inert.Line(fmt.Sprintf("the schedule '%.128s' is not understood (%v)", text, err))
	} else {
		longest, continues := events.LongestPause(time.Unix(int64(c.src.Now()), 0))
		pause := ha.Seconds(longest / time.Second)
		s.maxAge = max(pause+pause/4+daylightSaving, leastOverdue)
		s.ended = !continues
	}
	c.schedules[text] = s
	return s
}

// judge returns [Replica.Problem] for a job whose last successful run began age seconds ago.
func (s schedule) judge(age ha.Seconds, running bool) string {
	switch {
	case s.notUnderstood != "":
		return ""
	case s.ended:
		return "is not scheduled to run again"
	case running && age > s.maxAge+longestRun:
		return "is overdue, and its current run has not finished"
	case !running && age > s.maxAge:
		return "is overdue"
	}
	return ""
}
