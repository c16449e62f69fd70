package cluster

import (
	"time"

	"pveha/internal/ha"
	"pveha/testbed/storm/internal/vtime"
)

// clocks are the uptime and the wall clock of a machine.
type clocks struct {
	loop    *vtime.Loop
	booted  time.Duration // time of the cluster at boot
	uptime  time.Duration // uptime at that time, because the clock of a machine starts at any value
	rate    float64       // speed of both; 1 is correct
	Skew    time.Duration // error of the wall clock
	SetBack bool          // the wall clock has been set back at least once
}

// Up returns the time since the start of the machine.
func (k *clocks) Up() time.Duration {
	return k.uptime + time.Duration(float64(k.loop.Now()-k.booted)*k.rate)
}

// lasts converts seconds on this machine's clock to true simulated time.
func (k *clocks) lasts(seconds ha.Seconds) time.Duration {
	return time.Duration(float64(seconds) * float64(time.Second) / k.rate)
}

// Wall returns the wall clock.
func (k *clocks) Wall() time.Time { return Epoch.Add(k.loop.Now() + k.Skew) }
