package fenceagent

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMistakes(t *testing.T) {
	hosts := Hosts{Nodes: []string{"n1", "n2", "3"}, Addresses: map[string][]netip.Addr{"n1": {netip.MustParseAddr("2001:db8::1")}}}
	for device, want := range map[string]string{
		"ipmilan p=x ip=192.0.2.1 ipport=65535":  "",
		"ipmilan p=x ip=bmc_1.example.org.":      "",
		"ipmilan p=x ip=n1.ipmi.example.org":     "",
		"ipmilan p=x ip=fe80::1%eth0":            "",
		"redfish p=x ip=[2001:db8::2]":           "",
		"redfish p=x ip=bmc:8443":                "",
		"amt p=x ip=n1":                          "",
		"sbd plug=n1":                            "",
		"apc_snmp ip=pdu plug=3":                 "",
		"ipmilan p=x ip='https://192.0.2.1/ x'":  "ip",
		"ipmilan p=x ip='bmc x'":                 "ip",
		"ipmilan p=x ip=192.0.2.300":             "ip",
		"ipmilan p=x ip=192.0.2.011":             "ip",
		"ipmilan p=x ip=192.0.2":                 "ip",
		"ipmilan p=x ip=192.0.2.1/24":            "ip",
		"ipmilan p=x ip=0.0.0.0":                 "ip",
		"ipmilan p=x ip=bmc:623":                 "ip",
		"redfish p=x ip=bmc:99999":               "ip",
		"ipmilan p=x ip=N1":                      "ip",
		"redfish p=x ip=[2001:db8:0::1]":         "ip",
		"ipmilan p=x ip=bmc ipport=0":            "ipport",
		"ipmilan p=x ip=bmc ipport=65536":        "ipport",
		"ipmilan p=x ip=bmc power_wait=2.5":      "power_wait",
		"ipmilan p=x ip=bmc l=seventeen-letters": "username",
		"ilo4 ip=bmc":                            "username password",
		"redfish ip=bmc l=fence":                 "password",
		"sbd plug=n2":                            "plug",
	} {
		f := parsed(t, "device d fence_"+device+"\nconnect d node=n1\n")
		part := f.Devices["d"].Parts["1"]
		meta, err := described(part.Agent)
		require.NoError(t, err)
		var parameters []string
		for _, mistake := range meta.Mistakes(part, hosts) {
			parameters = append(parameters, mistake.Parameter)
		}
		require.Equal(t, want, strings.Join(parameters, " "), device)
		require.Empty(t, Check(f, described).Faults, "%s stays in use", device)
	}
}
