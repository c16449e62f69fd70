package bed

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/lrm/agent"
	"pveha/testbed/kit/await"
)

func TestMain(m *testing.M) {
	runStandIn()
	os.Exit(m.Run())
}

// The simulated server uses the protocol of the agent.
func TestStandInServes(t *testing.T) {
	dir, err := os.MkdirTemp("", "bed") // a short path, for the socket
	require.NoError(t, err)
	defer os.RemoveAll(dir)
	self, err := os.Executable()
	require.NoError(t, err)
	program, socket := filepath.Join(dir, standInAction), filepath.Join(dir, "socket")
	require.NoError(t, os.Symlink(self, program))
	agent.NewForkServer(agent.ForkServerConfig{Action: []string{program}, Socket: socket}).Announce()

	a := agent.New(agent.Config{Node: "no-such-node", Action: []string{"false"}, ForkServer: socket, LockDir: dir})
	await.True(t, "an answer", func() bool { // a slow machine may need several tries
		err := a.Shutdown("ct:200", "0")
		require.Error(t, err)
		return err.Error() == "CT 200 not running"
	})
	require.FileExists(t, filepath.Join(dir, "ct-200.action"))
}
