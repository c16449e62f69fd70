//go:build e2e && real

package e2e

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/testbed/e2e/bed"
)

// These tests give the figures of docs/figures.md. They are no benchmarks, because
// those cannot run side by side. make e2e-corosync runs them only if they are named.

// settings are the ways to set up three nodes.
var settings = map[string]func(*testing.T) *cluster{
	"defaults": func(t *testing.T) *cluster { return newReal(t, bed.Real{Nodes: names}) },
	"fast":     func(t *testing.T) *cluster { return newReal(t, bed.Real{Nodes: names, Disk: fastProfile}) },
	"fast with a short token": func(t *testing.T) *cluster {
		return newReal(t, bed.Real{Nodes: names, Disk: fastProfile, Totem: shortToken})
	},
	"device": func(t *testing.T) *cluster { return newRealFenced(t).cluster },
}

// TestTimeToFailOver measures from a failure until the last guest of the node runs
// elsewhere. A device has to switch only if the node still has power.
func TestTimeToFailOver(t *testing.T) {
	t.Parallel()
	measure := func(t *testing.T, setting string, master, powered bool, turn int) {
		c := settings[setting](t)
		node := c.pick(master, turn)
		guests, failed := c.guestsOn(node), time.Now()
		if powered {
			require.NoError(t, c.Node(node).Drop(bed.Everything, failed))
		} else {
			c.Node(node).PowerCut()
		}
		_, last := c.restarted(guests, node, failed)
		c.measured("%.1f s", last.Sub(failed).Seconds())
		c.spared(failed, node)
	}
	for role, master := range roles {
		for turn := range 3 {
			run := func(name, setting string, powered bool) {
				t.Run(name+"/"+role, func(t *testing.T) {
					t.Parallel()
					measure(t, setting, master, powered, turn)
				})
			}
			for setting := range settings {
				run(setting, setting, false)
			}
			run("device that switches", "device", true)
		}
	}
}

// defaultOutages are the lengths that are tried with the default settings, in seconds.
var defaultOutages = []int{50, 55, 60, 64, 67, 70, 73, 76}

// TestTimeSurvived cuts a node off for longer and longer, until it no longer survives.
func TestTimeSurvived(t *testing.T) {
	t.Parallel()
	for setting, lengths := range map[string][]int{
		"defaults":                defaultOutages,
		"fast":                    {16, 19, 22, 25, 28, 31},
		"fast with a short token": {7, 9, 11, 13, 15, 17},
		"device":                  {15, 18, 21, 24, 27, 30},
	} {
		for role, master := range roles {
			t.Run(setting+"/"+role, func(t *testing.T) {
				t.Parallel()
				c := settings[setting](t)
				for turn, seconds := range lengths {
					if !c.outage(c.pick(master, turn), time.Duration(seconds)*time.Second) {
						break
					}
				}
			})
		}
	}
}

// TestTimeSurvivedWithoutQuorum does the same for all nodes at once, as when their switch reboots.
func TestTimeSurvivedWithoutQuorum(t *testing.T) {
	t.Parallel()
	c := settings["defaults"](t)
	for _, seconds := range defaultOutages {
		back := time.Now().Add(time.Duration(seconds) * time.Second)
		c.cutOff(names, back, func() {})
		time.Sleep(time.Until(back.Add(recovery)))
		survived := !slices.ContainsFunc(c.Nodes(), func(n *bed.Node) bool { return !n.On() })
		c.measured("all nodes cut off for %d s, survived: %t", seconds, survived)
		if !survived {
			return
		}
		c.settle()
	}
}
