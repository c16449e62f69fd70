package gaps

import (
	"slices"

	"pveha/internal/ha"
)

// Verdict says whether other timeouts would have reset a node.
type Verdict string

// The verdicts.
const (
	Unknown  Verdict = "unknown" // nothing was measured
	No       Verdict = "no"
	Possibly Verdict = "possibly" // it depends on when exactly a stall began and ended
	Yes      Verdict = "yes"
)

// Forecast is what the records of a node show about shorter timeouts. Scripts read its JSON form.
type Forecast struct {
	ClientTimeout ha.Seconds `json:"client_timeout"`
	Reset         Verdict    `json:"reset"`
	// Watched is that of the daemon that has measured for longest.
	Watched Seconds `json:"watched"`
	// Day is the last one with the verdict [Possibly] or [Yes], whichever Reset is.
	Day Day `json:"day,omitzero"`
}

// Predict applies a client timeout without a grace period to the records of a node's daemons.
func Predict(client ha.Seconds, records ...Record) Forecast {
	rank := func(v Verdict) int { return slices.Index([]Verdict{Unknown, No, Possibly, Yes}, v) }
	f := Forecast{ClientTimeout: client, Reset: Unknown}
	for _, r := range records {
		f.Watched = max(f.Watched, r.Total().Watched)
		for _, d := range r.Days {
			verdict := judge(d.Sample, client)
			isWorse := rank(verdict) > rank(f.Reset)
			isLater := verdict == f.Reset && d.Time.After(f.Day.Time)
			if isWorse || isLater {
				f.Reset, f.Day = verdict, d
			}
		}
	}
	if rank(f.Reset) < rank(Possibly) {
		f.Day = Day{}
	}
	return f
}

func judge(s Sample, client ha.Seconds) Verdict {
	const rounding = 2 // both the daemon and the multiplexer count whole seconds
	switch {
	case s.Watched <= 0:
		return Unknown
	case s.MinStall > Seconds(client+rounding):
		return Yes
	case ha.Timeouts{Client: client}.Outlasts(s.MaxStall.Duration()):
		return No
	}
	return Possibly
}
