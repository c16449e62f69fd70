package fenceagent

import (
	"context"
	"encoding/xml"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
)

// described returns metadata as that of fence-agents 4.12: an agent with "ipmi", "redfish" or
// "ilo" in its name has one machine for each address.
func described(agent string) (*Metadata, error) {
	var b strings.Builder
	add := func(name, former, getopt, kind, byDefault string) {
		fmt.Fprintf(&b, `<parameter name=%q obsoletes=%q><getopt mixed=%q/><content type=%q default=%q/></parameter>`, name, former, getopt, kind, byDefault)
	}
	add("ip", "ipaddr", "-a, --ip=[ip]", "string", "")
	add("password", "passwd", "-p, --password=[password]", "string", "")
	add("username", "login", "-l, --username=[name]", "string", "")
	add("ssl_insecure", "", "--ssl-insecure", "boolean", "")
	for name, seconds := range map[string]string{"delay": "0", "login_timeout": "5", "power_wait": "2", "power_timeout": "20"} {
		add(name, "", "", "second", seconds)
	}
	plug := "plug"
	switch agent {
	case "fence_none":
		return nil, os.ErrNotExist
	case "fence_slow":
		return nil, nil
	case "fence_own":
		plug = "outlet"
	case "fence_ipmilan", "fence_ilo4":
		add("ipport", "", "-u, --ipport=[port]", "integer", "623")
		add("lanplus", "", "-P, --lanplus", "boolean", map[string]string{"fence_ipmilan": "0", "fence_ilo4": "1"}[agent])
		add("target", "", "", "string", "")
		add(portAsIP, "", "", "boolean", "")
	case "fence_redfish", "fence_powerman":
		add("ipport", "", "-u, --ipport=[port]", "integer", "443")
		add(portAsIP, "", "", "boolean", "")
	default:
		add("switch", "", "", "string", "")
		add(missingAsOff, "", "", "boolean", map[string]string{"fence_zvmip": "1"}[agent])
	}
	add(plug, "port", "-n, --plug=[id]", "string", "")
	m := &Metadata{Name: agent}
	return m, xml.Unmarshal([]byte("<a><parameters>"+b.String()+"</parameters></a>"), m)
}

func parsed(t *testing.T, text string) *hacfg.Fence {
	f, err := hacfg.ParseFenceStrictly("", []byte(text))
	require.NoError(t, err)
	return f
}

