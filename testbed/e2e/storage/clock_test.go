//go:build e2e

package storage

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// If the host's clock is stepped, the virtual machine must follow it, or the reports warn about that node in the middle
// of another test. This test causes the same difference from the inside.
func TestVirtualMachineFollowsTheHostClock(t *testing.T) {
	c := newCluster(t, setup{kernel: true, storages: []storage{nfs}, guests: []*guest{{id: 100, storage: nfs}}})
	hostKernel := c.run(spare, "cat", "/proc/cmdline")
	require.NotEqual(t, hostKernel, c.run(victim, "cat", "/proc/cmdline"), "a container would set the clock of the host")

	for _, step := range []string{"-2 minutes", "+2 minutes"} {
		c.run(victim, "date", "--set", step)
		c.eventually("the clock is corrected after a step of "+step, func() (bool, error) {
			const tolerance = 3 // seconds
			earliest := time.Now().Unix() - tolerance
			shown, err := strconv.ParseInt(strings.TrimSpace(c.run(victim, "date", "+%s")), 10, 64)
			latest := time.Now().Unix() + tolerance
			return earliest <= shown && shown <= latest, err
		})
		c.awaitAllClear()
	}
	c.awaitLife(c.guests...)
	c.requireUntouched(c.guests...)
}
