package availability

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"pveha/internal/ha"
)

// Table returns comparisons as a Markdown table.
func Table(comparisons []*Comparison) string {
	var b strings.Builder
	b.WriteString("| Event | Down: Perl | pve-ha-go | Running after: Perl | pve-ha-go | Resets: Perl | pve-ha-go | Calls | Exception |\n")
	b.WriteString("|---|---|---|---|---|---|---|---|---|\n")
	for _, c := range comparisons {
		fmt.Fprintf(&b, "| %s | %s | %s | %s | %s | %d | %d | %d | %s |\n", c.Title,
			c.span(c.perl.down), c.span(c.native.down), c.span(c.perl.recovered), c.span(c.native.recovered),
			c.perl.resets(), c.native.resets(), c.native.calls(), c.explanation())
	}
	return b.String()
}

func (e Event) explanation() string {
	switch {
	case e.Exception != nil:
		return e.Exception.Hazard
	case e.Unclean:
		return uncleanWait
	}
	return ""
}

// span returns the lowest and the highest number of seconds among the guests that were affected.
func (o outcome) span(of func(ha.SID) time.Duration) string {
	var seconds []float64
	for _, g := range o.scenario.Guests {
		if d := of(g.SID); d > 0 {
			seconds = append(seconds, d.Round(time.Second).Seconds())
		}
	}
	if len(seconds) == 0 {
		return "0"
	}
	lowest, highest := slices.Min(seconds), slices.Max(seconds)
	if lowest == highest {
		return fmt.Sprintf("%.0f", lowest)
	}
	return fmt.Sprintf("%.0f–%.0f", lowest, highest)
}