func TestReviewOfDevices(t *testing.T) {
	t.Run("two nodes on one target have no device", func(t *testing.T) {
		// The calls of one group switch the same thing, and those of different groups do not.
		groups := [][]string{
			{
				"ipmilan ip=192.0.2.1", "ipmilan ipaddr=192.0.2.1 p=secret", "ilo4 a=192.0.2.001 l=other P", "ipmilan ip=192.0.2.1 ipport=623",
				"redfish ip=::ffff:192.0.2.1", "redfish ip=192.0.2.1 u=443 ssl_insecure delay=1", "ipmilan port_as_ip plug=192.0.2.1",
				"ipmilan ip=192.0.2.9 ip=192.0.2.1", "ipmilan ip=192.0.2.1 target=0x82",
			},
			{"ipmilan ip=192.0.2.1 ipport=6231", "ilo4 ip=192.0.2.1 u=06231"},
			{"ipmilan ip=192.0.2.10"},
			{"ipmilan ip=192.0.2.2 target=0x82", "ipmilan ip=192.0.2.2"},
			{"ipmilan ip=192.0.2.3 target=0x82"},
			{"ipmilan ip=192.0.2.3 target=0x84"},
			{"ipmilan ip=BMC.example", "redfish ip=bmc.example."},
			{"ipmilan ip=2001:db8::1", "redfish ip=[2001:DB8:0::1]"},
			{"apc ip=pdu plug=1", "apc_snmp ip=PDU port=01", "apc ip=pdu n=7,1 switch=1"},
			{"apc ip=pdu plug=10"},
			{"apc ip=pdu"},
			{"powerman ip=pdu plug=2"},
			{"own ip=own outlet=1 p=secret", "own ip=own outlet=1 p=other l=other"},
			{"own ip=own outlet=2"},
		}
		for i, group := range groups {
			for j, other := range groups {
				for _, a := range group {
					for _, b := range other {
						text := fmt.Sprintf("device a fence_%s\nconnect a node=n1 delay=0\ndevice b fence_%s\nconnect b node=n2 delay=0\n", a, b)
						r := Check(parsed(t, text), described)
						require.Equal(t, i == j, r.Usable.Levels("n1") == nil, text)
						require.Equal(t, i == j, r.Usable.Levels("n2") == nil, text)
						require.NotContains(t, fmt.Sprint(r.Faults), "secret")
					}
				}
			}
		}
	})

	t.Run("device that cannot confirm a power-off is unusable", func(t *testing.T) {
		for device, want := range map[string]string{
			"ipmilan ip=a plug=1":                "ignores 'plug'",
			"redfish ip=a port=1 port_as_ip=0":   "ignores 'plug'",
			"dummy ip=a":                         "switches nothing",
			"crosslink ip=a":                     "ping",
			"zvmip ip=a missing_as_off=0":        "does not exist",
			"virsh ip=a missing_as_off":          "wrong plug",
			"none ip=a":                          "not exist",
			"ipmilan -a a -p secret":             "without dashes",
			"ipmilan --ip=a --password=secret":   "without dashes",
			"ipmilan ip = a password = secret":   "no space",
			"ipmilan ip=a password=top secret":   "needs quotes",
			"ipmilan ip=left":                    "same BMC or outlet as 'n2' in line 5",
			"apc ip=right plug=1":                "second power supply",
			"virsh ip=a plug=1 missing_as_off=0": "",
			"slow ip=a unknown=1":                "",
		} {
			r := Check(parsed(t, "device d:1 fence_"+device+"\nconnect d:1 node=n1 delay=0\ndevice d:2 fence_apc plug=1\n"+
				"connect d:2 node=n1 ip=right\nconnect d:2 node=n2 ip=left\ndevice e fence_apc ip=e\nconnect e node=n1 plug=1\n"), described)
			if want == "" {
				require.Empty(t, r.Faults, device)
				continue
			}
			require.ErrorContains(t, r.Fault("d", "n1").Err, want, device)
			require.NotContains(t, fmt.Sprint(r.Faults), "secret")
			levels := r.Usable.Levels("n1")
			require.Len(t, levels, 1, "no part of it is left, but the next device is")
			require.Equal(t, "e", levels[0].Device)
			require.Equal(t, strings.Contains(want, "'n2'"), r.Usable.Levels("n2") == nil, device)
		}
	})

	t.Run("agent that is not known yet can share a target", func(t *testing.T) {
		r := Check(parsed(t, "device a fence_slow x=1\nconnect a node=n1 ipaddr=a\ndevice b fence_ipmilan P\nconnect b node=n2 ip=a\n"), described)
		require.Empty(t, r.Usable.Levels("n2"))
	})

	t.Run("flag that is off stays off", func(t *testing.T) {
		for agent, want := range map[string]map[string]string{"fence_ipmilan": {}, "fence_ilo4": {"lanplus": "0"}} {
			meta, err := described(agent)
			require.NoError(t, err)
			for _, off := range []string{"0", "no", "OFF", "false"} {
				options, errs := meta.options([]string{"ssl_insecure", "ssl_insecure=" + off, "P=0"})
				require.Empty(t, errs)
				require.Equal(t, want, options)
			}
		}
	})

	t.Run("times of an agent are compared with the timeout", func(t *testing.T) {
		meta, err := described("fence_ipmilan")
		require.NoError(t, err)
		require.Empty(t, meta.Slowness([]string{"delay=3"}, 30))
		require.Contains(t, meta.Slowness([]string{"delay=40"}, 30), "add up to 67 s")
		require.Empty(t, meta.Slowness([]string{"delay=40"}, 67))
		require.Contains(t, meta.Slowness(nil, 10), "killed after 10 s")
	})

	t.Run("vague off is no off", func(t *testing.T) {
		c := call(fence.Status, "plug=off")
		c.Agent = "fence_virsh"
		require.Equal(t, fence.Answer{SeemsOff: true}, renamed(t, c.Agent, "").Run(t.Context(), c))
	})

	t.Run("nothing runs for an unusable device that was not known in time", func(t *testing.T) {
		pipe := filepath.Join(t.TempDir(), "pipe")
		require.NoError(t, syscall.Mkfifo(pipe, 0o600))
		r := renamed(t, "fence_test", "[ ! -p "+pipe+" ] || cat "+pipe)
		f := parsed(t, "device d fence_test ip=1\nconnect d node=a plug=off\nconnect d node=b plug=off\nconnect d node=c plug=on\n")
		ctx, cancel := context.WithCancel(t.Context())
		require.Empty(t, r.Known(ctx, f).Faults, "it returns although the agent hangs")
		cancel()
		r.Wait()
		require.NoError(t, os.Remove(pipe))

		ask := func(node, as string, action fence.AgentAction) fence.Answer {
			run := r.Start(t.Context(), f, fence.Call{FenceCommand: f.Commands(node, 0)[0], Node: as, Action: action, Timeout: 600}, func() {})
			r.Wait()
			answer, _ := run.Answer()
			return answer
		}
		require.ErrorContains(t, ask("a", "a", fence.Status).Err, "same BMC or outlet")
		require.ErrorContains(t, ask("b", "b", fence.Off).Err, "same BMC or outlet")
		require.ErrorContains(t, ask("c", "a", fence.Off).Err, "has changed")
		require.Equal(t, fence.Answer{}, ask("c", "c", fence.Status))
		require.Len(t, r.Known(t.Context(), f).Faults, 2)
	})
}

// renamed returns a runner with the agent of testdata under another name. It runs first before it
// does anything.
func renamed(t *testing.T, name, first string) *Runner {
	script, err := os.ReadFile("testdata/fence_test")
	require.NoError(t, err)
	dir := t.TempDir()
	text := "#!/bin/sh\n" + first + "\n" + strings.ReplaceAll(string(script), "fence_test", name)
	require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700))
	return &Runner{Dirs: []string{dir}}
}
