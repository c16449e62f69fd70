package doctor_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/doctor"
	"pveha/hactl/internal/metrics"
)

const alertsFile = "../../packaging/monitoring/alerts.yml"

// exported returns the metrics of a cluster.
func exported(h doctor.Harmed) []metrics.Family {
	facts := h.Monitored(doctor.Metrics)
	r := metrics.Reading{Time: facts.Now, Name: "lab", Node: facts.Node, Cluster: metrics.NewMonitor(facts, doctor.Metrics)}
	if losses, _ := facts.Losses(); h.IsAboutLosses() {
		r.AddLosses(losses)
	}
	return r.Families()
}

func samplesOf(families []metrics.Family, name string) []metrics.Sample {
	for _, family := range families {
		if family.Name == name {
			return family.Samples
		}
	}
	return nil
}

// warners returns the commands that warn of the check. Each reads only the facts that it reads on a node.
func warners(t *testing.T, h doctor.Harmed) (commands doctor.Command) {
	if len(h.Findings(doctor.Doctor)) > 0 {
		commands |= doctor.Doctor
	}
	facts := h.Monitored(doctor.Status)
	verdict := metrics.NewMonitor(facts, doctor.Status).Check()
	for _, s := range facts.Signals(doctor.Status) {
		if s.Check.Name != h.Check.Name || s.Accepted {
			continue
		}
		commands |= doctor.Status
		require.True(t, s.Level == h.Check.Severity || h.Check.Rated.Rule != "", "another level needs a rule")
		require.Contains(t, []string{strings.ToUpper(string(s.Level)), "CRITICAL"}, verdict.Level.String(), verdict)
		require.Contains(t, verdict.String(), s.Phrases[0].Text)
	}
	families := exported(h)
	require.EqualValues(t, verdict.Level, samplesOf(families, "pveha_check_status")[0].Value)
	if slices.ContainsFunc(samplesOf(families, "pveha_finding"), func(s metrics.Sample) bool { return s.Labels[1] == h.Check.Name }) {
		commands |= doctor.Metrics
	}
	return commands
}

func TestDoctorStatusAndMetricsAgree(t *testing.T) {
	rules, err := os.ReadFile(alertsFile)
	require.NoError(t, err)
	doctor.EachHarmed(t, func(t *testing.T, h doctor.Harmed) {
		except := h.Check.Except
		require.Equal(t, except.From != 0, except.Why != "", "an exception needs a reason")
		want := (doctor.Doctor | doctor.Status | doctor.Metrics) &^ except.From
		require.Equal(t, want, warners(t, h))
		if want&doctor.Metrics != 0 {
			require.Contains(t, string(rules), "- alert: "+h.Check.AlertName()+"\n")
		}
		if !h.Accept() {
			h.Cure()
		}
		require.Zero(t, warners(t, h), "after it was accepted or repaired")
	})
}

func TestAllReadersGiveTheSameAnswer(t *testing.T) {
	doctor.EachHarmed(t, func(t *testing.T, h doctor.Harmed) {
		hasTimeLimit := h.Check.Name == "guests-unread"                            // only monitoring has one
		isLarge := h.Check.Name == "status-crowded" || h.Check.Name == "file-size" // status-full stands for those
		if hasTimeLimit || isLarge {
			return
		}
		for range 2 {
			want := h.Answer()
			facts := h.Monitored(doctor.Status)
			got := facts.Protection()
			require.Equal(t, want.Headline(), got.Headline())
			verdict := metrics.NewMonitor(facts, doctor.Status).Check()
			if want.IsImpaired() {
				require.NotEqual(t, metrics.OK, verdict.Level, verdict)
			}
			if verdict.Level == metrics.OK && want.State != doctor.Protected && want.State != doctor.NothingToProtect {
				require.Contains(t, verdict.String(), want.Phrase())
			}
			for _, sample := range samplesOf(exported(h), "pveha_protection") {
				require.Equal(t, sample.Labels[1] == string(want.State), sample.Value == 1, sample.Labels)
			}
			if !want.IsImpaired() || !h.Accept() {
				return
			}
		}
	})
}
