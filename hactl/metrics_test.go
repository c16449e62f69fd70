// These tests run no goroutines, and the library of Prometheus takes long to compile once more.
//go:build !race

package hactl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"github.com/stretchr/testify/require"

	"pveha/hactl/exposition"
	"pveha/hactl/internal/cli"
	"pveha/hactl/internal/metrics"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/store"
	"pveha/internal/version"
	"pveha/node"
	"pveha/node/counters"
	"pveha/pmxcfsio"
	"pveha/testbed/kit/golden"
)

// encoding is an exporter with the real encoder.
type encoding struct{ Exports }

func (e encoding) Encode(_ context.Context, families []metrics.Family, format metrics.Format) ([]byte, error) {
	text, err := exposition.Encode(families, format)
	return text, cmp.Or(e.EncodeErr, err)
}

func (m *Memory) metrics(args ...string) answer {
	env := m.Env()
	env.Exporter = encoding{m.Exports}
	env.NewPredictor = m.givenLosses
	var out, problems strings.Builder
	exit := Run(context.Background(), env, Stdio{Out: &out, Err: &problems}, append([]string{"metrics"}, args...))
	return answer{out.String(), problems.String(), exit}
}

// counting gives a cluster daemons that publish their timeouts, and have counted nothing yet.
func counting(c watched) {
	c.Exports.Daemons = map[history.Program]*counters.Counts{history.CRM: counters.NewCounts(), history.LRM: counters.NewCounts()}
	fast := ha.Timeouts{Client: 26, Device: 5}
	c.manager.Promise, c.manager.Watchdog = ha.LegacyTimeoutKey(fast), fast
	c.lrm["node2"].Promise, c.lrm["node2"].Watchdog = ha.LegacyTimeoutKey(fast), fast
}

// eventful is a cluster in which every metric has a sample.
func eventful(c watched) {
	c.stall(47)
	failingReplication(c)
	etcdMember("up", "ok")(c)
	counting(c)
	crm, lrm := c.Exports.Daemons[history.CRM], c.Exports.Daemons[history.LRM]
	crm.Fences["node3"], crm.Moves[history.CauseRecovery] = map[string]uint64{"device and lock": 1}, 2
	crm.Rounds.Counts[1], crm.Rounds.Counts[11], crm.Rounds.Sum = 99, 1, 31.25
	lrm.Restarts["ct:200"], lrm.FailedStarts["vm:100"] = 3, 1
	lrm.Recoveries, lrm.RecoveryTimes.Counts[5], lrm.RecoveryTimes.Sum = 1, 1, 107.5
	c.Exports.Fatal = "node2"
	c.Files[store.RisksFile] = "node-offline node3 A standby node.\nguest-paused vm:100 It sleeps.\n"
	inQEMUState("suspended")(c)
	c.lrm["node1"].Conditions.Links = nil
	waiting(ha.WaitLock, "backup", 40)(c)
	wait := c.lrm["node2"].Waits["ct:200"]
	wait.Deadline = wait.Since + 3600
	c.lrm["node2"].Waits["ct:200"] = wait
}

// series returns the samples of a text, by name and labels.
func series(text string) map[string]string {
	samples := map[string]string{}
	for line := range strings.Lines(text) {
		if i := strings.LastIndexByte(line, ' '); line[0] != '#' {
			samples[line[:i]] = strings.TrimSpace(line[i:])
		}
	}
	return samples
}

func metricNames(text string) (names []string) {
	for line := range strings.Lines(text) {
		if rest, ok := strings.CutPrefix(line, "# HELP pveha_"); ok {
			names = append(names, strings.Fields(rest)[0])
		}
	}
	return names
}

func TestMetrics(t *testing.T) {
	a := watchedLab(eventful).metrics()
	require.Equal(t, answer{stdout: a.stdout}, a)
	golden.Golden(t, "testdata/metrics.txt", []byte(strings.Replace(a.stdout, `version="`+version.Number, `version="VERSION`, 1)))
	require.Len(t, metricNames(a.stdout), len(metrics.Described()))
	require.Contains(t, watchedLab(eventful).metrics("--format", "openmetrics").stdout, "# TYPE pveha_fences counter\n")
	older := watchedLab(eventful).metrics("--format", "prometheus").stdout
	require.Contains(t, older, "# TYPE pveha_fences_total counter\n")
	require.NotContains(t, older, "# EOF")
	quick := watchedLab(func(c watched) { eventful(c); c.Exports.LossesErr = errors.New("was asked") }).metrics("--simulate", "0")
	require.Empty(t, quick.stderr)
	require.ElementsMatch(t, metricNames(a.stdout), append(metricNames(quick.stdout), "survives_loss", "loss_accepted", "imbalance_ratio"))
}

