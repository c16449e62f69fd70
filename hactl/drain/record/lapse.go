package record

import (
	"fmt"

	"pveha/internal/ha"
)

// The limits of a driver's silence, in seconds. A driver writes the record every 30 s, unless it is waiting for the answer of
// another program.
const (
	maxSilence    ha.Seconds = 240
	maxStartDelay ha.Seconds = 60
)

// ClockTolerance is how much longer than the driver a reader waits, because its clock may be ahead.
const ClockTolerance ha.Seconds = 30

// Lapse returns why a run is halted after its driver has not written the record for some time, or "" if it is not.
//
// The driver and all readers apply this one rule, so a run that has been shown as halted never continues by itself. It
// depends only on time, because a driver cannot know whether other nodes have seen it offline.
func (r *Record) Lapse(silence ha.Seconds) string {
	node := r.Driver.Node
	switch {
	case r.RebootsDriver() && silence > r.Options.Timeout:
		return fmt.Sprintf("%s, which drives it, has not continued within %d s of its reboot", node, r.Options.Timeout)
	case r.RebootsDriver(), !r.HasDriver():
		return ""
	case r.State == Requested && silence > maxStartDelay:
		return fmt.Sprintf("pve-ha-drain.service has not started on %s within %d s", node, maxStartDelay)
	case silence > maxSilence:
		return fmt.Sprintf("pve-ha-drain.service on %s has been silent for more than %d s", node, maxSilence)
	}
	return ""
}
