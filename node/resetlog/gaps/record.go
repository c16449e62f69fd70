package gaps

import (
	"fmt"
	"math"
	"time"

	"pveha/internal/ha"
)

const (
	day           = 24 * time.Hour
	keptDays      = 90
	maxNearMisses = 20
	// Kept is how far back a record is evaluated.
	Kept = keptDays * day
)

// Record has the gaps of one daemon, the oldest first. It is stored data: keys may only be added.
type Record struct {
	Days       []Day      `json:"days,omitempty"`
	NearMisses []NearMiss `json:"near_misses,omitempty"`
}

// Day is the sample of one day in UTC.
type Day struct {
	// Time is when the longest stall of the day ended.
	Time time.Time `json:"time"`
	Sample
}

// NearMiss is a stall for which [Sample.IsNearMiss] holds.
type NearMiss struct {
	Time    time.Time  `json:"time"` // of its end
	Program string     `json:"program"`
	Refresh Seconds    `json:"refresh"`
	Update  Seconds    `json:"update"`
	Timeout ha.Seconds `json:"timeout"`
}

// String describes the near miss in a clause.
func (n NearMiss) String() string {
	return fmt.Sprintf("%s went %.0f s without a lock refresh, and %.0f s without a watchdog update (the watchdog expires after %d s)",
		n.Program, n.Refresh, n.Update, n.Timeout)
}

// Add takes a sample that ends now. It reports whether that may change a [Forecast], which compares whole seconds.
func (r *Record) Add(now time.Time, s Sample) (significant bool) {
	if len(r.Days) == 0 || !r.Days[len(r.Days)-1].start().Equal(now.Truncate(day)) {
		r.Days = append(r.Days, Day{Time: now})
		r.Days = r.Days[max(0, len(r.Days)-keptDays):]
	}
	today := &r.Days[len(r.Days)-1]
	longer := exceeds(s.MaxStall, today.MaxStall) || exceeds(s.MinStall, today.MinStall)
	if s.MaxStall > today.MaxStall {
		today.Time = now
	}
	today.Add(s)
	return longer && !s.IsOrdinary()
}

func exceeds(a, b Seconds) bool { return float64(a) > math.Ceil(float64(b)) }

func (d *Day) start() time.Time { return d.Time.Truncate(day) }

// AddNearMiss appends a near miss, and drops the oldest of too many.
func (r *Record) AddNearMiss(n NearMiss) {
	r.NearMisses = append(r.NearMisses, n)
	r.NearMisses = r.NearMisses[max(0, len(r.NearMisses)-maxNearMisses):]
}

// Since returns the near misses after a time, and the days that end after it.
func (r Record) Since(t time.Time) Record {
	var recent Record
	for _, d := range r.Days {
		if d.start().Add(day).After(t) {
			recent.Days = append(recent.Days, d)
		}
	}
	for _, n := range r.NearMisses {
		if n.Time.After(t) {
			recent.NearMisses = append(recent.NearMisses, n)
		}
	}
	return recent
}

// Total returns one sample for all days.
func (r Record) Total() Sample {
	var total Sample
	for _, d := range r.Days {
		total.Add(d.Sample)
	}
	return total
}
