package watchdog

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestLoadFindsOrMakesTheDevice(t *testing.T) {
	for name, test := range map[string]struct {
		exists  bool
		module  string
		fails   bool // modprobe
		appears time.Duration
		want    []string // the programs run and the messages
		problem string
	}{
		"it is there":   {exists: true},
		"the default":   {want: []string{"modprobe -q softdog"}},
		"a module":      {module: "ipmi_watchdog", want: []string{"Loading watchdog module 'ipmi_watchdog'", "modprobe -q ipmi_watchdog"}},
		"with options":  {module: "softdog soft_noboot=1", want: []string{"Loading watchdog module 'softdog soft_noboot=1'", "modprobe -q softdog soft_noboot=1"}},
		"it takes time": {appears: 3 * time.Second, want: []string{"modprobe -q softdog"}},
		"it takes too long": {
			appears: time.Hour, want: []string{"modprobe -q softdog"},
			problem: "does not exist after modprobe -q softdog: set WATCHDOG_MODULE in /etc/default/pve-ha-manager to the driver of this machine's watchdog",
		},
		"no such module": {
			module: "nodog", fails: true, appears: time.Second,
			want:    []string{"Loading watchdog module 'nodog'", "modprobe -q nodog", "modprobe -q nodog failed: exit status 1"},
			problem: "does not exist after modprobe -q nodog",
		},
	} {
		t.Run(name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "watchdog")
			create := func() { require.NoError(t, os.WriteFile(path, nil, 0o600)) }
			if test.exists {
				create()
			}
			var got []string
			waited := time.Duration(0)
			err := Loader{
				Path: path, Module: test.module,
				Log: func(text string) { got = append(got, text) },
				Run: func(name string, args ...string) error {
					for _, a := range args {
						name += " " + a
					}
					got = append(got, name)
					if test.fails {
						return errors.New("exit status 1")
					}
					if test.appears == 0 {
						create()
					}
					return nil
				},
				Sleep: func(d time.Duration) {
					waited += d
					if waited >= test.appears {
						create()
					}
				},
			}.Load()
			require.Equal(t, test.want, got)
			if test.problem == "" {
				require.NoError(t, err)
				require.Less(t, waited, test.appears+time.Second)
			} else {
				require.ErrorContains(t, err, test.problem)
				require.LessOrEqual(t, waited, appearTimeout)
			}
		})
	}
}

func TestLoadRunsARealProgram(t *testing.T) {
	err := Loader{Path: filepath.Join(t.TempDir(), "watchdog"), Module: "no-such-watchdog-driver", Log: func(string) {}}.Load()
	require.ErrorContains(t, err, "does not exist after modprobe -q no-such-watchdog-driver")
}
