package crm

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
)

// runFor runs a CRM for so many seconds.
func (f *fake) runFor(t *testing.T, c *CRM, seconds ha.Seconds) {
	t.Helper()
	for end := f.now.Add(seconds); f.now < end; {
		mustIterate(t, c)
	}
}

func TestSplitBrainRisk(t *testing.T) {
	t.Run("no lock is evidence where the lost nodes may have quorum", func(t *testing.T) {
		for reason, uncertainty := range map[string]func(*fake){
			"with 'two_node: 1' in corosync.conf":       func(f *fake) { f.fencing.Corosync = hacfg.ParseCorosync([]byte("quorum {\ntwo_node: 1\n}\n")) },
			"the offline nodes have 2 of 3 votes":       func(f *fake) { f.members["node3"] = false },
			"the settings of the quorum cannot be read": func(f *fake) { f.fencingErr = errors.New("no answer") },
		} {
			t.Run(reason, func(t *testing.T) {
				f, _ := keeping(t, map[ha.SID]*ha.ServiceStatus{"vm:1": protectedOn("node2")})
				uncertainty(f)
				f.members["node2"] = false
				c := New(f, f.config())
				f.runFor(t, c, 600)
				require.Equal(t, ha.Started, f.manager.ServiceStatus["vm:1"].State)
				require.Equal(t, "node2", f.manager.ServiceStatus["vm:1"].Node)
				require.True(t, f.manager.AwaitsConfirmation("vm:1"))
				require.Contains(t, strings.Join(f.taken(), "\n"), "possible split-brain, recovery needs a fence device or 'ha-manager fence confirm' - "+reason)

				f.commands = fmt.Sprintf("fence-confirm node2 root@node1 %d\n", f.Now())
				f.runFor(t, c, 200)
				require.NotEqual(t, "node2", f.manager.ServiceStatus["vm:1"].Node, "a confirmation counts")
			})
		}
	})

	t.Run("lock is evidence again with a majority", func(t *testing.T) {
		f, _ := keeping(t, map[ha.SID]*ha.ServiceStatus{"vm:1": protectedOn("node2")})
		f.members["node2"], f.members["node3"] = false, false
		c := New(f, f.config())
		f.runFor(t, c, 300)
		require.True(t, f.manager.AwaitsConfirmation("vm:1"))
		f.members["node3"] = true
		f.runFor(t, c, 60)
		require.NotEqual(t, "node2", f.manager.ServiceStatus["vm:1"].Node)
		require.Empty(t, f.manager.Proofs.Waiting)
	})
}
