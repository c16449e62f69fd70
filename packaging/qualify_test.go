//go:build deb

package packaging

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/testbed/e2e/bed"
)

// powerCutStep is the title of the step from which on the container stays down.
const powerCutStep = "Cut the power"

// TestQualification follows docs/tasks/qualify.md from the first command to the last.
func TestQualification(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../docs/tasks/qualify.md")
	require.NoError(t, err)
	steps, err := parseSteps(string(page))
	require.NoError(t, err)
	require.NotEmpty(t, steps)
	actions := map[*pageCommand]func(*nestedCluster){}
	for _, step := range steps {
		require.NotEmpty(t, step.commands, step.title)
		for _, command := range step.commands {
			actions[command], err = translate(command)
			require.NoError(t, err)
		}
	}

	c := newNestedCluster(t)
	containerPlace := containerNode
	began := time.Now()
	for _, step := range steps {
		c.requireNotLoggedYet(step)
		for _, command := range step.commands {
			actions[command](c)
		}
		if step.title == powerCutStep {
			containerPlace = ""
		}
		c.requirePlace(container, containerPlace)
		for guest, node := range nestedVMs {
			c.requirePlace(guest, node)
		}
		ended := time.Now()
		c.requireTableRow(step, began, ended)
		require.NoError(t, c.Ledger.Verify())
		t.Logf("MEASURED step %s, %s: %.0f s", step.number, step.title, ended.Sub(began).Seconds())
		began = ended
	}

	c.settle()
	c.requireTableRow(&pageStep{title: "after the last step"}, began, time.Now())
	require.NoError(t, c.Ledger.Verify())
	reboots, err := c.Ledger.Reboots()
	require.NoError(t, err)
	require.Equal(t, []string{"node2", "node3", "node1", "node2"}, reboots, "the rolling reboot, and the fence drill")
	require.NoError(t, c.Problems())
}

// requireNotLoggedYet checks that the reader cannot take a line of an earlier step for the result of this one.
func (c *nestedCluster) requireNotLoggedYet(step *pageStep) {
	for _, command := range step.commands {
		if command.submatches(logCommands) == nil {
			continue
		}
		for _, node := range command.nodes() {
			out, err := c.enter(node, command.line, "")
			require.NoError(c.t, err)
			require.Equal(c.t, command.expected, command.missingFrom(out), "before step %s:\n%s", step.number, out)
		}
	}
}

// requirePlace takes "" for a guest that is down.
func (c *nestedCluster) requirePlace(guest, node string) {
	place, err := c.Ledger.Place(guest)
	require.NoError(c.t, err)
	require.Equal(c.t, node, place, "the node of %s", guest)
}

// requireTableRow compares the resets and restarts during a step with the table. The resets must come first.
func (c *nestedCluster) requireTableRow(step *pageStep, began, ended time.Time) {
	during := func(t time.Time) bool { return t.After(began) && !t.After(ended) }
	var resets []string
	var lastReset time.Time
	for _, reset := range c.host.Resets() {
		if during(reset.At) {
			resets = append(resets, reset.Node)
			lastReset = reset.At
		}
	}
	require.ElementsMatch(c.t, step.resets, resets, "the resets in %q", step.title)
	var restarts []string
	for _, start := range c.startsOfVMs() {
		if during(start.At) {
			restarts = append(restarts, start.Guest)
			require.True(c.t, start.At.After(lastReset), "%s was started before the reset", start.Guest)
		}
	}
	require.ElementsMatch(c.t, step.restarts, restarts, "the restarts in %q", step.title)
}

func (c *nestedCluster) startsOfVMs() []bed.Note {
	notes, err := c.Ledger.Notes()
	require.NoError(c.t, err)
	var starts []bed.Note
	for _, note := range notes {
		if _, isVM := nestedVMs[note.Guest]; isVM && note.What == "started" {
			starts = append(starts, note)
		}
	}
	return starts
}

func TestQualificationRefusesUnknownCommands(t *testing.T) {
	t.Parallel()
	for name, example := range map[string]string{
		"on a node":             "node1# ha-manager cluster shutdown",
		"after a known one":     "node1# ha-manager status; reboot",
		"on the host":           "pvehost# qm reset 9002",
		"of the host on a node": "node1# qm stop 9002",
		"on an unknown machine": "node4# ha-manager status",
		"without a prompt":      "ha-manager status",
	} {
		t.Run(name, func(t *testing.T) {
			steps, err := parseSteps("## 1. Step\n\n    " + example + "\n")
			if err == nil {
				_, err = translate(steps[0].commands[0])
			}
			require.Error(t, err)
		})
	}
}
