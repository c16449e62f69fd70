package hactl_test

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/testbed/cfsemu"
	"pveha/testbed/cfsemu/fusemount"
	"pveha/testbed/kit/sample"
)

// mounted is an emulated cluster with a real mount for each node.
type mounted struct {
	t       *testing.T
	clock   *cfsemu.ManualClock
	cluster *cfsemu.Cluster
	mounts  *fusemount.Mounts
}

func mountCluster(t *testing.T) *mounted {
	t.Helper()
	if err := fusemount.Available(); err != nil {
		t.Skip(err)
	}
	clock := cfsemu.NewManualClock(time.Now())
	cluster, err := cfsemu.New(cfsemu.Config{Nodes: []string{"node1", "node2"}, Clock: clock})
	require.NoError(t, err)
	mounts, err := fusemount.Mount(cluster, fusemount.Config{Dir: t.TempDir()})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, mounts.Close()) })
	return &mounted{t: t, clock: clock, cluster: cluster, mounts: mounts}
}

func (m *mounted) write(name, data string) {
	require.NoError(m.t, m.cluster.Node("node1").Replace(name, []byte(data)))
}

func (m *mounted) read(name string) string {
	data, err := m.cluster.Node("node2").Read(name)
	require.NoError(m.t, err)
	return string(data)
}

// run runs the command on a node.
func (m *mounted) run(node, kill string, args ...string) (stdout, stderr string, err error) {
	cmd := exec.Command(os.Args[0], args...)
	cmd.Env = append(os.Environ(),
		rootVariable+"="+m.mounts.Path(node), nodeVariable+"="+node, killVariable+"="+kill, "LC_ALL=C.UTF-8",
		"GORACE=atexit_sleep_ms=0") // with the race detector each process would sleep for a second at its end
	var out, problems bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &problems
	err = cmd.Run()
	return out.String(), problems.String(), err
}

const twoResources = "vm: 100\n\nvm: 101\n\n"

func TestEditOnMount(t *testing.T) {
	// Two commands run on two nodes at the same time, up to a hundred times. Afterwards every
	// change and every command for the CRM must be there.
	t.Run("two at once lose nothing", func(t *testing.T) {
		const clusters = 10
		rounds := 2 * sample.Size(5) // each kind of edit at least once
		var all sync.WaitGroup
		for range clusters {
			m := mountCluster(t)
			m.write("ha/resources.cfg", twoResources)
			all.Go(func() {
				if err := m.fight(rounds); err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
	})

	t.Run("nothing is left behind on the mount", func(t *testing.T) {
		m := mountCluster(t)
		m.write("ha/resources.cfg", twoResources)
		_, stderr, err := m.run("node1", "", "set", "vm:100", "--state", "stopped")
		require.NoError(t, err, stderr)
		for _, dir := range []string{"ha", "priv/lock"} {
			entries, err := os.ReadDir(filepath.Join(m.mounts.Path("node1"), dir))
			require.NoError(t, err)
			for _, e := range entries {
				require.Equal(t, "resources.cfg", e.Name(), "in %s", dir)
			}
		}
	})
}

// fight makes two nodes edit at the same time, alternating between the configuration
// and the queue of commands.
func (m *mounted) fight(rounds int) error {
	var queued []string
	config := twoResources
	for round := range rounds {
		edit := func(sid string) []string { return []string{"set", sid, "--comment", fmt.Sprint("round ", round)} }
		if round%2 == 1 {
			edit = func(sid string) []string { return []string{"crm-command", "stop", sid, fmt.Sprint(round)} }
			queued = append(queued, fmt.Sprint("stop vm:100 ", round), fmt.Sprint("stop vm:101 ", round))
		} else {
			config = strings.ReplaceAll(twoResources, "\n\n", fmt.Sprintf("\n\tcomment round %d\n\n", round))
		}
		var both sync.WaitGroup
		problems := make([]error, 2)
		for i, node := range []string{"node1", "node2"} {
			both.Go(func() {
				_, stderr, err := m.run(node, "", edit(fmt.Sprint("vm:", 100+i))...)
				if err != nil {
					problems[i] = fmt.Errorf("%s, round %d: %w: %s", node, round, err, stderr)
				}
			})
		}
		both.Wait()
		if err := errors.Join(problems...); err != nil {
			return err
		}
	}
	if got := m.read("ha/resources.cfg"); got != config {
		return fmt.Errorf("lost update: want %q, got %q", config, got)
	}
	got := strings.Split(strings.TrimSpace(m.read("ha/crm_commands")), "\n")
	slices.Sort(got)
	slices.Sort(queued)
	if !slices.Equal(got, queued) {
		return fmt.Errorf("lost command: want %q, got %q", queued, got)
	}
	return nil
}

// Whenever the command is killed, the file has either the old or the new content, and
// the next command only has to wait for a lock to expire.
func TestKilledAtAnyPoint(t *testing.T) {
	for name, test := range map[string]struct {
		when string
		seen []string // contents left by kills at different points
	}{
		"before a use of the mount": {"", []string{twoResources, edited}},
		"behind a use of the mount": {"+", []string{twoResources, edited}},
		"in the middle of a write":  {"/", []string{twoResources}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := mountCluster(t)
			seen := map[string]bool{}
			passed, step := 0, 1
			if testing.Short() && test.when != "/" {
				step = 2 // behind one use is before the next, so the two cases still have every point
			}
			for at := 1; passed < usesAtMost; at += step { // most uses have no middle
				found, killed := m.killedAt(fmt.Sprint(at, test.when))
				if !killed && test.when != "/" {
					break // it has made its last use
				}
				if !killed {
					passed++
					continue
				}
				passed = 0
				seen[found] = true
			}
			require.ElementsMatch(t, test.seen, slices.Collect(maps.Keys(seen)))
		})
	}
}

// usesAtMost is more often than an edit uses the mount.
const usesAtMost = 40

const edited = "vm: 100\n\tcomment new\n\nvm: 101\n\n"

// killedAt kills an edit at some point, and returns the resulting file. After the
// lifetime of a lock, the next edit must succeed.
func (m *mounted) killedAt(point string) (found string, killed bool) {
	t := m.t
	m.write("ha/resources.cfg", twoResources)
	_, stderr, err := m.run("node1", point, "set", "vm:100", "--comment", "new")
	found = m.read("ha/resources.cfg")
	require.Contains(t, []string{twoResources, edited}, found, "killed at %s", point)
	if err == nil {
		require.Equal(t, edited, found)
		return found, false
	}
	var exit *exec.ExitError
	require.ErrorAs(t, err, &exit, stderr)
	status, ok := exit.Sys().(syscall.WaitStatus)
	require.True(t, ok)
	require.Equal(t, syscall.SIGKILL, status.Signal(), "killed at %s: %s", point, stderr)

	m.clock.Advance(2 * cfsemu.LockLifetime)
	_, stderr, err = m.run("node2", "", "set", "vm:101", "--comment", "after")
	require.NoError(t, err, "after a kill at %s: %s", point, stderr)
	require.Contains(t, m.read("ha/resources.cfg"), "vm: 101\n\tcomment after\n")
	return found, true
}
