package packaging_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pveha/etcd/internal/settings"
)

// values returns the words of all lines of a unit that set a key.
func values(t *testing.T, unit, key string) (words []string) {
	t.Helper()
	text, err := os.ReadFile("units/" + unit + ".service")
	require.NoError(t, err)
	for line := range strings.Lines(string(text)) {
		if value, found := strings.CutPrefix(line, key+"="); found {
			words = append(words, strings.Fields(value)...)
		}
	}
	return words
}

func TestUnitsLeaveDaemonsTheirDependencies(t *testing.T) {
	needs := []string{"watchdog-mux.service", "pve-ha-node.service", "pve-ha-member.service", "dbus.service", "network.target"}
	assert.Subset(t, values(t, "pve-ha-crm", "After"), needs)
	assert.Subset(t, values(t, "pve-ha-lrm", "After"), append(needs, "pve-ha-crm.service"))
	for _, unit := range []string{"pve-ha-lrm", "pve-ha-crm", "watchdog-mux", "pve-ha-node", "pve-ha-member"} {
		assert.Contains(t, values(t, unit, "ConditionPathExists"), settings.Local.File(), unit)
		for _, key := range []string{"Requires", "Requisite", "BindsTo", "PartOf"} {
			assert.Empty(t, values(t, unit, key), unit)
		}
		if unit != "pve-ha-member" {
			assert.Contains(t, values(t, unit, "ConditionPathExists"), "!"+settings.Local.Joining(), unit)
		}
	}
	for _, unit := range []string{"pve-ha-node", "pve-ha-member"} {
		assert.Equal(t, []string{"always"}, values(t, unit, "Restart"), unit)
		assert.Equal(t, []string{"0"}, values(t, unit, "StartLimitIntervalSec"), unit)
	}
	assert.Equal(t, []string{"no"}, values(t, "watchdog-mux", "Restart"))
	assert.Equal(t, []string{"yes"}, values(t, "watchdog-mux", "RefuseManualStop"))
}

// script runs a script of the package with a systemctl that has all units in one state, and returns the calls
// that change something.
func script(t *testing.T, name, state string, args ...string) (calls string, err error) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("scripts", name))
	require.NoError(t, err)
	const systemctl = `systemctl() { if [ "$1" = show ]; then echo "$STATE"; else echo "$*"; fi; }` + "\n"
	const invoke = `invoke() { echo "if policy-rc.d allows: $*"; }` + "\n"
	body := strings.NewReplacer("/run/systemd/system", "/", "deb-systemd-invoke", "invoke").Replace(string(text))
	cmd := exec.Command("sh", append([]string{"-c", systemctl + invoke + body, name}, args...)...)
	cmd.Env = []string{"STATE=" + state}
	out, err := cmd.Output()
	return string(out), err
}

func TestScripts(t *testing.T) {
	for _, c := range []struct {
		script, state, args, calls string
		refused                    bool
	}{
		{"postinst", "inactive", "configure", "daemon-reload\n", false},
		{"postinst", "active", "configure 1", "daemon-reload\nif policy-rc.d allows: try-restart pve-ha-lrm.service pve-ha-crm.service pve-ha-node.service pve-ha-member.service\n", false},
		{"postinst", "enabled", "configure", "daemon-reload\nif policy-rc.d allows: start pve-ha-metrics.timer\n", false},
		{"postinst", "active", "abort-remove", "", false},
		{"prerm", "active", "upgrade 2", "", false},
		{"prerm", "active", "remove", "", true},
		{"prerm", "activating", "remove", "", true},
		{"prerm", "inactive", "remove", "stop pve-ha-metrics.timer pve-ha-metrics.service\nkill watchdog-mux.service\n", false},
	} {
		calls, err := script(t, c.script, c.state, strings.Fields(c.args)...)
		assert.Equal(t, c.calls, calls, c)
		assert.Equal(t, c.refused, err != nil, c)
	}
}
