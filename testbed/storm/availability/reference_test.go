package availability

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/storm/measure"
	"pveha/testbed/storm/scenario"
)

// After a blackout the guests of the lost node were measured to start 60 s after the others, which is just the
// fence delay. The reference takes up to two rounds more: one to have the expired lock removed, and one until
// the LRM reads the order. Why the measurement lacks them is not known.
const twoRounds = 20

// measuredPerl has the seconds until guests ran again with the Perl daemons 5.2.0 on real corosync and
// pmxcfs. Most are from a single run. A range is over several runs or guests.
var measuredPerl = []struct {
	event    string
	guests   []ha.SID
	from, to float64
	// fromSwitch counts from when a node was last switched on or off, not from the event.
	fromSwitch bool
	// excess is a known deviation of the reference, see twoRounds.
	excess float64
}{
	{event: "power-cut", guests: []ha.SID{"vm:103"}, from: 131, to: 141},
	{event: "power-cut-of-master", guests: []ha.SID{"vm:101"}, from: 195, to: 195},
	{event: "power-off", guests: []ha.SID{"vm:103"}, from: 55, to: 64, fromSwitch: true},
	{event: "blackout-one-lost", guests: []ha.SID{"vm:101", "vm:102", "vm:103"}, from: 124, to: 184, excess: twoRounds},
	{event: "pair-blackout-one-lost", guests: []ha.SID{"vm:101", "vm:102"}, from: 123, to: 184, excess: twoRounds},
	{event: "pair-survivor-reboots", guests: []ha.SID{"vm:101", "vm:102"}, from: 21, to: 29, fromSwitch: true},
	{event: "pair-survivor-loses-qdevice", guests: []ha.SID{"vm:101", "vm:102"}, from: 123, to: 123, fromSwitch: true},
	{event: "expected-1-of-three", guests: []ha.SID{"vm:101", "vm:102", "vm:103"}, from: 107, to: 187},
	{event: "crash-and-boot-85", guests: []ha.SID{"vm:103"}, from: 139, to: 139},
	{event: "cut-65", guests: []ha.SID{"vm:103"}, from: 138, to: 138},
	{event: "flapping-link", guests: []ha.SID{"vm:103"}, from: 131, to: 131},
	{event: "master-crash-and-boot-85", guests: []ha.SID{"vm:101"}, from: 217, to: 217},
	{event: "stopped-daemons-reboot", guests: []ha.SID{"vm:102"}, from: 22, to: 22, fromSwitch: true},
	{event: "death-during-reboot", guests: []ha.SID{"vm:102"}, from: 21, to: 21, fromSwitch: true},
}

// A reference that is slower than the original would let slow pve-ha-go daemons pass.
func TestReferenceReproducesTheMeasuredTimes(t *testing.T) {
	for _, measured := range measuredPerl {
		t.Run(measured.event, func(t *testing.T) {
			h, err := load("events/" + measured.event)
			require.NoError(t, err)
			perl, err := playPhases(h.OnStack(scenario.Perl))
			require.NoError(t, err)
			var simulated []float64
			for _, sid := range measured.guests {
				mean := perl.mean(func(m *measure.Measurement) time.Duration {
					if measured.fromSwitch {
						return m.Recovered[sid] - m.LastSwitch
					}
					return m.Recovered[sid]
				})
				simulated = append(simulated, mean.Seconds())
			}
			t.Logf("measured %.0f to %.0f s, simulated %.0f", measured.from, measured.to, simulated)
			assert.GreaterOrEqual(t, slices.Min(simulated), measured.from-round.Seconds())
			assert.LessOrEqual(t, slices.Max(simulated), measured.to+measured.excess+round.Seconds())
		})
	}
}
