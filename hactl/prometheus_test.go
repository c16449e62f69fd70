//go:build prometheus

package hactl

import (
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/grafana/grafana-foundation-sdk/go/cog"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
	"github.com/grafana/grafana-foundation-sdk/go/prometheus"
	"github.com/grafana/grafana-foundation-sdk/go/stat"
	"github.com/grafana/grafana-foundation-sdk/go/statetimeline"
	"github.com/grafana/grafana-foundation-sdk/go/table"
	"github.com/grafana/grafana-foundation-sdk/go/timeseries"
	"github.com/stretchr/testify/require"

	"pveha/hactl/internal/cli"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/testbed/kit/await"
)

const dashboardFile = "../packaging/monitoring/dashboard.json"

// strictParser is that of Prometheus's client for Python. The server's own accepts more than OpenMetrics allows.
const strictParser = `import sys
from prometheus_client.openmetrics.parser import text_string_to_metric_families as parse
list(parse(sys.stdin.buffer.read().decode()))`

func TestPrometheusAcceptsTheFormats(t *testing.T) {
	promtool, strict := []string{"promtool", "check", "metrics"}, []string{"/usr/bin/python3", "-c", strictParser}
	accepts := func(reader []string, text string) (string, bool) {
		cmd := exec.Command(reader[0], reader[1:]...)
		cmd.Stdin = strings.NewReader(text)
		out, err := cmd.CombinedOutput()
		return fmt.Sprint(string(out), err), err == nil
	}
	for _, change := range []func(watched){eventful, odd, func(c watched) { eventful(c); c.AccessErr = cli.ErrUnreachable }} {
		for format, want := range map[string][2]bool{"both": {true, true}, "openmetrics": {false, true}, "prometheus": {true, false}} {
			text := watchedLab(change).metrics("--format", format).stdout
			for i, reader := range [][]string{promtool, strict} {
				out, accepted := accepts(reader, text)
				require.Equal(t, want[i], accepted, "%s by %s: %s", format, reader[0], out)
			}
		}
	}
}

// queriesOfTheDashboard reads it strictly, and returns its queries with the title of their panel.
//
//nolint:staticcheck // the dashboard has the first schema, which older releases of Grafana import too
func queriesOfTheDashboard(t *testing.T) map[string]string {
	t.Helper()
	runtime := cog.NewRuntime()
	runtime.RegisterDataqueryVariant(prometheus.VariantConfig())
	runtime.RegisterPanelcfgVariant(stat.VariantConfig())
	runtime.RegisterPanelcfgVariant(statetimeline.VariantConfig())
	runtime.RegisterPanelcfgVariant(table.VariantConfig())
	runtime.RegisterPanelcfgVariant(timeseries.VariantConfig())
	text, err := os.ReadFile(dashboardFile)
	require.NoError(t, err)
	// The strict reader of v0.0.22 returns its list of faults as an error even if it is empty, and drops
	// the values for that. So they are read a second time.
	faults := func(text string) (list cog.BuildErrors) {
		if err := new(dashboard.Dashboard).UnmarshalJSONStrict([]byte(text)); err != nil {
			require.ErrorAs(t, err, &list)
		}
		return list
	}
	require.Empty(t, faults(string(text)).Error())
	for _, key := range []string{"graphTooltip", "legendFormat", "colorMode", "fillOpacity", "gridPos"} {
		last := strings.LastIndex(string(text), key)
		require.NotEmpty(t, faults(string(text[:last])+"x"+string(text[last:])), "a wrong %s", key)
	}
	var d dashboard.Dashboard
	require.NoError(t, json.Unmarshal(text, &d))
	require.NoError(t, d.Validate())
	queries := map[string]string{}
	for _, p := range d.Panels {
		if p.Panel == nil {
			require.Empty(t, p.RowPanel.Panels)
			continue
		}
		_, known := cog.ConfigForPanelcfgVariant(p.Panel.Type)
		require.True(t, known, "the options of a %s are not checked", p.Panel.Type)
		require.NotEmpty(t, p.Panel.Targets)
		for _, target := range p.Panel.Targets {
			query, ok := target.(*prometheus.Dataquery)
			require.True(t, ok, "%T", target)
			queries[query.Expr] = *p.Panel.Title
		}
	}
	require.Equal(t, "label_values(pveha_up, cluster)", *d.Templating.List[1].Query.String)
	return queries
}

func TestPrometheusFilesNameOnlyWhatIsExported(t *testing.T) {
	exported := strings.Join(slices.Collect(maps.Keys(series(watchedLab(eventful).metrics().stdout))), "\n")
	for _, file := range []string{alertsFile, dashboardFile, "../docs/reference/monitoring.md", "../docs/tasks/monitoring.md"} {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		for _, name := range regexp.MustCompile(`pveha_\w+`).FindAllString(string(text), -1) {
			require.Regexp(t, "(?m)^"+name+`(_bucket)?\{`, exported, file)
		}
	}
}

