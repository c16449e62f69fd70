package pmxcfsio_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/pmxcfsio"
	"pveha/testbed/contract"
	"pveha/testbed/kit/await"
)

// realMounts is the variable with the directories, separated by commas, where the
// nodes of a real cluster are mounted. The suite takes locks and makes files
// and two guests of its own there, and removes them. It takes an hour.
const realMounts = "PVEHA_REAL_PMXCFS"

// realWorld is a cluster whose mounts are given.
type realWorld struct {
	nodes []string
	fs    map[string]*pmxcfsio.FS
}

// Names that only this test uses.
const (
	ownDir            = "pveha-contract"
	ownCounted        = "sdn/pve-ipam-state.json"
	ownGuest, ownFree = 4_000_000_000, 4_000_000_001
)

func newRealWorld(t *testing.T, dirs []string) *realWorld {
	t.Helper()
	w := &realWorld{fs: map[string]*pmxcfsio.FS{}}
	for _, dir := range dirs {
		f, err := pmxcfsio.New(pmxcfsio.Config{Root: dir})
		require.NoError(t, err)
		m, err := f.Members(ctx)
		require.NoError(t, err)
		require.NotContains(t, w.nodes, m.Node, "two directories are of one node")
		w.nodes = append(w.nodes, m.Node)
		w.fs[m.Node] = f
	}
	slices.Sort(w.nodes)
	require.GreaterOrEqual(t, len(w.nodes), 3, "the suite needs three nodes")
	w.tidy(t)
	t.Cleanup(func() { w.tidy(t) })
	f := w.fs[w.nodes[0]]
	for _, dir := range []string{ownDir, "sdn"} {
		if err := f.Mkdir(ctx, dir); err != nil {
			require.ErrorIs(t, err, pmxcfsio.ErrExists)
		}
	}
	_, err := f.Read(ctx, ownCounted)
	require.ErrorIs(t, err, pmxcfsio.ErrAbsent, "the suite is for clusters in a laboratory")
	require.NoError(t, f.Write(ctx, pmxcfsio.GuestFile(w.nodes[0], pmxcfsio.GuestQemu, ownGuest), []byte("name: contract\n")))
	return w
}

// tidy removes what the suite may have left.
func (w *realWorld) tidy(t testing.TB) {
	t.Helper()
	root := w.fs[w.nodes[0]].Root()
	names := w.Names()
	left := []string{
		"priv/lock/" + names.Locks[0], "priv/lock/" + names.Locks[1], "priv/lock/domain-" + names.Domain,
		names.File, ownDir, names.Counted,
	}
	for _, node := range w.nodes {
		for _, id := range []uint32{ownGuest, ownFree} {
			left = append(left, pmxcfsio.GuestFile(node, pmxcfsio.GuestQemu, id), pmxcfsio.GuestFile(node, pmxcfsio.GuestLXC, id))
		}
	}
	for _, name := range left {
		// What FUSE puts aside for readers goes a moment later, and with it the
		// directory.
		await.True(t, name+" is gone", func() bool { return os.RemoveAll(filepath.Join(root, name)) == nil })
	}
}

func (w *realWorld) Nodes() []string            { return w.nodes }
func (w *realWorld) FS(node string) contract.FS { return contract.RealFS(w.fs[node]) }
func (w *realWorld) Slack() int64               { return 2 }
func (w *realWorld) Advance(seconds int64)      { time.Sleep(time.Duration(seconds) * time.Second) }

func (w *realWorld) Names() contract.FSNames {
	return contract.FSNames{
		Locks: [2]string{"pveha-contract-one", "pveha-contract-two"}, Domain: "pveha-contract",
		File: ownDir + "/status", Counted: ownCounted, Guest: ownGuest, NoGuest: ownFree,
	}
}

func (w *realWorld) Set(contract.Condition, string, bool) error { return errors.ErrUnsupported }

func (w *realWorld) Lacks() map[contract.Condition]string {
	const why = "a cluster that others may use is not to be harmed"
	return map[contract.Condition]string{contract.CutOff: why, contract.NoFiles: why, contract.DeadMount: why}
}

// TestContractOnRealMounts needs a real cluster, and does nothing without one.
func TestContractOnRealMounts(t *testing.T) {
	dirs := os.Getenv(realMounts)
	if dirs == "" {
		t.Log("no real cluster: " + realMounts + " is not set")
		return
	}
	contract.RunFS(t, func(t *testing.T) contract.FSWorld { return newRealWorld(t, strings.Split(dirs, ",")) })
}

// TestRealMountsAreTidied runs what takes no time of the suite for real mounts
// on emulated ones.
func TestRealMountsAreTidied(t *testing.T) {
	b := newBed(t, realClock, 0)
	var dirs []string
	for _, n := range b.Nodes() {
		dirs = append(dirs, b.mounts.Path(n.Name()))
	}
	for _, c := range contract.FSContract() {
		switch c.Name {
		case "one node holds a lock", "a removed file is absent", "an ID that is taken is taken on every node, for every type",
			"any node moves a guest, and every node sees it", "a change of a file is counted on every node, and of others it is not",
			"readers see the old file or the new one", "locks of different names are different locks":
			t.Run(c.Name, func(t *testing.T) { c.Check(t, newRealWorld(t, dirs)) })
		}
	}
}
