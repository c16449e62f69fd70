package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/risks"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/internal/store"
)

// monitoredCases are those of the checks that "doctor" does not run.
var monitoredCases = []checkCase{
	{"frozen", state(ha.Freeze), state(ha.Started)},
	{
		"cluster-starting", func(w *world) { w.manager.Proofs.Cluster = &ha.Cluster{Phase: ha.ClusterStarting} },
		func(w *world) { w.manager.Proofs.Cluster = nil },
	},
	{"guests-unread", func(w *world) {
		w.lrms["node2"].Conditions.Links = map[string]ha.Condition{"vmbr0": {Fault: "eno1 has no carrier"}}
		w.outOfTime = true
	}, func(w *world) { w.outOfTime = false }},
}

// Harmed is a cluster in which a check warns. It lets the external tests, which may import the metrics, use the cases.
type Harmed struct {
	Check Check
	world *world
	cure  func(*world)
}

// EachHarmed calls visit for every case of every check that gives more than notes.
func EachHarmed(t *testing.T, visit func(*testing.T, Harmed)) {
	for _, c := range slices.Concat(checkCases, monitoredCases) {
		check := Checks[slices.IndexFunc(Checks, func(row Check) bool { return row.Name == c.check })]
		if check.Severity == Note {
			continue
		}
		t.Run(c.check, func(t *testing.T) {
			w := healthy(t)
			c.harm(w)
			visit(t, Harmed{check, w, c.cure})
		})
	}
}

func (h Harmed) Cure() { h.cure(h.world) }

// Findings returns the standing findings of the check from all facts, as "doctor" has them.
func (h Harmed) Findings(command Command) []Finding {
	return slices.DeleteFunc(Problems(h.world.facts().Run(command)), func(f Finding) bool { return f.Check != h.Check.Name })
}

// Accept does what "risk accept" does for the check, and reports whether that is possible.
func (h Harmed) Accept() bool {
	var all []risks.Risk
	for _, found := range h.Findings(Doctor | Status) {
		if found.Subjects == nil {
			return false
		}
		all = append(all, found.Risks()...)
	}
	facts := h.world.facts()
	if slices.ContainsFunc(all, func(r risks.Risk) bool { return facts.Unfit(r) != "" }) {
		return false
	}
	files := h.world.files
	files[store.RisksFile] = string(risks.Parse([]byte(files[store.RisksFile])).With(all, "On purpose."))
	return all != nil
}

// Monitored returns the facts that monitoring reads.
func (h Harmed) Monitored(command Command) *Facts {
	w, ctx := h.world, h.world.t.Context()
	src := w.sources()
	s := snapshot.Read(ctx, w, w.node, src.Now)
	replicas, _ := src.Machine.Replicas()
	s.ReadFaults(ctx, snapshot.FaultSources{
		Cluster: w, Replicas: replicas, OutOfTime: func() bool { return w.outOfTime },
		Read: func(name string) ([]byte, error) { return snapshot.Files{Source: w}.Read(ctx, name) },
	})
	return GatherMonitored(ctx, s, src, command, func() bool { return false })
}

// IsAboutLosses reports whether the case has made up the result of the simulation, which otherwise finds nothing.
func (h Harmed) IsAboutLosses() bool { return aboutLosses(h.world) }

// Answer returns the answer of "doctor", without its next step.
func (h Harmed) Answer() Protection { return h.world.facts().Protection() }

func TestNewCheckIsMonitored(t *testing.T) {
	row := Check{Name: "new", Severity: Warning, By: Doctor}
	require.Equal(t, Doctor|Status|Metrics, row.Commands())
	require.Equal(t, "PveHaWarning", row.AlertName())
}

// monitoringCells returns the columns of the manual for "status --check" and for the alert.
func monitoringCells(c Check) string {
	status := cmp.Or(c.Rated.Rule, "yes")
	switch {
	case c.Severity == Note:
		status = ""
	case c.Except.From&Status != 0:
		status = "no (" + c.Except.Name + ")"
	case c.Except.From&Doctor != 0:
		status += ", but not in `doctor` (" + c.Except.Name + ")"
	}
	return status + " | " + c.AlertName()
}

func exceptionsTable() string {
	reasons := map[string]string{}
	for _, c := range Checks {
		if c.Except.From != 0 {
			reasons[c.Except.Name] = platform.Text(c.Except.Why)
		}
	}
	table := "\n| exception | reason |\n|---|---|\n"
	for _, name := range sorted(reasons) {
		table += fmt.Sprintf("| %s | %s |\n", name, reasons[name])
	}
	return table
}
