//go:build e2e

package storage

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/hactl/ceph"
)

// allowed is the pattern of a verdict without refusals.
const allowed = `^$`

// awaitVerdicts waits until the refusals for each node match its pattern, and records the answers.
func (c *cluster) awaitVerdicts(recording string, patterns map[string]string) {
	c.t.Helper()
	recorder := c.newCephRecorder()
	c.eventually("the verdicts for "+recording, func() (bool, error) {
		for node, pattern := range patterns {
			verdict, err := recorder.client().MayStop(c.t.Context(), node)
			if err != nil {
				return false, err
			}
			refusals := strings.Join(verdict.Reasons(), "; ")
			c.t.Logf("%s, %s: %v: %s", recording, node, verdict.Daemons.Names(), refusals)
			if !regexp.MustCompile(pattern).MatchString(refusals) {
				return false, fmt.Errorf("%s: %q does not match %s", node, refusals, pattern)
			}
		}
		return true, nil
	})
	recorder.save(recording)
}

func (c *cluster) cephUnit(node, verb, daemon string) {
	c.t.Helper()
	c.run(node, "systemctl", verb, "ceph@"+daemon)
}

// skewClocks causes the real warning. Containers share one clock, so the monitors are told to
// tolerate less than no difference. They compare their clocks after an election.
func (c *cluster) skewClocks() {
	c.t.Helper()
	c.ceph("config", "set", "mon", "--", "mon_clock_drift_allowed", "-1")
	c.cephUnit("n2", "restart", "mon.n2")
	c.awaitHealthCheck("MON_CLOCK_SKEW")
}

// cephState brings the real Ceph into a state, checks the verdicts, and leaves it healthy.
type cephState struct {
	name string
	play func(*cluster)
}

// With -update, this records the answers for the unit tests of hactl/ceph.
func TestCephAnswers(t *testing.T) {
	c := newCluster(t, setup{storages: []storage{librbd}, converged: true})
	for _, state := range []cephState{
		{"healthy", (*cluster).playHealthy},
		{"flags", (*cluster).playFlags},
		{"bulk restart", (*cluster).playBulkRestart},
		{"OSD down", (*cluster).playOSDDown},
		{"outdated figures", (*cluster).playOutdatedFigures},
		{"copies on one node", (*cluster).playCopiesOnOneNode},
		{"monitor down", (*cluster).playMonitorDown},
		{"no manager", (*cluster).playNoManager},
		{"metadata servers", (*cluster).playMetadataServers},
		{"error", (*cluster).playError},
		{"mutes", (*cluster).playMutes},
		{"compute node", (*cluster).playComputeNode},
		{"no quorum", (*cluster).playNoQuorum},
	} {
		passed := t.Run(state.name, func(t *testing.T) {
			part := *c
			part.t = t
			part.awaitCleanCeph()
			state.play(&part)
		})
		require.True(t, passed, "the later states need a healthy Ceph")
	}
}

func (c *cluster) playHealthy() {
	c.run("n3", "sh", "-ec", "hostname n3.example.invalid; systemctl restart ceph@osd.3")
	c.eventually("the long host name", func() (bool, error) {
		return strings.Contains(c.ceph("node", "ls"), "n3.example.invalid"), nil
	})
	c.run("n3", "hostname", "n3")
	c.awaitVerdicts("healthy", map[string]string{"n1": allowed, "n3": allowed, "n4": allowed})
	running, err := c.newCephRecorder().client().Running(c.t.Context(), "n3")
	require.NoError(c.t, err)
	require.Equal(c.t, ceph.Daemons{OSDs: []int{2, 3}, Monitors: []string{"n3"}}, running)
}

func (c *cluster) playFlags() {
	ctx := c.t.Context()
	client := c.newCephRecorder().client()
	requireWithout := func(want ...int) {
		without, err := client.WithoutNoout(ctx, []int{0, 2, 3})
		require.NoError(c.t, err)
		require.Equal(c.t, want, without)
	}
	c.serve("sh", "-ec", "ceph osd set noout; ceph osd set noscrub; ceph osd set-group noout n1")
	requireWithout(0, 2, 3)
	require.NoError(c.t, client.SetNoout(ctx, []int{2}))
	require.NoError(c.t, client.SetNoout(ctx, []int{2, 3}))
	requireWithout(0)
	const removed = 77
	require.NoError(c.t, client.ClearNoout(ctx, []int{0, 2, removed}))
	requireWithout(0, 2)
	require.Contains(c.t, c.ceph("health", "detail"), "host n1 has flags noout")
	c.awaitVerdicts("noout", map[string]string{"n3": allowed})

	c.serve("sh", "-ec", "ceph osd set norecover; ceph osd set-group noup osd.3")
	c.awaitVerdicts("other-flags", map[string]string{"n3": "OSDMAP_FLAGS.*OSD_FLAGS"})
	c.serve("sh", "-ec", "for flag in noout noscrub norecover; do ceph osd unset $flag; done; ceph osd unset-group noout,noup n1 osd.3")
}

// The key and its value are those of Ceph/Services.pm in pve-manager 9.2.11.
func (c *cluster) playBulkRestart() {
	const key = "pve/ceph-bulk-restart/lock/cluster-osd"
	lock := func(age time.Duration) {
		c.ceph("config-key", "set", key, fmt.Sprintf(`{"host":"n2","timestamp":%d,"upid":"UPID:n2:"}`, time.Now().Add(-age).Unix()))
	}
	lock(0)
	c.awaitVerdicts("bulk-restart", map[string]string{"n3": "Proxmox VE is restarting"})
	lock(5 * time.Hour)
	c.awaitVerdicts("old-bulk-restart", map[string]string{"n3": allowed})
	c.ceph("config-key", "rm", key)
}

