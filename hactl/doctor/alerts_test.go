//go:build prometheus

package doctor_test

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/doctor"
)

// The input of "promtool test rules".
type (
	ruleTests struct {
		Files    []string   `json:"rule_files"`
		Interval string     `json:"evaluation_interval"`
		Tests    []ruleTest `json:"tests"`
	}
	ruleTest struct {
		Name     string        `json:"name"`
		Interval string        `json:"interval"`
		Input    []inputSeries `json:"input_series"`
		Queries  []query       `json:"promql_expr_test"`
	}
	inputSeries struct {
		Series string `json:"series"`
		Values string `json:"values"`
	}
	query struct {
		Expr string   `json:"expr"`
		Time string   `json:"eval_time"`
		Want []sample `json:"exp_samples"`
	}
	sample struct {
		Labels string `json:"labels"`
		Value  int    `json:"value"`
	}
)

// A test has so many steps of ten minutes, which is longer than any alert waits.
const (
	steps = 4
	step  = "10m"
)

// alertTest expects that the alert of a check fires or not, if the cluster stays as it is.
func alertTest(name string, h doctor.Harmed, fires bool) ruleTest {
	selector := fmt.Sprintf(`ALERTS{alertstate="firing",alertname=%q,check=~"%s|"}`, h.Check.AlertName(), h.Check.Name)
	if h.Check.Severity == doctor.Critical {
		selector = strings.Replace(selector, "{", `{severity="critical",`, 1)
	}
	q := query{Expr: "group(" + selector + ")", Time: fmt.Sprint(10*steps, "m")}
	if fires {
		q.Want = []sample{{"{}", 1}}
	}
	test := ruleTest{Name: name, Interval: step, Queries: []query{q}}
	for _, family := range exported(h) {
		for _, s := range family.Samples[:min(len(family.Samples), 50)] { // some cases have thousands of services
			labels := `instance="node1"`
			for i, label := range family.Labels {
				if s.Labels[i] != "" { // as in a scrape
					labels += fmt.Sprintf(",%s=%q", label, s.Labels[i])
				}
			}
			values := fmt.Sprintf("%f+0x%d", s.Value, steps)
			if family.Name == "pveha_timestamp_seconds" {
				values = fmt.Sprint("0+600x", steps)
			}
			test.Input = append(test.Input, inputSeries{family.Name + "{" + labels + "}", values})
		}
	}
	return test
}

func TestPrometheusAlertsOnEachCheck(t *testing.T) {
	rules, err := filepath.Abs(alertsFile)
	require.NoError(t, err)
	all := ruleTests{Files: []string{rules}, Interval: step}
	doctor.EachHarmed(t, func(t *testing.T, h doctor.Harmed) {
		if h.Check.Except.From&doctor.Metrics != 0 {
			return
		}
		all.Tests = append(all.Tests, alertTest(t.Name(), h, true))
		if h.Accept() {
			all.Tests = append(all.Tests, alertTest(t.Name()+", accepted", h, false))
		}
	})
	text, err := json.Marshal(all) // JSON is YAML
	require.NoError(t, err)
	file := filepath.Join(t.TempDir(), "tests.yml")
	require.NoError(t, os.WriteFile(file, text, 0o644))
	out, err := exec.Command("promtool", "test", "rules", file).CombinedOutput()
	require.NoError(t, err, string(out))
	t.Logf("promtool has evaluated %d clusters", len(all.Tests))
}
