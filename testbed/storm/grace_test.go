package storm

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/storm/scenario"
)

// A master does not anticipate a longer grace period, so a daemon that has published one keeps it.
func TestGracePeriodGrowsOnlyInANewDaemon(t *testing.T) {
	b := setup{"fast", scenario.Native, scenario.Native, hacfg.FencingWatchdog, false}.start(t)
	n := b.standby()
	text, err := n.Emu.IPC().Config(store.CorosyncFile)
	require.NoError(t, err)
	require.NoError(t, n.Emu.Write(store.CorosyncFile, append(text, "totem {\ntoken: 11000\n}\n"...)))
	b.pass(time.Minute)
	require.Equal(t, ha.Timeouts{Grace: 0, Client: 60, Device: 5}.SelfFenceTimeout(), b.audit.SelfFenceTimeout(n))

	n.LRM.Terminate()
	b.pass(5 * time.Minute)
	require.Equal(t, ha.Timeouts{Grace: 20, Client: 60, Device: 5}.SelfFenceTimeout(), b.audit.SelfFenceTimeout(n), b.log())
}
