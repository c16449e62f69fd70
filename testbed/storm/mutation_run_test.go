//go:build mutation

package storm

import (
	"bufio"
	"encoding/json"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/storm/faults"
	"pveha/testbed/storm/invariants"
)

var first = flag.Uint64("seed", 0, "search from this seed on, and not from the one that found a mutation last")

// mutationHours is the simulated time within which random scenarios must find a mutation.
const mutationHours = "100"

// testTimeout bounds the test of one mutation. The default of ten minutes is too short on a busy machine, because
// some mutations are first noticed after hundreds of random states.
const testTimeout = "1h"

// If a safety rule is removed from the daemons, the test or the invariants that its mutation names must notice.
func TestMutationIsCaught(t *testing.T) {
	for _, m := range allMutations() {
		t.Run(m.name, func(t *testing.T) {
			t.Parallel()
			switch {
			case m.test != "":
				m.failTest(t)
			case m.scenario != "":
				m.replay(t)
			default:
				m.search(t)
			}
		})
	}
}

// failTest requires that the test of a mutation fails. "make test" checks that it passes with the rule.
func (m mutation) failTest(t *testing.T) {
	t.Helper()
	pkg, name, _ := strings.Cut(m.test, " ")
	cmd := exec.CommandContext(t.Context(), "go", "test", "-trimpath", "-vet=off", "-timeout", testTimeout,
		"-overlay", m.overlay(t), "-run", "^"+name+"$", pkg)
	cmd.Dir = root
	output, _ := cmd.CombinedOutput() // the output tells a failed test from a failed build
	require.Contains(t, string(output), "--- FAIL: "+name+" ")
}

// replayedViolation matches a violation in the output of "pve-ha-storm replay".
var replayedViolation = regexp.MustCompile(`(?m)\.storm: at [0-9.]+: (I\d+) .*`)

// replay plays the saved scenario of a mutation with the seeds of [Search], until each of its invariants was
// violated. A seed that shows a violation must violate nothing with the rule.
func (m mutation) replay(t *testing.T) {
	t.Helper()
	binary := m.build(t)
	missing := m.numbers()
	for h := range savedScenarios(t)[m.scenario].WithSeeds(SearchedSeeds) {
		seed := strconv.FormatUint(h.Seed, 10)
		cmd := exec.CommandContext(t.Context(), binary, "replay", "--keep-going", "--seed", seed, m.scenarioFile())
		output, _ := cmd.CombinedOutput() // it fails
		matches := replayedViolation.FindAllStringSubmatch(string(output), -1)
		if len(matches) > 0 {
			r, err := Check(h)
			require.NoError(t, err)
			require.Nil(t, r.Violation, "seed %s, with the rule", seed)
		}
		for _, match := range matches {
			t.Logf("seed %s: %s", seed, match[0])
			missing = slices.DeleteFunc(missing, func(number string) bool { return number == match[1] })
		}
		if len(missing) == 0 {
			return
		}
	}
	require.Empty(t, missing, "no seed has violated these")
}

// sweptViolation matches a violation in a random scenario.
var sweptViolation = regexp.MustCompile(`^[^:]* seed (\d+): at [0-9.]+: (I\d+) `)

// search plays random scenarios without the rule until each invariant of the mutation was violated in one
// that passes with the rule.
func (m mutation) search(t *testing.T) {
	t.Helper()
	from := m.seed
	if *first > 0 {
		from = *first
	}
	storm := exec.CommandContext(t.Context(), m.build(t), "--seed", strconv.FormatUint(from, 10), "--hours", mutationHours,
		"--keep-going", "--shrink", "0", "--keep", t.TempDir())
	storm.Args = append(storm.Args, optionsOf(m.profile)...)
	output, err := storm.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, storm.Start())
	defer func() {
		_ = storm.Process.Kill() // otherwise it would continue with other scenarios
		_ = storm.Wait()         // it was killed
	}()
	missing := m.numbers()
	for lines := bufio.NewScanner(output); len(missing) > 0 && lines.Scan(); {
		match := sweptViolation.FindStringSubmatch(lines.Text())
		if match == nil {
			continue
		}
		t.Log(lines.Text())
		i := slices.Index(missing, match[2])
		seed, err := strconv.ParseUint(match[1], 10, 64)
		require.NoError(t, err)
		if i >= 0 && run(t, m.profile.Random(seed)).Violation == nil {
			missing = slices.Delete(missing, i, i+1)
		}
	}
	require.Empty(t, missing, "no scenario has violated these")
}

func (m mutation) numbers() (numbers []string) {
	for _, invariant := range m.breaks {
		numbers = append(numbers, invariants.Number(invariant))
	}
	return numbers
}

// optionsOf returns the options of pve-ha-storm that select a profile.
func optionsOf(p faults.Profile) []string {
	options := []string{"--mode", string(p.Mode)}
	for option, set := range map[string]bool{
		"--benign": p.Benign, "--severe": !p.Benign,
		"--qdevice": p.QDevice, "--policies": p.Policies, "--isolation": p.Isolation, "--partial": p.Partial,
		"--lifecycle": p.Lifecycle, "--obstacles": p.Obstacles,
	} {
		if set {
			options = append(options, option)
		}
	}
	return options
}

// overlay returns the file that makes the go command use the code without the safety rule.
func (m mutation) overlay(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	replacements := map[string]string{}
	for i, e := range m.edits() {
		original, err := filepath.Abs(filepath.Join(root, e.file))
		require.NoError(t, err)
		replacements[original] = filepath.Join(dir, "mutated"+strconv.Itoa(i)+".go")
		require.NoError(t, os.WriteFile(replacements[original], []byte(e.apply(t)), 0o600))
	}
	overlay := filepath.Join(dir, "overlay.json")
	list, err := json.Marshal(struct{ Replace map[string]string }{replacements})
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(overlay, list, 0o600))
	return overlay
}

// build builds the storm command without the safety rule, and returns its path.
func (m mutation) build(t *testing.T) string {
	t.Helper()
	binary := filepath.Join(t.TempDir(), "storm")
	build := exec.Command("go", "build", "-trimpath", "-ldflags=-s -w", "-overlay", m.overlay(t), "-o", binary, "./testbed/cmd/pve-ha-storm")
	build.Dir = root
	said, err := build.CombinedOutput()
	require.NoError(t, err, "%s", said)
	return binary
}
