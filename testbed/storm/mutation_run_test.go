//go:build mutation

package storm

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

var first = flag.Uint64("seed", 0, "search from this seed on, and not from the one that found a mutation last")

// mutationHours is the maximum simulated time until the mutation must be found.
const mutationHours = "1000"

// If a safety rule is removed from the daemons, the storm must find a violation. With
// the rule, the same histories must have none.
func TestStormFindsMutation(t *testing.T) {
	played := histories{}
	t.Run("with", func(t *testing.T) {
		for _, m := range allMutations() {
			t.Run(m.name, func(t *testing.T) {
				t.Parallel()
				if m.history != "" || m.test != "" {
					t.Logf("%s\n%s", m.rule, m.runTargeted(t))
					return
				}
				from := m.seed
				if *first > 0 {
					from = *first
				}
				found, violation := m.find(t, from)
				t.Logf("%s\n%s, seed %d, after %.1f hours: %s", m.rule, m.profile, found, played.add(m.profile, from, found), violation)
			})
		}
	})
	t.Run("without", func(t *testing.T) {
		for _, h := range played.all {
			require.Nil(t, run(t, h).Violation, "seed %d", h.Seed)
		}
	})
}

// histories are those that have run, by profile and seed.
type histories struct {
	mu  sync.Mutex
	all map[string]*History
}

// add adds the histories with seeds from first to last, and returns their total length
// in hours.
func (p *histories) add(w Profile, first, last uint64) (hours float64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.all == nil {
		p.all = map[string]*History{}
	}
	for seed := first; seed <= last; seed++ {
		h := w.Random(seed)
		p.all[fmt.Sprint(w, seed)] = h
		hours += h.End.Hours()
	}
	return hours
}

// runTargeted runs the saved history or the test of a mutation, and returns what it found. That both pass
// with the rule is checked by "make test".
func (m mutation) runTargeted(t *testing.T) string {
	t.Helper()
	cmd, finding := (*exec.Cmd)(nil), regexp.MustCompile(`\.storm: at [0-9.]+: I[1-9].*`)
	if pkg, name, isTest := strings.Cut(m.test, " "); isTest {
		cmd = exec.CommandContext(t.Context(), "go", "test", "-trimpath", "-vet=off", "-overlay", m.overlay(t), "-run", "^"+name+"$", pkg)
		cmd.Dir, finding = root, regexp.MustCompile(`--- FAIL: `+name)
	} else {
		cmd = exec.CommandContext(t.Context(), m.build(t), "replay", m.historyFile())
	}
	said, err := cmd.CombinedOutput()
	require.Error(t, err, "%s", said)
	require.Regexp(t, finding, string(said))
	return finding.FindString(string(said))
}

// overlay returns the file that makes the go command use the code without the safety rule.
func (m mutation) overlay(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	original, err := filepath.Abs(filepath.Join(root, m.edit.file))
	require.NoError(t, err)
	mutated, overlay := filepath.Join(dir, "mutated.go"), filepath.Join(dir, "overlay.json")
	require.NoError(t, os.WriteFile(mutated, []byte(m.edit.apply(t)), 0o600))
	list, err := json.Marshal(map[string]any{"Replace": map[string]string{original: mutated}})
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

// broken matches the output of the storm command about a broken history.
var broken = regexp.MustCompile(`^[^:]* seed (\d+): (.*)`)

// find runs histories without the rule until one breaks.
func (m mutation) find(t *testing.T, from uint64) (seed uint64, violation string) {
	t.Helper()
	kind := "--severe"
	if m.profile.Benign {
		kind = "--benign"
	}
	storm := exec.CommandContext(t.Context(), m.build(t), "--mode", string(m.profile.Mode), kind,
		"--seed", strconv.FormatUint(from, 10), "--hours", mutationHours, "--keep", t.TempDir())
	if !slices.ContainsFunc(reasonMutations, func(other mutation) bool { return other.name == m.name }) {
		// A silent wait does not show that the storm finds the harm that a safety rule prevents.
		storm.Args = append(storm.Args, "--ignore", number(Explained))
	}
	out, err := storm.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, storm.Start())
	defer func() {
		_ = storm.Process.Kill() // otherwise it would continue with other histories
		_ = storm.Wait()         // it was killed
	}()
	line, err := bufio.NewReader(out).ReadString('\n')
	require.NoError(t, err)
	match := broken.FindStringSubmatch(line)
	require.NotNil(t, match, "the storm has not found it:\n%s", line)
	require.NotContains(t, match[2], NoDefect, "such a mutation proves nothing")
	seed, err = strconv.ParseUint(match[1], 10, 64)
	require.NoError(t, err)
	return seed, match[2]
}
