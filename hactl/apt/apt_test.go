package apt

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/drain/record"
	"pveha/hactl/internal/sections"
)

func recorded(t *testing.T, name string) report {
	t.Helper()
	data, err := os.ReadFile("testdata/" + name + ".txt")
	require.NoError(t, err)
	r, err := sections.Parse(string(data) + "\n@@ end\n")
	require.NoError(t, err)
	return r
}

// The file is shortened from the answer of a Debian 12 that has the sources of Debian 13.
func TestChangeOfTheDebianRelease(t *testing.T) {
	updates := recorded(t, "release").updates()
	require.Equal(t, []string{"it would change the release of Debian from 12 to 13"}, updates.Refusals)
	var names []string
	for _, p := range updates.Packages {
		names = append(names, p.Name)
		require.Equal(t, p.Name == "libssl3t64", p.From == "", p)
		require.Equal(t, p.Name == "libssl3", p.To == "", p)
	}
	require.Equal(t, []string{"base-files", "libc6", "libssl3", "libssl3t64", "systemd"}, names)
}

func TestRefusals(t *testing.T) {
	for p, want := range map[record.Package]string{
		{Name: "base-files", From: "12.4+deb12u11", To: "12.4+deb12u12"}: "",
		{Name: "pve-manager", From: "9.1.9", To: "9.2.11"}:               "",
		{Name: "pve-manager", From: "8.4.14", To: "9.0.3"}:               "it would change the release of Proxmox VE from 8 to 9",
		{Name: "pve-qemu-kvm", From: "9.2.0-7", To: "10.0.2-4"}:          "",
		{Name: "pve-kernel-5.15", From: "7.4-4"}:                         "",
	} {
		require.Equal(t, want, refusalOf(p), p)
	}
	for name := range strings.FieldsSeq("proxmox-ve pve-manager pve-ha-manager pve-cluster pve-ha-go") {
		require.Equal(t, "it would remove "+name, refusalOf(record.Package{Name: name, From: "9.2.0"}))
	}
}

// The files are from apt 3.0.4. The first had a server that answers like the enterprise repository without a subscription.
func TestCauseOfAFailureOfApt(t *testing.T) {
	cause := causeOfFailure(recorded(t, "unauthorized")["failure"])
	require.Contains(t, cause[0], "trixie/InRelease  401  Unauthorized")

	require.Equal(t, []string{
		"==> Package distributor has shipped an updated version.",
		"==> Keeping old config file as default.",
		"Failed to restart ssh.service: Unit ssh.service is masked.",
		"dpkg: error processing package demo (--configure):",
		"installed demo package post-installation script subprocess returned error exit status 1",
	}, causeOfFailure(recorded(t, "postinst")[""]))
}
