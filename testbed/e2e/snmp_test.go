//go:build e2e

package e2e

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/crm/fenceagent"
	"pveha/testbed/kit/await"
)

// pduConfig makes snmpd a MasterSwitch of APC with one outlet, which is named n1 and is on.
const pduConfig = `rwcommunity %s
createUser fence SHA %q AES %q
rwuser fence priv
override -rw .1.3.6.1.4.1.318.1.1.4.4.2.1.3.1 integer 1
override .1.3.6.1.4.1.318.1.1.4.4.2.1.4.1 octet_str n1
`

// startPDU runs snmpd until the end of the test, and returns its port.
func startPDU(t *testing.T, config string) string {
	free, err := net.ListenPacket("udp", "127.0.0.1:0")
	require.NoError(t, err)
	require.NoError(t, free.Close())
	address, dir := free.LocalAddr().String(), t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "config"), []byte(config), 0o600))
	snmpd := exec.CommandContext(t.Context(), "snmpd", "-f", "-C", "-c", "config", "-I", "-smux", "-Lf", "log", "--persistentDir="+dir, address)
	snmpd.Dir = dir
	require.NoError(t, snmpd.Start(), "install the packages snmp and snmpd")
	t.Cleanup(func() { _ = snmpd.Wait() }) // it was killed
	await.True(t, "snmpd listens", func() bool {
		log, _ := os.ReadFile(filepath.Join(dir, "log")) // it may not exist yet
		return strings.Contains(string(log), "NET-SNMP version")
	})
	_, port, err := net.SplitHostPort(address)
	require.NoError(t, err)
	return port
}

// snmpSpy takes the place of each tool, and saves what /proc shows of all processes.
const snmpSpy = `#!/bin/sh
cat /proc/[0-9]*/cmdline /proc/[0-9]*/environ >>"${0%/*}/seen" 2>/dev/null
exec /usr/bin/"${0##*/}" "$@"
`

// Debian's fence_apc_snmp and SNMP tools switch an outlet of snmpd. The test runs alone,
// because the tools give a device only some seconds.
func TestAgentForSNMP(t *testing.T) {
	secret, dir := newPassword(), t.TempDir()
	auth, priv := secret+` "a\b' #`, secret+" priv"
	common := []string{"ip=127.0.0.1", "shell_timeout=100", "ipport=" + startPDU(t, fmt.Sprintf(pduConfig, secret, auth, priv))}
	for _, tool := range []string{"snmpget", "snmpset", "snmpwalk"} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, tool), []byte(snmpSpy), 0o700))
		common = append(common, tool+"_path="+filepath.Join(dir, tool))
	}
	var agents fenceagent.Runner
	for version, login := range map[string][]string{
		"1":  {"community=" + secret},
		"2c": {"community=" + secret},
		"3":  {"username=fence", "snmp_auth_prot=SHA", "snmp_priv_prot=AES", "password=" + auth, "snmp_priv_passwd_script=echo '" + priv + "'"},
	} {
		t.Run("version "+version, func(t *testing.T) {
			call := func(plug string, action fence.AgentAction) fence.Answer {
				args := slices.Concat(common, login, []string{"snmp_version=" + version, "plug=" + plug})
				command := hacfg.FenceCommand{Agent: "fence_apc_snmp", Args: args}
				return agents.Run(t.Context(), fence.Call{FenceCommand: command, Action: action, Timeout: 300})
			}
			require.Equal(t, fence.Answer{}, call("n1", fence.Status))
			require.NoError(t, call("n1", fence.Off).Err)
			require.Equal(t, fence.Answer{SeemsOff: true}, call("1", fence.Status))
			require.NoError(t, call("n1", fence.On).Err)
			require.Error(t, call("9", fence.Status).Err, "an outlet that does not exist is not off")
		})
	}
	seen, err := os.ReadFile(filepath.Join(dir, "seen"))
	require.NoError(t, err)
	require.True(t, bytes.Contains(seen, []byte("snmpset\x00-m")), "the spy has seen the arguments")
	require.False(t, bytes.Contains(seen, []byte(secret)), "a secret was in /proc")
}
