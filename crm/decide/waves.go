package decide

import (
	"slices"

	"pveha/internal/ha"
	"pveha/internal/order"
)

// This file decides when each guest stops or starts during a cluster shutdown or restart. Its only
// state is the record [ha.Cluster].
//
// Guests are handled in waves, and each wave waits for the previous one for a limited time. When
// time is short, the sequence is given up before any guest is stopped by force.

// waveLimit is how long a wave that starts is waited for, in seconds.
const waveLimit = 300

// Waves is the order of all guests. It is stored with the rounds of the master.
type Waves struct {
	Waves [][]ha.SID            `json:"waves"`          // the first to start first
	Up    map[ha.SID]ha.Seconds `json:"up,omitempty"`   // pauses after a start
	Down  map[ha.SID]ha.Seconds `json:"down,omitempty"` // timeouts other than the default
}

// NewWaves returns the plan for some guests. The pauses that tenants may have set share one allowance.
func NewWaves(guests map[ha.SID]order.Guest) *Waves {
	all := order.New(guests)
	p := &Waves{Waves: all.Waves(), Up: map[ha.SID]ha.Seconds{}, Down: map[ha.SID]ha.Seconds{}}
	var spent ha.Seconds
	for _, wave := range p.Waves {
		var longest ha.Seconds
		for _, sid := range wave {
			g, _ := all.Guest(sid)
			if order.TenantSets(sid) {
				g.Up = min(g.Up, all.Allowance(sid)-spent)
				longest = max(longest, g.Up)
			}
			if g.Up > 0 {
				p.Up[sid] = g.Up
			}
			if g.Down != nil {
				p.Down[sid] = max(*g.Down, 1)
			}
		}
		spent += longest
	}
	return p
}

// WaveState is the progress of one guest during a cluster shutdown or restart.
type WaveState int

// The states.
const (
	WaveSkipped  WaveState = iota // it is not meant to run, or the master cannot act on it
	WaveDown                      // it is to run, and does not
	WaveChanging                  // it is being started or stopped
	WaveUp
)

func (p *Waves) down(sid ha.SID) ha.Seconds {
	if seconds, given := p.Down[sid]; given {
		return seconds
	}
	return ha.DefaultStopTimeout
}

// Timeout returns the timeout for the stop of a guest that begins now, in seconds. 0 is a hard stop.
func (p *Waves) Timeout(c *ha.Cluster, now ha.Epoch, sid ha.SID) ha.Seconds {
	left := c.GracefulUntil().Sub(now)
	// Each stop occupies a worker. A timeout that a tenant has set is therefore capped, so that the
	// guests queued behind it still get the default timeout.
	if order.TenantSets(sid) && len(p.Waves) > 0 && !slices.Equal(p.Waves[0], []ha.SID{sid}) {
		left = min(left, max(left-ha.DefaultStopTimeout, ha.DefaultStopTimeout))
	}
	return max(min(p.down(sid), left), 0)
}

// Stop returns the guests whose turn to stop has not come, and whether all are down.
func (p *Waves) Stop(c *ha.Cluster, now ha.Epoch, state func(ha.SID) WaveState) (spared []ha.SID, done bool) {
	var waves [][]ha.SID
	var needs []ha.Seconds // of each wave: its longest timeout
	var total ha.Seconds
	for _, wave := range slices.Backward(p.Waves) {
		wave = slices.DeleteFunc(slices.Clone(wave), func(sid ha.SID) bool { return state(sid) == WaveSkipped })
		if len(wave) == 0 {
			continue
		}
		var need ha.Seconds
		for _, sid := range wave {
			need = max(need, p.down(sid))
		}
		waves, needs, total = append(waves, wave), append(needs, need), total+need
	}
	done = true
	for i, wave := range waves {
		// A wave begins no later than when the remaining time equals the timeouts of the remaining
		// waves. If there never was that much time, the waves are spread evenly, and the last one
		// keeps its timeout or half of the time.
		if !done {
			window := c.GracefulUntil().Sub(c.Since)
			spread := window - min(needs[len(needs)-1], window/2)
			if now < max(c.GracefulUntil().Add(-total), c.Since.Add(spread*ha.Seconds(i)/ha.Seconds(len(waves)-1))) {
				spared = append(spared, wave...)
			}
		}
		total -= needs[i]
		done = done && !slices.ContainsFunc(wave, func(sid ha.SID) bool { return state(sid) != WaveDown })
	}
	return spared, done
}

// Start releases the waves that are due, and records that in c. It returns the guests that still
// have to wait, those that have timed out, and whether the restart is complete.
func (p *Waves) Start(c *ha.Cluster, now ha.Epoch, state func(ha.SID) WaveState) (held, late []ha.SID, done bool) {
	for c.Next = min(max(c.Next, 0), len(p.Waves)); ; c.Next, c.Since, c.Ready = c.Next+1, now, 0 {
		if c.Next > 0 {
			through, missing := p.through(c, now, state)
			late = append(late, missing...)
			if !through {
				return slices.Concat(p.Waves[c.Next:]...), late, false
			}
		}
		if c.Next == len(p.Waves) {
			return nil, late, true
		}
	}
}

// through reports whether the most recently released wave is running and its delay has passed. late
// has the guests of that wave that have just timed out.
func (p *Waves) through(c *ha.Cluster, now ha.Epoch, state func(ha.SID) WaveState) (through bool, late []ha.SID) {
	var pause ha.Seconds
	for _, sid := range p.Waves[c.Next-1] {
		switch state(sid) {
		case WaveUp:
			pause = max(pause, p.Up[sid])
		case WaveDown, WaveChanging:
			late = append(late, sid)
		case WaveSkipped:
		}
	}
	switch {
	case c.Ready != 0:
		late = nil
	case late != nil && now.Sub(c.Since) < waveLimit:
		return false, nil
	default:
		c.Ready = now
	}
	return now.Sub(c.Ready) >= pause || c.Next == len(p.Waves), late
}
