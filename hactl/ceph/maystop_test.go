package ceph_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/hactl/ceph"
)

// requireRefusals compares each refusal with a pattern for its beginning. It leaves out PG_DEGRADED,
// which follows OSD_DOWN after some seconds, so that a recording may or may not have it.
func requireRefusals(t *testing.T, r recording, node string, patterns ...string) {
	t.Helper()
	verdict, err := r.client().MayStop(t.Context(), node)
	require.NoError(t, err)
	refusals := slices.DeleteFunc(verdict.Reasons(), regexp.MustCompile(warning("PG_DEGRADED")).MatchString)
	require.Len(t, refusals, len(patterns))
	for i, pattern := range patterns {
		require.Regexp(t, "^"+pattern, refusals[i])
	}
}

func warning(code string) string { return "Ceph reports the warning " + code + ` \(` }

func TestMayStop(t *testing.T) {
	const (
		outdated = `\d+ of Ceph's \d+ placement groups have not reported since`
		offline  = ` \(unsafe to stop osd\(s\) at this time \(\d+ PGs are or would become offline\)\)$`
		monitor  = `Ceph cannot spare mon.n3 \(not enough monitors`
	)
	for _, c := range []struct {
		recording, node string
		refusals        []string
	}{
		{"healthy", "n1", nil},
		{"healthy", "n3", nil},
		{"clock-skew", "n3", nil},
		{"noout", "n3", nil},
		{"other-flags", "n3", []string{warning("OSDMAP_FLAGS"), warning("OSD_FLAGS")}},
		{"osd-down", "n1", []string{"Ceph cannot spare osd.0" + offline, warning("OSD_DOWN")}},
		{"osd-down", "n3", []string{warning("OSD_DOWN")}},
		{"osd-down", "n4", nil},
		{"osd-out", "n3", nil},
		{"outdated-after-stop", "n3", []string{outdated, warning("OSD_DOWN"), warning("OSD_HOST_DOWN")}},
		{"outdated-after-start", "n3", []string{outdated}},
		{"copies-on-one-node", "n3", []string{"Ceph cannot spare osd.2, osd.3" + offline}},
		{"copies-on-one-node", "n1", nil},
		{"monitor-down", "n3", []string{monitor, warning("MON_DOWN")}},
		{"monitor-down-muted", "n3", []string{monitor}},
		{"monitor-down-muted", "n2", nil},
		{"no-manager", "n3", []string{"Ceph has no active manager", warning("MGR_DOWN")}},
		{"one-metadata-server", "n3", []string{`Ceph cannot spare mds.n3 \(.*standby`}},
		{"two-metadata-servers", "n1", nil},
		{"two-metadata-servers", "n3", nil},
		{"error", "n3", []string{"Ceph reports the error OSD_OUT_OF_ORDER_FULL"}},
	} {
		t.Run(c.recording+" "+c.node, func(t *testing.T) { requireRefusals(t, load(t, c.recording), c.node, c.refusals...) })
	}
}

// A daemon that was down before a reboot would be awaited in vain after it.
func TestVerdictHasOnlyRunningDaemons(t *testing.T) {
	verdict, err := load(t, "osd-out").client().MayStop(t.Context(), "n3")
	require.NoError(t, err)
	require.Equal(t, ceph.Daemons{OSDs: []int{2}, Monitors: []string{"n3"}}, verdict.Daemons)
}

func TestMayStopDuringBulkRestart(t *testing.T) {
	for age, refusals := range map[time.Duration][]string{
		3 * time.Hour: {`Proxmox VE is restarting Ceph daemons \(cluster-osd, started on n2\)`},
		5 * time.Hour: nil,
	} {
		t.Run(age.String(), func(t *testing.T) {
			r := load(t, "bulk-restart")
			r.edit("config-key dump pve/ceph-bulk-restart/lock/", func(text string) string {
				return regexp.MustCompile(`\d{10}`).ReplaceAllString(text, fmt.Sprint(time.Now().Add(-age).Unix()))
			})
			requireRefusals(t, r, "n3", refusals...)
		})
	}
}

// These cases change one value in a recorded answer.
func TestMayStopWithEditedAnswer(t *testing.T) {
	for name, c := range map[string]struct {
		recording, call, old, new string
		refusals                  []string
	}{
		"muted error":      {"error", "health detail", `"muted":false`, `"muted":true`, nil},
		"new warning":      {"clock-skew", "health detail", "MON_CLOCK_SKEW", "NEW", []string{warning("NEW")}},
		"new wording":      {"noout", "health detail", " has flags ", " with ", []string{warning("OSD_FLAGS")}},
		"new manager":      {"healthy", "pg dump pgs", `"pg_ready":true`, `"pg_ready":false`, []string{"Ceph's manager is still collecting"}},
		"unassigned shard": {"healthy", "pg dump pgs", `"acting":[`, `"acting":[2147483647,`, nil},
		"capital letters":  {"osd-down", "node ls", `"n3":`, `"N3":`, []string{warning("OSD_DOWN")}},
	} {
		t.Run(name, func(t *testing.T) {
			r := load(t, c.recording)
			r.edit(c.call, func(text string) string {
				require.Contains(t, text, c.old)
				return strings.ReplaceAll(text, c.old, c.new)
			})
			requireRefusals(t, r, "n3", c.refusals...)
		})
	}
}

// No call may fail, or answer in another format, without making the whole verdict an error.
func TestMayStopWithUnusableAnswer(t *testing.T) {
	for name, reply := range map[string]ceph.Reply{
		"failure":      {Status: 13, Stderr: "Error EACCES: access denied\n"},
		"no output":    {},
		"null":         {Stdout: "null"},
		"other format": {Stdout: `{"result":[]}`},
	} {
		t.Run(name, func(t *testing.T) {
			for call := range load(t, "one-metadata-server") {
				if reply.Status == 0 && strings.Contains(call, "ok-to-stop") {
					continue // its exit status is the answer
				}
				r := load(t, "one-metadata-server")
				r[call] = reply
				_, err := r.client().MayStop(t.Context(), "n3")
				require.ErrorContains(t, err, "'ceph "+strings.TrimSuffix(call, asJSON)+"'")
			}
		})
	}
}