func TestMetricsOfAlarms(t *testing.T) {
	names := []string{`pveha_node_awaited{cluster="lab",id="node/node2"}`, `pveha_stray_guests{cluster="lab"}`, `pveha_guests_running_twice{cluster="lab"}`}
	for i, change := range []func(watched){bootedAlone, listing("-", ha.RoleStray), listing(ha.RoleOwn, ha.RoleStray)} {
		samples := series(watchedLab(func(c watched) { c.Exports.Name = "lab"; change(c) }).metrics().stdout)
		for j, name := range names {
			require.Equal(t, map[bool]string{false: "0.0", true: "1.0"}[i == j], samples[name], name)
		}
	}
}

func TestMetricsLeaveOutWhatIsNotKnown(t *testing.T) {
	all := metricNames(watchedLab(eventful).metrics().stdout)
	const (
		ofManager = "master_up master_age_seconds fencing_state imbalance_ratio survives_loss loss_accepted risk_accepted node_state node_services watchdog_promise_seconds" +
			" proof_seconds proof_fallback_seconds services service_state service_wait_seconds service_unguarded" +
			" service_delay_seconds service_deadline_timestamp_seconds service_fault service_fault_accepted not_checked replica_age_seconds "
		ofQuorum = ofManager + "member_up member_disk_low " +
			"protection in_use ignored_rules guests_running_twice stray_guests node_online node_awaited lrm_up lrm_age_seconds lrm_state watchdog_active "
	)
	for _, test := range []struct {
		change                func(watched)
		missing, says, stderr string
		exit                  int
	}{
		{func(c watched) { c.AccessErr = cli.ErrUnreachable }, ofQuorum + "finding quorate votes votes_needed", `up{cluster="lab"} 0`, "pmxcfs does not answer", cli.ExitFailed},
		{func(c watched) { c.HasQuorum, c.Offline = false, c.NodeNames[1:] }, ofQuorum, `votes{cluster="lab"} 1`, "", 0},
		{damageManager, ofManager, `part="status"} 1`, "cannot read /etc/pve/ha/manager_status line 2", 0},
		{damageLRM, "watchdog_promise_seconds service_wait_seconds service_delay_seconds service_deadline_timestamp_seconds replica_age_seconds", `check_status{cluster="lab"} 3`, "cannot read /etc/pve/nodes/node2/lrm_status line 1", 0},
		{func(c watched) { c.Exports.LossesErr = errors.New("too hard") }, "survives_loss loss_accepted", `part="simulation"} 1`, "too hard", 0},
		{func(c watched) { c.manager.Proofs = nil }, "service_unguarded", `up{cluster="lab"} 1`, "", 0},
		{
			func(c watched) { c.manager.Timestamp -= 60 }, "watchdog_promise_seconds proof_seconds proof_fallback_seconds",
			`master_up{cluster="lab"} 0`, "", 0,
		},
		{
			func(c watched) { c.Exports.Daemons, c.Exports.CountsErr = nil, errors.New("torn") },
			"fences_total moves_total restarts_total failed_starts_total recoveries_total recovery_duration_seconds round_duration_seconds",
			`part="counts"} 1`, "torn", 0,
		},
	} {
		a := watchedLab(func(c watched) { eventful(c); test.change(c) }).metrics()
		have := metricNames(a.stdout)
		require.ElementsMatch(t, strings.Fields(test.missing), slices.DeleteFunc(slices.Clone(all), func(name string) bool { return slices.Contains(have, name) }))
		require.Contains(t, a.stdout, test.says+".0\n")
		require.True(t, strings.HasPrefix(a.stderr, test.stderr) && (a.stderr == "") == (test.stderr == ""), a.stderr)
		require.Equal(t, test.exit, a.exit, test.says)
	}
}

// odd has the texts in its files that a label can hardly carry. Two of its nodes differ only in them.
func odd(c watched) {
	eventful(c)
	c.Exports.Name = "a\"b\\\n# EOF\n\xff\x1b[2J"
	c.lrm["node1"].Mode = "é\"} 1\npveha_up{} 7\r"
	c.NodeNames = append(c.NodeNames, "x\x01", "x\x02")
	c.Files[store.CorosyncFile] += "quorum {\n expected_votes: 1\n two_node: 1\n}\n"
}

func TestTextOfFilesStaysInItsLabel(t *testing.T) {
	parser := expfmt.NewTextParser(model.LegacyValidation)
	text := watchedLab(odd).metrics().stdout
	families, err := parser.TextToMetricFamilies(strings.NewReader(text))
	require.NoError(t, err)
	require.Len(t, slices.Collect(maps.Keys(families)), len(metrics.Described()))
	require.Len(t, families["pveha_up"].GetMetric(), 1)
	require.Equal(t, "a\"b\\\ufffd# EOF\ufffd\ufffd\ufffd[2J", families["pveha_up"].GetMetric()[0].GetLabel()[0].GetValue())
	require.Len(t, series(text), strings.Count(text, "\npveha_"), "no series is there twice")
	require.Contains(t, text, `proof="person"} +Inf`)
}

