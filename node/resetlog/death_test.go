package resetlog

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/watchdogmux/expiry"
)

// panics leaves a trace where the Go runtime would.
func (m *machine) panics() {
	path := filepath.Join(m.dir, "crashes", "pve-ha-lrm.output")
	require.NoError(m.t, os.MkdirAll(filepath.Dir(path), 0o700))
	require.NoError(m.t, os.WriteFile(path, []byte("panic: no such guest\n\ngoroutine 1\n"), 0o600))
	require.NoError(m.t, os.Chtimes(path, m.config.Now(), m.config.Now()))
}

func (m *machine) survivesPanic() {
	m.panics()
	m.seconds.Add(2)
	m.restart(nil)
	m.Inherit(0)
}

func TestHowADaemonDied(t *testing.T) {
	const killed = "pve-ha-lrm had died without a stack trace, so it was probably killed"
	for name, c := range map[string]struct {
		end  func(*machine)
		why  expiry.Why
		want string
	}{
		"panic":                   {(*machine).panics, expiry.Died, "pve-ha-lrm had died of a defect (panic: no such guest)"},
		"kill":                    {func(*machine) {}, expiry.Died, killed},
		"exit":                    {func(m *machine) { m.Stop() }, expiry.Died, "pve-ha-lrm had exited without closing it"},
		"kill after a panic":      {(*machine).survivesPanic, expiry.Died, killed},
		"hang after a panic":      {(*machine).survivesPanic, expiry.Silent, "pve-ha-lrm had stopped updating it"},
		"power cut after a panic": {(*machine).survivesPanic, "", unknown},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t)
			m.arm()
			m.roundAfter(1)
			c.end(m)
			if c.why != "" {
				expire(t, m.dir, m.boot, c.why, "pve-ha-lrm")
				c.want = "the watchdog expired at 2026-11-22 10:01:00, as " + c.want
			}
			m.reboot()
			require.Equal(t, c.want, m.UnplannedBoot().Cause)
		})
	}
}
