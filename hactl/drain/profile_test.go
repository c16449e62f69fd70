package drain_test

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/hactl/drain/record"
	"pveha/internal/ha"
	"pveha/internal/store"
)

type plainTerminal struct{}

func (plainTerminal) Size() (columns, rows int) { return 0, 0 }

func (plainTerminal) Keys() (keys <-chan byte, release func(), err error) {
	return nil, nil, errors.ErrUnsupported
}

func TestWatchdogProfileOffersTheReboot(t *testing.T) {
	withCluster(t, 3, func(c *cluster) {
		c.addUsual()
		c.do(func() {
			c.files[store.WatchdogProfileFile] = "fast\n"
			for name, running := range map[string]ha.Timeouts{"node1": ha.DefaultTimeouts, "node2": ha.FastTimeouts, "node3": ha.DefaultTimeouts} {
				c.nodes[name].report = &ha.NodeReport{Watchdog: &ha.WatchdogReport{Inherited: "fast", Running: running.String()}}
			}
		})
		time.Sleep(time.Minute)
		before := c.places()
		const offer = "ha-manager cluster reboot --nodes node3,node1"
		require.NotContains(t, c.says(0, "watchdog profile fast", offer), "Run that now?", "there is no terminal")

		c.do(func() { c.typed = "y\n" })
		c.says(0, "watchdog profile fast", offer, "Run that now?", "no node is rebooted")
		c.do(func() { c.typed = "yes\n" })
		require.NotContains(t, c.says(0, "watchdog profile fast --dry-run", offer), "Run that now?")
		require.Nil(t, c.stored(store.DrainFile))

		c.says(0, "watchdog profile fast", "node3 has returned", "This node reboots now")
		require.Equal(t, record.Done, c.settle().State)
		require.Equal(t, []string{"node3", "node1"}, c.happened("reboot"))
		c.requireClean(before)
	})
}
