package watchdog

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func TestIPMIIsKnownByTheParametersOfItsModule(t *testing.T) {
	for action, harmless := range map[string]string{
		"reset": "", "power_cycle": "", "power_off": "",
		"none": "the action of ipmi_watchdog is 'none'", "": "the action of ipmi_watchdog cannot be read",
	} {
		k := &fakeKernel{identity: "IPMI"}
		config := machine(t, softdog()) // the watchdog class does not have it
		dir := filepath.Join(config.Modules, "ipmi_watchdog", "parameters")
		require.NoError(t, os.MkdirAll(dir, 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(dir, "nowayout"), []byte("N\n"), 0o600))
		if action != "" {
			require.NoError(t, os.WriteFile(filepath.Join(dir, "action"), []byte(action+"\n"), 0o600))
		}
		d, err := open(config, k)
		require.NoError(t, err)
		require.Equal(t, harmless, d.Info().Harmless)
		require.Equal(t, No, d.Info().NoWayOut)
		require.False(t, d.Info().StopsOnClose())
	}
}

func TestPretimeoutIsSwitchedOffAndReadBack(t *testing.T) {
	for name, test := range map[string]struct {
		set  func(*fakeKernel) error
		left time.Duration
	}{
		"like hpwdt": {set: func(k *fakeKernel) error { k.pretimeout = 0; return nil }},
		"ignored":    {set: func(*fakeKernel) error { return nil }, left: 9 * time.Second},
		"like ipmi_watchdog if the BMC refuses": {
			set: func(k *fakeKernel) error { k.pretimeout = 0; return unix.EINVAL }, left: 9 * time.Second,
		},
	} {
		k := softdog()
		k.pretimeout, k.setPretimeout = 9, test.set
		d, err := open(machine(t, k), k)
		require.NoError(t, err)
		require.Equal(t, 9*time.Second, d.Info().OldPretimeout, name)
		require.Equal(t, test.left, d.Info().Pretimeout, name)
	}
}
