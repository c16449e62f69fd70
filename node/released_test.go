package node_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/node"
	"pveha/node/linkwatch"
	"pveha/pmxcfsio"
	"pveha/testbed/kit/released"
	"pveha/testbed/nodes"
)

// The directory roll-call is the /etc/pve of two nodes with a QDevice. node1 has booted alone, and an
// administrator has confirmed that node2 is off.
const (
	releasedQuestions    = "ha/go-roll-call"
	releasedConfirmation = "ha/go-confirmed-node2"
)

// releasedFiles is a copy of that directory.
type releasedFiles struct {
	t   *testing.T
	dir string
}

func (f releasedFiles) read(name string) string {
	text, err := os.ReadFile(filepath.Join(f.dir, name))
	require.NoError(f.t, err)
	return string(text)
}

func (f releasedFiles) write(name, text string) {
	require.NoError(f.t, os.WriteFile(filepath.Join(f.dir, name), []byte(text), 0o600))
}

// boot returns the environment of the LRM of node1, with quorum and the given entries in .members.
func (f releasedFiles) boot(members string) *node.Node {
	require.NoError(f.t, os.Symlink("nodes/node1", filepath.Join(f.dir, "local")))
	f.write(".members", `{"nodename":"node1","version":1,"cluster":{"name":"lab","version":1,"quorate":1},"nodelist":{`+members+"}}")
	files, err := pmxcfsio.New(pmxcfsio.Config{Root: f.dir})
	require.NoError(f.t, err)
	n, err := node.New(node.Config{
		Node: "node1", Boot: "the next boot", Files: node.Pmxcfs{FS: files}, Clock: &nodes.TickClock{},
		StateDir: f.t.TempDir(), WatchdogSocket: os.DevNull, Links: linkwatch.Config{Off: true},
	}, node.Daemon{Name: "lrm"})
	require.NoError(f.t, err)
	f.t.Cleanup(n.Close)
	return n
}

// A daemon of the release accepts an answer only if it has the digest that the daemon computes itself.
func TestReleasedBarrierIsAnswered(t *testing.T) {
	released.Dirs(t, "roll-call", func(t *testing.T, dir string) {
		n := releasedFiles{t, dir}.boot(`"node1":{"id":1,"online":1}`) // a single node adds no question
		stored, err := n.ReadLRMStatus("node1")
		require.NoError(t, err)
		require.NotEmpty(t, stored.Answer.Echo)
		answer, known := n.PrepareAnswer()
		require.True(t, known)
		require.Equal(t, stored.Answer.Echo, answer.Echo)
	})
}

func TestReleasedConfirmationIsAccepted(t *testing.T) {
	released.Dirs(t, "roll-call", func(t *testing.T, dir string) {
		f := releasedFiles{t, dir}
		before, confirmation := f.read(releasedQuestions), f.read(releasedConfirmation)
		n := f.boot(`"node1":{"id":1,"online":1},"node2":{"id":2,"online":0}`)
		for range 2 { // the first call writes the question
			require.False(t, n.EnsureCurrent(), "the confirmation is for an earlier boot")
		}

		// The release drops a line that does not have three fields.
		ownLine := regexp.MustCompile(`(?m)^node1 lrm \S+$`)
		after := f.read(releasedQuestions)
		oldQuestion, newQuestion := ownLine.FindString(before), ownLine.FindString(after)
		require.NotEmpty(t, newQuestion)
		require.Equal(t, strings.Replace(before, oldQuestion, newQuestion, 1), after, "the other questions are kept")

		f.write(releasedConfirmation, strings.Replace(confirmation, oldQuestion, newQuestion, 1))
		require.True(t, n.EnsureCurrent())
	})
}
