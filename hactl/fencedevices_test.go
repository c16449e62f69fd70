package hactl

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/internal/cli"
)

func TestCommandsIgnoreUnusableDevices(t *testing.T) {
	for line, want := range map[string]string{
		"connect a node=node1 plug=on # upper rack":                                                  "",
		"connect a node=node1 -n on -p secret":                                                       "without dashes",
		"connect a node=node1 plug=on\ndevice b fence_test ipaddr=1\nconnect b node=node2 n=ON p=no": "same BMC or outlet",
	} {
		m := fencedLab(t)
		m.Files["ha/manager_status"] = strings.Replace(m.Files["ha/manager_status"], `"node2":"fence"`, `"node2":"online"`, 1)
		m.Files["ha/fence.cfg"] = "device a fence_test ip=1 password=secret\n" + line + "\n"
		m.proveDevices(t)
		lint, test, status := m.call("lint").stdout, m.call("fence", "test", "node1"), m.call("fence", "status", "--json").stdout
		require.NotContains(t, lint+test.stdout+status, "secret")
		require.Equal(t, want == "", test.exit == cli.ExitOK, line)
		require.Equal(t, want == "", strings.Contains(strings.Join(strings.Fields(status), ""), `"proof":"device"`), status)
		if want != "" {
			require.Regexp(t, `fence.cfg:2: device 'a' is unusable: .*`+want, lint)
			require.Regexp(t, `^a: UNUSABLE: line 2: .*`+want, test.stdout)
			require.Regexp(t, `node1: a: UNUSABLE: line 2: .*`+want, m.call("fence", "status").stdout)
		}
	}
}
