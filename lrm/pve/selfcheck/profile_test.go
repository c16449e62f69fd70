package selfcheck

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/watchdogmux/wdconfig"
)

type profileSource struct {
	text      string
	err       error
	isQuorate bool
}

func (s profileSource) Quorate(context.Context) (bool, error) { return s.isQuorate, nil }

func (s profileSource) Read(context.Context, string) ([]byte, error) { return []byte(s.text), s.err }

func TestProfileCopyFollowsOnlyWhatIsKnown(t *testing.T) {
	for name, c := range map[string]struct {
		source profileSource
		want   string
	}{
		"changed":        {profileSource{text: "default\n", isQuorate: true}, "default"},
		"removed":        {profileSource{err: fs.ErrNotExist, isQuorate: true}, "default"},
		"not mounted":    {profileSource{err: fs.ErrNotExist}, "fast"},
		"without quorum": {profileSource{text: "default\n"}, "fast"},
		"unreadable":     {profileSource{err: store.ErrTimeout, isQuorate: true}, "fast"},
		"not understood": {profileSource{text: "fastest\n", isQuorate: true}, "fast"},
	} {
		t.Run(name, func(t *testing.T) {
			local := &ProfileCopy{
				Cluster: profileSource{text: "fast\n", isQuorate: true}, Path: filepath.Join(t.TempDir(), "profile"), Log: func(ha.Entry) {},
			}
			local.Update(t.Context())
			require.Equal(t, "fast", wdconfig.ReadInherited(local.Path))
			local.Cluster = c.source
			local.Update(t.Context())
			require.Equal(t, c.want, wdconfig.ReadInherited(local.Path))
		})
	}
}

func TestProfileCopyIsRepeatedAfterAFailure(t *testing.T) {
	obstacle := filepath.Join(t.TempDir(), "state")
	require.NoError(t, os.WriteFile(obstacle, nil, 0o600))
	var logged []ha.Level
	local := &ProfileCopy{
		Cluster: profileSource{text: "fast\n", isQuorate: true}, Path: filepath.Join(obstacle, "profile"),
		Log: func(e ha.Entry) { logged = append(logged, e.Level) },
	}
	m := newMachine(t)
	m.cfg.Profile = local
	m.prints(t, `{"watchdog":{}}`)
	failing := m.inputs(t.Context())
	require.Equal(t, failing, m.inputs(t.Context()))
	m.update(t.Context())
	require.Contains(t, m.Report().Watchdog.CopyFailure, "not a directory")

	require.NoError(t, os.Remove(obstacle))
	require.NotEqual(t, failing, m.inputs(t.Context()))
	m.update(t.Context())
	require.Empty(t, m.Report().Watchdog.CopyFailure)
	require.Equal(t, "fast", wdconfig.ReadInherited(local.Path))
	require.Equal(t, []ha.Level{ha.LevelWarning, ha.LevelInfo}, logged)
}