func TestMetricsFileIsNeverAnOldAllClear(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0o077))
	dir := t.TempDir()
	file, link := filepath.Join(dir, "ha.prom"), filepath.Join(t.TempDir(), "link")
	m := watchedLab(eventful)
	requireFile := func(want string) {
		t.Helper()
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		require.Contains(t, string(text), want)
		entries, _ := os.ReadDir(dir)
		require.Len(t, entries, 1)
	}
	require.Equal(t, answer{}, m.metrics("--output", file))
	requireFile(m.metrics().stdout)
	before, _ := os.Stat(file)
	require.Equal(t, os.FileMode(0o644), before.Mode(), "the collector is not root")

	require.NoError(t, os.Symlink(file, link))
	m.AccessErr = cli.ErrUnreachable
	require.Equal(t, answer{stderr: "pmxcfs does not answer; see 'systemctl status pve-cluster'\n", exit: cli.ExitFailed}, m.metrics("--output", link))
	requireFile(`pveha_up{cluster="lab"} 0`)
	after, _ := os.Stat(file)
	require.False(t, os.SameFile(before, after), "a reader of the old file sees it whole")

	m.AccessErr, m.Exports.EncodeErr = nil, errors.New("no encoder")
	require.Equal(t, answer{stderr: "no encoder\n", exit: cli.ExitFailed}, m.metrics("--output", file))
	require.NoFileExists(t, file)

	m.Exports.EncodeErr = nil
	require.NoError(t, syscall.Mkfifo(file, 0o600))
	for name, want := range map[string]string{
		file: "cannot replace %s: it is not a regular file\n", dir: "cannot replace %s: it is not a regular file\n",
		dir + "/no/ha.prom": "cannot write %s: No such file or directory\n",
	} {
		require.Equal(t, answer{stderr: fmt.Sprintf(want, name), exit: cli.ExitFailed}, m.metrics("--output", name))
	}
	require.FileExists(t, file)
}

func TestClusterHasItsNameWithoutPmxcfs(t *testing.T) {
	root := t.TempDir()
	files, err := pmxcfsio.New(pmxcfsio.Config{Root: root})
	require.NoError(t, err)
	e := Exporter{FS: node.Pmxcfs{FS: files}, Node: "node1", Corosync: filepath.Join(t.TempDir(), "corosync.conf")}
	require.Equal(t, "node1", e.ClusterName(t.Context()))
	require.NoError(t, os.WriteFile(e.Corosync, []byte("totem {\r\n  # cluster_name: old\r\n  cluster_name: prod-1\r\n}\r\n"), 0o644))
	require.Equal(t, "prod-1", e.ClusterName(t.Context()))
}

func TestTableOfMetricsInTheDocument(t *testing.T) {
	table := "| metric | type | labels | meaning |\n|---|---|---|---|\n"
	for _, f := range metrics.Described() {
		table += fmt.Sprintf("| %#q | %s | %s | %s |\n", f.Name, f.Type, strings.Join(f.Labels[1:], ", "), f.Help)
	}
	const name, begin, end = "../docs/reference/monitoring.md", "<!-- metrics:begin -->\n", "<!-- metrics:end -->\n"
	text, err := os.ReadFile(name)
	require.NoError(t, err)
	head, rest, _ := strings.Cut(string(text), begin)
	_, tail, found := strings.Cut(rest, end)
	require.True(t, found)
	golden.Golden(t, name, []byte(head+begin+table+end+tail))
}

func TestMetricOfAGuestThatWaits(t *testing.T) {
	const name = `pveha_service_wait_seconds{cluster="lab",id="lxc/200",reason=`
	of := func(changes ...func(watched)) map[string]string {
		return series(watchedLab(func(c watched) {
			for _, change := range append(changes, counting) {
				change(c)
			}
		}).metrics("--format", "prometheus").stdout)
	}
	for _, kind := range ha.WaitKinds {
		all := of(waiting(kind, "x", 70))
		require.Equal(t, "70", all[`pveha_service_delay_seconds{cluster="lab",id="lxc/200",reason="`+string(kind)+`",ends="event"}`], kind)
		alerts := slices.Contains([]ha.WaitKind{"lock", "api", "guest", "node", "guest-lists", "agent-lock", "store", "stop", "processes", "obstacle", "disks", "unfit"}, kind)
		require.Equal(t, alerts, all[name+`"`+string(kind)+`"}`] == "70", kind)
	}
	require.Contains(t, of(waiting("a\"}\n 1", "", 70)), name+"\"a\\\"}\uFFFD_1\"}")
	require.NotContains(t, of(waiting(ha.WaitAPI, "", 70), func(c watched) { c.lrm["node2"].Timestamp -= 31 }), name+`"api"}`)
}