func (c *cluster) playOSDDown() {
	c.cephUnit("n3", "stop", "osd.3")
	c.awaitHealthCheck("OSD_DOWN")
	c.awaitVerdicts("osd-down", map[string]string{"n1": "cannot spare osd.0 .*OSD_DOWN", "n3": "^Ceph reports the warning OSD_DOWN"})
	c.ceph("osd", "out", "3")
	c.awaitVerdicts("osd-out", map[string]string{"n3": allowed})
	c.ceph("osd", "in", "3")
	c.cephUnit("n3", "start", "osd.3")
}

// The figures are usually a few seconds old. Here the OSDs are told to report more rarely.
func (c *cluster) playOutdatedFigures() {
	c.eventually("current figures", func() (bool, error) {
		verdict, err := c.newCephRecorder().client().MayStop(c.t.Context(), "n2")
		return len(verdict.Reasons()) == 0, err
	})
	c.awaitCleanCeph()
	c.ceph("config", "set", "mgr", "mgr_stats_period", "3600")
	time.Sleep(10 * time.Second) // for the report that was already scheduled
	c.cephUnit("n2", "stop", "osd.1")
	c.awaitHealthCheck("OSD_DOWN")
	c.ceph("osd", "ok-to-stop", "2", "3") // Ceph agrees, although that would leave one copy
	c.awaitVerdicts("outdated-after-stop", map[string]string{"n3": "have not reported"})
	// An OSD reports once when it starts. If it is peering at that moment, the warning stays until its next report.
	c.ceph("health", "mute", "PG_AVAILABILITY", "--sticky")
	c.cephUnit("n2", "start", "osd.1")
	c.awaitVerdicts("outdated-after-start", map[string]string{"n3": "have not reported[^;]*$"})
	c.serve("sh", "-ec", "ceph health unmute PG_AVAILABILITY; ceph config rm mgr mgr_stats_period; ceph mgr fail")
}

// Each OSD of n3 may stop alone, but not both together.
func (c *cluster) playCopiesOnOneNode() {
	c.ceph("osd", "crush", "rule", "create-replicated", "anywhere", "default", "osd")
	c.ceph("osd", "pool", "set", "rbd", "crush_rule", "anywhere")
	c.awaitVerdicts("copies-on-one-node", map[string]string{"n3": "^Ceph cannot spare osd.2, osd.3 [^;]*offline[^;]*$", "n1": allowed})
	c.ceph("osd", "ok-to-stop", "2")
	c.ceph("osd", "ok-to-stop", "3")
	c.ceph("osd", "pool", "set", "rbd", "crush_rule", "replicated_rule")
}

func (c *cluster) playMonitorDown() {
	c.cephUnit("n2", "stop", "mon.n2")
	c.awaitHealthCheck("MON_DOWN")
	c.awaitVerdicts("monitor-down", map[string]string{"n3": "cannot spare mon.n3 .*MON_DOWN", "n4": allowed})
	c.ceph("health", "mute", "MON_DOWN")
	c.awaitVerdicts("monitor-down-muted", map[string]string{"n3": "^Ceph cannot spare mon.n3 [^;]*$", "n2": allowed})
	c.skewClocks()
	c.awaitVerdicts("clock-skew", map[string]string{"n3": allowed})
	c.ceph("config", "rm", "mon", "mon_clock_drift_allowed")
	c.cephUnit("n2", "restart", "mon.n2")
}

func (c *cluster) playNoManager() {
	c.cephUnit("n1", "stop", "mgr.n1")
	c.cephUnit("n2", "stop", "mgr.n2")
	c.serve("sh", "-ec", "ceph mgr fail n1; ceph mgr fail n2")
	c.awaitVerdicts("no-manager", map[string]string{"n3": "no active manager"})
	c.cephUnit("n1", "start", "mgr.n1")
}

func (c *cluster) playMetadataServers() {
	c.serve("sh", "-ec", "ceph osd pool create files 2; ceph osd pool create metadata 2; ceph fs new cephfs metadata files")
	c.run("n3", "add-ceph", "mds")
	c.awaitVerdicts("one-metadata-server", map[string]string{"n3": "^Ceph cannot spare mds.n3 [^;]*standby[^;]*$"})
	c.run("n1", "add-ceph", "mds")
	c.awaitVerdicts("two-metadata-servers", map[string]string{"n3": allowed, "n1": allowed})
}

func (c *cluster) playError() {
	c.ceph("osd", "set-nearfull-ratio", "0.99")
	c.awaitVerdicts("error", map[string]string{"n3": "the error OSD_OUT_OF_ORDER_FULL"})
	c.ceph("osd", "set-nearfull-ratio", "0.85")
}

// The last monitor goes on answering for some seconds, until it notices that it is alone.
func (c *cluster) playNoQuorum() {
	c.cephUnit("n1", "stop", "mon.n1")
	c.cephUnit("n2", "stop", "mon.n2")
	c.eventually("mon.n3 has left the quorum", func() (bool, error) {
		status, err := c.Node("n3").Run("ceph", "daemon", "mon.n3", "mon_status")
		return strings.Contains(status, `"state": "probing"`), err
	})
	client := c.newCephRecorder().client()
	client.Timeout = 20 * time.Second
	_, err := client.MayStop(c.t.Context(), "n3")
	require.ErrorContains(c.t, err, "has not answered within 20s")
}
