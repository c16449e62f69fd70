package unit_test

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/node/store"
	"pveha/pmxcfsio"
	"pveha/testbed/kit/await"
)

const stray = "unit:web@1.service runs on node 'n2' but belongs to node 'n1': stopping it here"

func (m *machine) expelled(times int) {
	m.t.Helper()
	await.True(m.t, "the stop", func() bool { return !m.Runs(web) })
	require.Len(m.t, m.remarks.Texts(), times)
	require.Equal(m.t, ha.Entry{SID: webSID, Text: stray}, m.remarks.Entries()[times-1])
	require.True(m.t, m.Has(stray))
}

// watched is a store that counts the reads of the master's status, one for each look at a stray unit. While it
// is cut off, it reads and does not change, as one without quorum.
type watched struct {
	store.Store
	looks atomic.Int32
	cut   atomic.Bool
}

func (w *watched) Read(ctx context.Context, name string) ([]byte, error) {
	if name == pmxcfsio.ManagerStatusFile {
		w.looks.Add(1)
	}
	return w.Store.Read(ctx, name)
}

func (w *watched) Rename(ctx context.Context, from, to string) error {
	if w.cut.Load() {
		return pmxcfsio.ErrNoQuorum
	}
	return w.Store.Rename(ctx, from, to)
}

func (m *machine) leftAlone(files *watched) {
	m.t.Helper()
	m.cfg.Files = files
	m.Run(web)
	m.daemon()
	await.True(m.t, "some looks", func() bool { return files.looks.Load() > 3 })
	require.Zero(m.t, m.Calls("StopUnit"))
}

func TestAUnitOnTheWrongNodeIsStopped(t *testing.T) {
	each(t, tests{
		"at the start and by signal": func(t *testing.T, etcd string) {
			_, n2 := cluster(t, etcd, spec{Ignores: true})
			n2.Run(web)
			w := n2.daemon()
			n2.expelled(1)
			await.True(t, "the end of the stop", func() bool {
				alive, known := w.Alive(webSID)
				looks := n2.Calls("GetAll")
				return known && !alive && n2.idleSince(looks)
			})
			n2.Run(web)
			n2.expelled(2)
		},
		"not without quorum": func(t *testing.T, etcd string) {
			_, n2 := cluster(t, etcd, spec{})
			files := &watched{Store: n2.store}
			files.cut.Store(true)
			n2.leftAlone(files)
			files.cut.Store(false)
			n2.expelled(1)
		},
		"not while HA is disarmed with ignore": func(t *testing.T, etcd string) {
			n1, n2 := cluster(t, etcd, spec{})
			status := ha.ManagerStatus{Disarm: &ha.Disarm{Mode: ha.DisarmIgnore, State: "disarmed"}}
			n1.write(pmxcfsio.ManagerStatusFile, string(status.Encode()))
			n2.leftAlone(&watched{Store: n2.store})
			status.Disarm.Mode = ha.DisarmFreeze
			n1.write(pmxcfsio.ManagerStatusFile, string(status.Encode()))
			n2.expelled(1)
		},
		"not while it is ignored": func(t *testing.T, etcd string) {
			n1, n2 := cluster(t, etcd, spec{})
			n2.daemon()
			n1.write(pmxcfsio.ResourcesFile, "unit: "+web+"\n\tstate ignored\n")
			n2.Run(web)
			await.True(t, "the next drop-in", func() bool { return n2.Calls("Reload") > 1 })
			require.Zero(t, n2.Calls("StopUnit"))
			n1.write(pmxcfsio.ResourcesFile, "unit: "+web+"\n")
			n2.expelled(1)
		},
		"not one that moves": func(t *testing.T, etcd string) {
			n1, n2 := cluster(t, etcd, spec{})
			n1.daemon()
			n2.daemon()
			for range 3 {
				n1.expect(ha.ExitSuccess, start)
				n1.expect(ha.ExitSuccess, move)
				n2.expect(ha.ExitSuccess, start)
				back := move
				back.Target = "n1"
				n2.expect(ha.ExitSuccess, back)
			}
			require.Empty(t, append(n1.remarks.Texts(), n2.remarks.Texts()...))
		},
	})
}
