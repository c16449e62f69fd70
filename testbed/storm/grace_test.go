package storm

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/store"
)

// A master does not anticipate a longer grace period, so a daemon that has published one keeps it.
func TestGracePeriodGrowsOnlyInANewDaemon(t *testing.T) {
	b := setup{"fast", Native, Native, hacfg.FencingWatchdog, false}.start(t)
	n := b.slave()
	text, err := n.emu.IPC().Config(store.CorosyncFile)
	require.NoError(t, err)
	require.NoError(t, n.emu.Write(store.CorosyncFile, append(text, "totem {\ntoken: 11000\n}\n"...)))
	b.pass(time.Minute)
	require.Equal(t, ha.Timeouts{Grace: 0, Client: 60, Device: 5}.Promise(), b.audit.selfFenceTimeout(n))

	n.lrm.terminate()
	b.pass(5 * time.Minute)
	require.Equal(t, ha.Timeouts{Grace: 20, Client: 60, Device: 5}.Promise(), b.audit.selfFenceTimeout(n), b.story())
}
