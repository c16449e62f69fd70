package cfsemu_test

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/testbed/cfsemu"
	"pveha/testbed/kit/await"
)

var start = time.Unix(1_795_295_841, 0)

const (
	noError = syscall.Errno(0)
	lockDir = "priv/lock"
)

// bed is a cluster of three nodes whose clock is controlled by the test.
type bed struct {
	*cfsemu.Cluster
	t          *testing.T
	clock      *cfsemu.ManualClock
	n1, n2, n3 *cfsemu.Node
}

func newBed(t *testing.T, timing cfsemu.Timing) *bed {
	t.Helper()
	clock := cfsemu.NewManualClock(start)
	c, err := cfsemu.New(cfsemu.Config{Nodes: []string{"node1", "node2", "node3"}, Clock: clock, Timing: timing})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, c.Close()) })
	return &bed{c, t, clock, c.Node("node1"), c.Node("node2"), c.Node("node3")}
}

// local returns one node in local mode.
func local(t *testing.T) (*cfsemu.Node, *cfsemu.ManualClock) {
	t.Helper()
	clock := cfsemu.NewManualClock(start)
	c, err := cfsemu.New(cfsemu.Config{Nodes: []string{"node4"}, Clock: clock, Local: true})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, c.Close()) })
	return c.Node("node4"), clock
}

// seconds advances the clock.
func (b *bed) seconds(s float64) { b.clock.Advance(time.Duration(s * float64(time.Second))) }

// now returns the time on the nodes.
func (b *bed) now() time.Time { return b.clock.Now() }

// errno checks that an error is exactly this errno.
func errno(t *testing.T, want syscall.Errno, err error, what ...any) {
	t.Helper()
	if want == noError {
		require.NoError(t, err, what...)
		return
	}
	require.ErrorIs(t, err, want, what...)
}

// waits starts a call that has to wait. It returns when the call is waiting, with a
// channel for its result.
func (b *bed) waits(call func() error) <-chan error {
	b.t.Helper()
	waiting := b.clock.Waiting()
	result := make(chan error, 1)
	go func() { result <- call() }()
	await.True(b.t, "the call waits", func() bool { return b.clock.Waiting() > waiting })
	return result
}

// counters reads the change counters of a node.
func counters(t *testing.T, n *cfsemu.Node, names ...string) []int {
	t.Helper()
	text, err := n.Read(cfsemu.VersionFile)
	require.NoError(t, err)
	values := make([]int, len(names))
	for i, name := range names {
		_, after, found := strings.Cut(string(text), fmt.Sprintf("\n%q: ", name))
		require.True(t, found, "%s in %s", name, text)
		_, err := fmt.Sscanf(after, "%d", &values[i])
		require.NoError(t, err)
	}
	return values
}

// counted returns by how much an action increases a counter.
func counted(t *testing.T, n *cfsemu.Node, name string, action func()) int {
	t.Helper()
	before := counters(t, n, name)[0]
	action()
	return counters(t, n, name)[0] - before
}

func read(t *testing.T, n *cfsemu.Node, name string) string {
	t.Helper()
	data, err := n.Read(name)
	require.NoError(t, err, name)
	return string(data)
}

func mode(t *testing.T, n *cfsemu.Node, name string) string {
	t.Helper()
	a, err := n.Stat(name)
	require.NoError(t, err, name)
	return fmt.Sprintf("%o", a.Mode)
}
