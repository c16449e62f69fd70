package drain_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/store"
)

func TestSettlingTimeOfARun(t *testing.T) {
	for words, want := range map[string]ha.Seconds{"cluster reboot": 300, "cluster reboot --settle 0": 0, "node drain node2": 0} {
		withCluster(t, 3, func(c *cluster) {
			c.says(0, words+" --detach")
			require.Equal(t, want, c.stored(store.DrainFile).Options.Settle, words)
			c.settle()
		})
	}
	withCluster(t, 3, func(c *cluster) {
		c.says(1, "cluster reboot --step --settle 20")
		c.says(255, "cluster reboot --resume --upgrade", "--resume does not go with --upgrade")
		c.says(255, "cluster reboot --cancel --settle 0", "--cancel does not go with --settle")
		c.says(1, "cluster reboot --resume")
		require.EqualValues(t, 20, c.stored(store.DrainFile).Options.Settle)
		c.says(0, "cluster reboot --resume --settle 0 --detach")
		require.Zero(t, c.stored(store.DrainFile).Options.Settle)
		c.says(255, "cluster reboot --resume --settle 5", "takes new options only when it has halted")
		c.settle()
	})
}
