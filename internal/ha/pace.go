package ha

// Pace distinguishes the full rounds of a daemon from the extra ones. Full rounds come
// at a fixed period, as in the Perl stack; events start extra rounds in between.
// Everything that the stack counts in rounds counts full rounds only, so extra rounds
// change only how soon something happens. Times are from a monotonic clock. The zero
// value is ready to use: its first round is a full one.
type Pace struct {
	last  Instant
	begun bool
}

// Full reports whether the round that begins now is a full one, because the last full
// one began at least a period ago.
func (p *Pace) Full(now Instant, period Seconds) bool {
	if p.begun && now.Sub(p.last) < period {
		return false
	}
	p.last, p.begun = now, true
	return true
}

// Next is when the next full round is due.
func (p *Pace) Next(period Seconds) Instant { return p.last.Add(period) }

// Reset makes the next round a full one.
func (p *Pace) Reset() { p.begun = false }
