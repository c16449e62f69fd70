package sealcmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/clock"
	"pveha/internal/ha"
	"pveha/internal/ownfile"
	"pveha/node"
	"pveha/node/barrier/seal"
)

const (
	ringFile   = "/var/lib/corosync/ringid_1"
	recordFile = node.DefaultStateDir + "/" + seal.File
)

type uptime struct {
	clock.Clock
	seconds int
}

func (u uptime) Boot() time.Duration { return time.Duration(u.seconds) * time.Second }

type testNode struct {
	t      *testing.T
	root   string
	output strings.Builder
}

// afterLRM returns a node whose LRM has exited in second 1000 of the boot "first".
func afterLRM(t *testing.T) *testNode {
	n := &testNode{t: t, root: t.TempDir()}
	handover := seal.Handover{Boot: "first", Stopped: 1000, Contacts: map[string]ha.Contact{"node3": {}}}
	n.write(recordFile, string(handover.Encode()))
	n.write(ringFile, "00000001")
	n.write(corosyncConf, "system {\n  # state_dir: /srv\n}\n")
	return n
}

func (n *testNode) write(name, text string) {
	require.NoError(n.t, ownfile.WriteSynced(filepath.Join(n.root, name), []byte(text)))
}

func (n *testNode) at(boot string, second int) Machine {
	return Machine{Root: n.root, Boot: boot, Clock: uptime{seconds: second}, Stdout: &n.output, Stderr: &n.output}
}

func TestRecordReachesTheNextBoot(t *testing.T) {
	n := afterLRM(t)
	require.Zero(t, n.at("first", 1005).Seal(nil))
	require.Zero(t, n.at("second", 200).Unseal(nil))
	handover, err := seal.Take(directory(filepath.Join(n.root, node.DefaultStateDir)), "second", 205)
	require.NoError(t, err)
	require.NotNil(t, handover, n.output.String())
	require.Contains(t, handover.Contacts, "node3")
}

func TestUnsealRemovesADoubtfulRecord(t *testing.T) {
	for name, test := range map[string]struct {
		file, text string
		status     int
		message    string
	}{
		"another membership": {ringFile, "00000002", 0, "no intact seal"},
		"another node ID":    {ringFile + "0", "00000001", 0, "no intact seal"},
		"truncated ring ID":  {ringFile, "", exitFailure, "has no ring ID"},
		"another directory":  {corosyncConf, "system {\n  state_dir: /srv\n}\n", exitFailure, "sets state_dir"},
		"damaged record":     {recordFile, "{", exitFailure, "is damaged"},
	} {
		t.Run(name, func(t *testing.T) {
			n := afterLRM(t)
			require.Zero(t, n.at("first", 1005).Seal(nil))
			n.write(test.file, test.text)
			require.Equal(t, test.status, n.at("second", 10).Unseal(nil))
			require.Contains(t, n.output.String(), test.message)
			require.NoFileExists(t, filepath.Join(n.root, recordFile))
		})
	}
}

func TestNodeWithoutStateStaysUntouched(t *testing.T) {
	n := &testNode{t: t, root: t.TempDir()}
	require.Zero(t, n.at("first", 10).Unseal(nil))
	require.Zero(t, n.at("first", 1000).Seal(nil))
	files, err := os.ReadDir(n.root)
	require.NoError(t, err)
	require.Empty(t, files)
}

func TestArgumentsAreRefused(t *testing.T) {
	n := afterLRM(t)
	require.Equal(t, exitFailure, n.at("first", 1005).Unseal([]string{"--help"}))
	require.FileExists(t, filepath.Join(n.root, recordFile))
}
