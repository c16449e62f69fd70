package hactl

import (
	"maps"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/internal/cli"
	"pveha/internal/store"
)

func TestEvidentMistakesInADeviceAreRefused(t *testing.T) {
	for call, want := range map[string]string{
		"set ipmi node=node1 ip=192.0.2.300":                "ip-of-node1: must have four numbers",
		"set ipmi node=node1 ip=192.0.2.1":                  "ip-of-node1: is the address of node 'node1' itself",
		"set ipmi node=node1 ip=192.0.2.1O1":                "ip-of-node1: must have four numbers",
		"set ipmi node=node1 ip=bmc1 node=node1 ip=bmc2":    "ip-of-node1: is given twice",
		"set ipmi ipport=99999":                             "ipport: must be a port",
		"set ipmi power_wait=2.5":                           "power_wait: must be a number of seconds, without a fraction",
		"add pdu fence_test ip=https://pdu/":                "ip: must be only a host name",
		"add pdu fence_test ip=pdu node=node1 plug=node2":   "plug-of-node1: names node 'node2'",
		"add pdu fence_test ip=192.0.2.1 node=node1 plug=1": "ip: is the address of node 'node1' itself",
	} {
		t.Run(call, func(t *testing.T) {
			m := deviceLab(t)
			m.Files[store.CorosyncFile] = "nodelist {\nnode {\nname: node1\nring0_addr: 192.0.2.1\n}\n}\n"
			m.Files[store.FenceFile] = "device ipmi fence_bmc P\nconnect ipmi node=node1 ip=192.0.2.11\n"
			before := maps.Clone(m.Files)
			a := m.pipe("", "fence device "+call)
			require.Equal(t, cli.ExitFailed, a.exit)
			require.Contains(t, a.stderr, want)
			require.Equal(t, before, m.Files)
		})
	}
}

func TestDeviceWithAnOldMistakeStaysInUse(t *testing.T) {
	m := deviceLab(t)
	m.Files[store.FenceFile] = "device ipmi fence_bmc P\nconnect ipmi node=node1 ip=192.0.2.11/24\n"
	require.Contains(t, m.call("lint").stdout, "fence.cfg:2: device 'ipmi': 'ip' must be only a host name")
	require.Empty(t, m.devices(t).Devices[0].Connections[0].Problem)

	m.must(t, "fence device set ipmi username=other")
	require.Contains(t, m.pipe("", "fence device set ipmi node=node1 ip=192.0.2.11/32").stderr, "ip-of-node1: must be only")
	m.must(t, "fence device set ipmi node=node1 ip=192.0.2.11")
	require.NotContains(t, m.call("lint").stdout, "'ip'")
}

func TestSecondChangeOfASecretWithTheSameDigestFails(t *testing.T) {
	for _, parameter := range []string{"password", "hexadecimal_kg"} { // in a private file, and in fence.cfg
		digestAfter := func(secrets ...string) string {
			m := deviceLab(t)
			m.mustPipe(t, "aa\n", "fence device add ipmi fence_bmc "+parameter+"=-")
			for _, secret := range secrets {
				call := "fence device set ipmi " + parameter + "=- --digest " + m.devices(t).Digest
				m.mustPipe(t, secret+"\n", call)
				require.Contains(t, m.pipe("ff\n", call).stderr, "detected modified configuration")
			}
			require.Equal(t, 1, strings.Count(m.Files[store.FenceFile], "#"))
			return m.devices(t).Digest
		}
		require.Equal(t, digestAfter("bb", "cc"), digestAfter("dd", "ee"), "the digest says nothing about a secret")
	}
}