// serve starts a program on a free port of the loopback interface, until the test ends.
func serve(t *testing.T, program string, args ...string) (address string) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	address = listener.Addr().String()
	require.NoError(t, listener.Close())
	cmd := exec.CommandContext(t.Context(), program, append(args, "--web.listen-address="+address, "--log.level=error")...)
	cmd.Stderr, cmd.SysProcAttr = t.Output(), &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // it was killed
	return address
}

// evaluate returns the values of a query, or why there are none.
func evaluate(server, query string) (values []string, err error) {
	response, err := http.PostForm("http://"+server+"/api/v1/query", url.Values{"query": {query}})
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	var answer struct {
		Status, Error string
		Data          struct {
			Result []struct{ Value [2]json.RawMessage }
		}
	}
	if err := json.NewDecoder(response.Body).Decode(&answer); err != nil {
		return nil, err
	}
	if answer.Status != "success" {
		return nil, fmt.Errorf("%s: %s", query, answer.Error)
	}
	for _, sample := range answer.Data.Result {
		values = append(values, strings.Trim(string(sample.Value[1]), `"`))
	}
	return values, nil
}

// The three nodes of "lab" have one format each: node1 through the node exporter, the others as OpenMetrics.
// A fourth is of another cluster with the same guests.
func TestPrometheusScrapesAndAnswersTheDashboard(t *testing.T) {
	queries, dir, begun := queriesOfTheDashboard(t), t.TempDir(), time.Now()
	node := func(cluster, name string) *Memory {
		return watchedLab(func(c watched) {
			eventful(c)
			c.Time, c.NodeName, c.Exports.Name = time.Now(), name, cluster
			c.manager.Timestamp, c.manager.ServiceStatus["ct:200"].State = ha.Epoch(c.Time.Unix()), ha.Error
			n := uint64(time.Since(begun).Milliseconds()) // counters have to rise
			crm, lrm := c.Exports.Daemons[history.CRM], c.Exports.Daemons[history.LRM]
			crm.Fences["node3"]["lock"], crm.Moves[history.CauseRule], lrm.Restarts["vm:100"], lrm.FailedStarts["vm:100"] = n, n, n, n
			crm.Rounds.Counts[0], lrm.RecoveryTimes.Counts[5], lrm.RecoveryTimes.Sum = n, n, float64(100*n)
		})
	}
	require.Equal(t, answer{}, node("lab", "node1").metrics("--format", "prometheus", "--output", filepath.Join(dir, "pve-ha.prom")))
	targets := []string{serve(t, "prometheus-node-exporter", "--collector.disable-defaults", "--collector.textfile", "--collector.textfile.directory="+dir)}
	for _, n := range [][3]string{{"lab", "node2", "openmetrics"}, {"lab", "node3", "both"}, {"other", "node1", "both"}} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/openmetrics-text; version=1.0.0; charset=utf-8")
			fmt.Fprint(w, node(n[0], n[1]).metrics("--format", n[2]).stdout)
		}))
		t.Cleanup(server.Close)
		targets = append(targets, server.Listener.Addr().String())
	}
	rules, err := filepath.Abs(alertsFile)
	require.NoError(t, err)
	config := fmt.Sprintf("global: {scrape_interval: 1s, evaluation_interval: 1s}\nrule_files: [%q]\n"+
		"scrape_configs: [{job_name: node, static_configs: [{targets: ['%s']}]}]\n", rules, strings.Join(targets, "', '"))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "prometheus.yml"), []byte(config), 0o644))
	server := serve(t, "prometheus", "--config.file="+dir+"/prometheus.yml", "--storage.tsdb.path="+dir+"/data")
	comes := func(query string, want ...string) {
		t.Helper()
		await.True(t, query, func() bool {
			time.Sleep(100 * time.Millisecond)
			values, _ := evaluate(server, query)
			return slices.Equal(values, want)
		})
	}
	comes("count(count_over_time(pveha_up[1h]) > 1)", "4")
	comes("node_textfile_scrape_error", "0")
	comes(`count(ALERTS{alertname="PveHaServiceInError",id="lxc/200"})`, "2")
	// All series of each format have arrived, each under a name with the prefix of pve-ha-go.
	comes(`count(count_values("n", count by (instance) ({__name__=~"pveha_.*",__name__!~"pveha_(restarts|failed_starts)_total"})))`, "1")

	want := map[string][]string{"Check": {"2"}, "Spare votes": {"1"}, "Services down": {"1"}, "Unguarded": {"0"}, "Online": {"1", "1", "1"}}
	for query, panel := range queries {
		require.Equal(t, strings.Count(query, "pveha_"), strings.Count(query, `{cluster="$cluster"`), query)
		values, err := evaluate(server, strings.ReplaceAll(query, "$cluster", "lab"))
		require.NoError(t, err)
		require.NotEmpty(t, values, query)
		if want[panel] != nil {
			require.Equal(t, want[panel], values, panel)
			delete(want, panel)
		}
	}
	require.Empty(t, want)

	down := node("lab", "node1")
	down.AccessErr = cli.ErrUnreachable
	down.metrics("--format", "prometheus", "--output", filepath.Join(dir, "pve-ha.prom"))
	comes(`count(ALERTS{alertname="PveHaClusterUnreadable"})`, "1")
	comes(`count(pveha_master_up{cluster="lab"})`, "2")
}
