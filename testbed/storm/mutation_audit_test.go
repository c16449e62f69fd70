package storm

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/golden"
	"pveha/testbed/storm/invariants"
)

// chapter is a part of what an auditor has to read in order to check that no guest runs twice.
type chapter struct {
	question string
	// files has entries "directory: name name", without ".go" and in the order for reading. A directory alone means all its files.
	files []string
	// optional means that the code runs only with a setting that is off by default.
	optional bool
}

// auditList generates the table in ARCHITECTURE.md.
var auditList = []chapter{
	{question: "When may a guest start, lose its configuration, or lose its watchdog?", files: []string{
		"internal/safety", "internal/ha: states counts protection presence migration",
	}},
	{question: "Is a node that cannot refresh its lock reset in time?", files: []string{
		"internal/ha: timeouts", "internal/lease", "node: watchdog watchdogtimer", "watchdogmux/wdclient",
		"watchdogmux: core vacancy arm", "watchdogmux/watchdog: drivers",
	}},
	{question: "Who holds a lock, and who has quorum?", files: []string{"pmxcfsio: lock break observation", "node: locks", "cfgparse/hacfg: corosync votes"}},
	{question: "When does a lost node count as fenced?", files: []string{
		"crm/fence: doc action attempt term detector watch gone progress plan quorum poweroff rejoin takeover", "crm/nodestate: tracker",
		"crm: watch monitor progress fencer takeover stalled",
	}},
	{question: "Does the master recover only from such a node?", files: []string{
		"crm/decide: round fencing recovery withdraw service lifecycle step step_started disarm", "crm: daemon master execute reader statusfile", "internal/guest: recovery",
	}},
	{question: "Does the LRM hold its watchdog, and publish only what is true?", files: []string{
		"lrm: statemachine daemon status statusfile runner runner_targets", "lrm/internal/selffence", "lrm/internal/view", "lrm/internal/shutdown: arrivals",
		"lrm/internal/queue", "lrm/internal/inventory: admit exclusive lists scan unmanaged lastmanaged conflicts vacant", "lrm/action: execute outcome repair",
	}},
	{question: "Is nothing left of a guest that the master takes from a member?", files: []string{
		"crm/decide: reassign", "lrm: yield", "lrm/agent: traces",
	}},
	{question: "Are a node's files and guest lists current?", files: []string{"node/barrier", "node/barrier/seal"}},
	{question: "With fence devices: is the right node off?", optional: true, files: []string{
		"crm/fence: controller job unproven guard guard_settle", "crm/fencestate",
	}},
	{question: "With `on-isolation: stop` or `move-after`: can a stopped guest still write?", optional: true, files: []string{
		"lrm/isolation", "lrm/quiesce", "lrm/remains", "lrm/action: move",
	}},
}

// againstDoubleRuns are the invariants whose violation is a double run, or a step towards one.
var againstDoubleRuns = []string{
	invariants.NotTwice, invariants.Locked, invariants.Watched, invariants.HolderDead, invariants.OnePlace, invariants.Protected,
	invariants.Margin, invariants.NoLateWrite,
}

// onlyAvailability are the mutations outside the list that name a test, and so do not say what is at stake. Without each of these
// rules a guest stays down or moves needlessly, or a node is reset, and none runs twice.
var onlyAvailability = []string{
	"failed evacuation is repeated", "spread forgets failed starts", "balancing worsens a spread", "a reboot ignores a guest that was started",
	"empty QEMU is migrated",
}

func TestAuditList(t *testing.T) {
	var listed []string
	var table strings.Builder
	lines := map[bool]int{}
	table.WriteString("| Question | Files |\n|---|---|\n")
	for _, c := range auditList {
		var cells []string
		for _, entry := range c.files {
			files, cell := expandAuditEntry(t, entry)
			listed = append(listed, files...)
			cells = append(cells, cell)
			lines[c.optional] += countLines(t, files)
		}
		fmt.Fprintf(&table, "| %s | %s |\n", c.question, strings.Join(cells, "; "))
	}
	thousands := func(n int) int { return (n + 500) / 1000 }
	fmt.Fprintf(&table, "\nThat is about %d,000 lines for the default settings, and %d,000 more for the last two rows.\n", thousands(lines[false]), thousands(lines[true]))
	golden.Section(t, filepath.Join(root, "ARCHITECTURE.md"), "audit", table.String())
	t.Logf("lines: %d by default, %d optional", lines[false], lines[true])

	for _, m := range allMutations() {
		risksDoubleRun := slices.ContainsFunc(m.breaks, func(broken string) bool { return slices.Contains(againstDoubleRuns, broken) })
		isUnclassified := m.test != "" && m.test != answerTest && !slices.Contains(onlyAvailability, m.name)
		if (risksDoubleRun || isUnclassified) && !slices.Contains(listed, m.edit.file) {
			t.Errorf("the mutation %q removes a rule from %s, which is not in auditList", m.name, m.edit.file)
		}
	}
}

// expandAuditEntry returns the files of an entry, and its text for the table.
func expandAuditEntry(t *testing.T, entry string) (files []string, cell string) {
	t.Helper()
	dir, names, isSelection := strings.Cut(entry, ": ")
	if isSelection {
		for name := range strings.FieldsSeq(names) {
			files = append(files, path.Join(dir, name+".go"))
		}
		return files, fmt.Sprintf("%#q (%s)", dir, strings.Join(strings.Fields(names), ", "))
	}
	entries, err := os.ReadDir(filepath.Join(root, dir))
	require.NoError(t, err)
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), ".go") && !strings.HasSuffix(e.Name(), "_test.go") {
			files = append(files, path.Join(dir, e.Name()))
		}
	}
	return files, "`" + dir + "`"
}

func countLines(t *testing.T, files []string) (lines int) {
	t.Helper()
	for _, name := range files {
		data, err := os.ReadFile(filepath.Join(root, name))
		require.NoError(t, err)
		lines += strings.Count(string(data), "\n")
	}
	return lines
}
