//go:build e2e

package e2e

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// By load the guest would go to the node without guests.
func TestGuestAvoidsTheNodeWithoutItsStorage(t *testing.T) {
	t.Parallel()
	c := newCluster(t, map[string]string{"vm:100": "n1", "vm:101": "n3", "vm:102": "n3"})
	c.connectSSH()
	require.Contains(t, c.run("n2", "ha-manager", "explain", "vm:100"), "the loss or maintenance of 'n1': to 'n2'")
	files, err := c.files()
	require.NoError(t, err)
	require.NoError(t, files.Write("storage.cfg", []byte("nfs: san\n\tserver 192.0.2.9\n\texport /vms\n\tcontent images\n\tnodes n1,n3\n")))
	require.NoError(t, files.Write(configOf("n1", "vm:100"), []byte("name: vm100\nscsi0: san:100/vm-100-disk-0.raw,size=8G\n")))
	require.Contains(t, c.run("n1", "ha-manager", "explain", "vm:100"), "to 'n3'; 'n2' is passed over")

	cut := time.Now()
	c.Node("n1").PowerCut()
	c.elsewhere("vm:100", "n1", cut)
	c.settle()
	require.Equal(t, "n3", c.place("vm:100"))
	notes, err := c.Ledger.Notes()
	require.NoError(t, err)
	for _, n := range notes {
		require.NotEqual(t, "n2", n.Node, n)
	}
	reported := c.historyShows("n3", "vm:100", "moved vm:100 n1>n3 (recovery)")
	require.Contains(t, reported[0].Text, "n2 was passed over: storage 'san' is not enabled there")
}
