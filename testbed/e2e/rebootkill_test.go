//go:build e2e

package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/drain/record"
)

// everyStep makes a turn of n2 write every kind of intention.
var everyStep = drainSetup{
	inHA:    map[string]string{"vm:101": "n2", "vm:102": "n2"},
	outside: map[string]string{"vm:111": "n2", "ct:210": "n2"},
}

const rebootWithEveryStep = "cluster reboot --nodes n2 --stop 102,210 --detach"

// taskDetails matches the progress and the ID of a task in what a run waits for.
var taskDetails = regexp.MustCompile(`(: [^;]*)? \(task UPID:[^)]*\)`)

// content returns what a write has stored, without the values that differ from run to run.
func content(run *record.Record) string {
	turn := run.Turn
	turn.Boot = ""
	text, _ := json.Marshal(turn)
	return string(text) + " " + taskDetails.ReplaceAllString(strings.Join(run.Waiting, "; "), "")
}

// killAfterEachWrite kills the driver after each write in some phases. It lets a write pass that
// repeats an earlier one, so that a run gets further each time. It returns the number of kills so far.
func (c *drainCluster) killAfterEachWrite(phases ...record.Phase) *atomic.Int32 {
	var kills atomic.Int32
	seen := map[string]bool{}
	c.afterEachWrite(func(run *record.Record) {
		if run.Canceling || seen[content(run)] || !slices.Contains(phases, run.Turn.Phase) {
			return
		}
		seen[content(run)] = true
		// This fails if the node of the driver is already going down.
		_, err := c.Node(run.Driver.Node).Run("systemctl", "kill", "--signal=KILL", "--kill-who=main", "pve-ha-drain")
		c.t.Logf("kill %d (%v) after %s", kills.Add(1), err, content(run))
	})
	return &kills
}

// awaitKill waits until the run is done, or has halted because its driver was killed.
func (c *drainCluster) awaitKill() (killed bool) {
	c.t.Helper()
	run := c.awaitRest()
	if run.State == record.Done {
		return false
	}
	require.Equal(c.t, record.Halted, run.State)
	require.Contains(c.t, strings.Join(run.Waiting, "; "), "has ended unexpectedly")
	return true
}

var allPhases = []record.Phase{record.Checking, record.Draining, record.Verifying, record.Rebooting, record.Returning}

func TestKilledDriverIsResumed(t *testing.T) {
	t.Parallel()
	for name, drivers := range map[string][]string{"on changing nodes": {"n1", "n3"}, "on the node that reboots": {"n2"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newDrainCluster(t, everyStep)
			kills := c.killAfterEachWrite(allPhases...)
			c.succeeds(drivers[0], rebootWithEveryStep)
			for i := 1; c.awaitKill(); i++ {
				driver := drivers[i%len(drivers)]
				c.eventually(driver+" takes over", func() (bool, error) { // not while it reboots
					_, err := c.manager(driver, "cluster reboot --resume --detach")
					return true, err
				})
			}
			require.Greater(t, int(kills.Load()), 2*len(allPhases))
			require.Equal(t, []string{"n2"}, c.reboots())
			c.requireRestored("vm:102")
			require.Len(t, c.life("vm:102"), 3, "one start, one shutdown and another start")
			c.requireNoFencing()
		})
	}
}

// Each run is killed one write later than the one before. The phases are spread over several
// clusters only to save time.
func TestKilledDriverIsCanceled(t *testing.T) {
	t.Parallel()
	for name, phases := range map[string][]record.Phase{
		"in the drain":  {record.Checking, record.Draining},
		"in the reboot": {record.Verifying, record.Rebooting},
		"in the return": {record.Returning},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newDrainCluster(t, everyStep)
			kills := c.killAfterEachWrite(phases...)
			for killed := true; killed; {
				before := len(c.reboots())
				c.succeeds("n1", rebootWithEveryStep)
				killed = c.awaitKill()
				run := c.awaitRest()
				if killed {
					c.succeeds("n3", "cluster reboot --cancel")
				}
				possible := map[record.Phase][]int{record.Rebooting: {0, 1}, record.Returning: {1}}[run.Turn.Phase]
				if possible == nil {
					possible = []int{0}
				}
				require.Contains(t, possible, len(c.reboots())-before, "the reboots of a run that ended in phase %s", run.Turn.Phase)
				c.requireRestored("vm:102")
			}
			require.Greater(t, int(kills.Load()), len(phases))
			c.requireNoFencing()
		})
	}
}

// The ExecStopPost of a driver halts a run that is under way on its node. It must therefore end before the next driver starts.
func TestNextDriverWaitsForTheCleanupOfTheLast(t *testing.T) {
	t.Parallel()
	c := newDrainCluster(t, drainSetup{outside: map[string]string{"vm:111": "n2"}})
	const slowCleanup = "[Service]\nExecStopPost=\n" +
		"ExecStopPost=/bin/sh -c 'until grep -qs requested /etc/pve/ha/go-drain; do sleep 0.1; done; sleep 3'\n" +
		"ExecStopPost=/usr/libexec/pveha/ha-manager cluster reboot --driver ended\n"
	dir := c.Node("n1").Disk("etc/systemd/system/pve-ha-drain.service.d")
	require.NoError(t, os.MkdirAll(dir, 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "slow.conf"), []byte(slowCleanup), 0o644))
	_, err := c.Node("n1").Run("systemctl", "daemon-reload")
	require.NoError(t, err)

	c.succeeds("n1", "node drain n2")
	c.eventually("the cleanup", func() (bool, error) {
		state, err := c.Node("n1").Run("systemctl", "show", "--value", "--property=SubState", "pve-ha-drain")
		return strings.TrimSpace(state) == "stop-post", err
	})
	c.succeeds("n1", "node return n2")
	require.Empty(t, c.notifications())
	c.requireRestored()
}
