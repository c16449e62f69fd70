package systemd

import (
	"os"
	"path/filepath"
	"testing"

	"pveha/testbed/kit/systemdtest"

	"github.com/stretchr/testify/require"
)

func TestUnitsBusy(t *testing.T) {
	b := systemdtest.Start(t)
	for name, c := range map[string]struct {
		active string
		job    uint32
		shown  string // by systemctl
		busy   bool
	}{
		"never started":     {active: "inactive", shown: "ActiveState=inactive\n"},
		"failed":            {active: "failed", shown: "ActiveState=failed\n"},
		"runs":              {active: "active", shown: "ActiveState=active\n", busy: true},
		"stops":             {active: "deactivating", job: 7, shown: "Job=7\nActiveState=deactivating\n", busy: true},
		"about to be begun": {active: "inactive", job: 7, shown: "ActiveState=inactive\nJob=7\n", busy: true},
		"begins":            {active: "activating", shown: "ActiveState=activating\n", busy: true},
		"a job of long ago": {active: "inactive", shown: "Job=\nActiveState=inactive\n"},
	} {
		t.Run(name, func(t *testing.T) {
			b.SetUnits(map[string]systemdtest.Unit{"other": {Active: "inactive"}, "x": {Active: c.active, Job: c.job}})
			busy, err := busOnly(b.Address).Busy(t.Context(), "other", "x")
			require.NoError(t, err)
			require.Equal(t, c.busy, busy)

			s := busOnly("unix:path=/nowhere/bus")
			s.systemctl = []string{filepath.Join(t.TempDir(), "systemctl")}
			script := "#!/bin/sh\n[ \"$*\" = 'show --property=ActiveState,Job other x' ] && printf 'ActiveState=inactive\\n\\n" + c.shown + "'\n"
			require.NoError(t, os.WriteFile(s.systemctl[0], []byte(script), 0o755))
			busy, err = s.Busy(t.Context(), "other", "x")
			require.NoError(t, err)
			require.Equal(t, c.busy, busy)
		})
	}
	_, err := busOnly("unix:path=/nowhere/bus").Busy(t.Context(), "x")
	var typed *Error
	require.ErrorAs(t, err, &typed)
}
