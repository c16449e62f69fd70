package recording

import (
	"bytes"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/timeline"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/node/recorder"
	"pveha/simulator"
)

// export is the record of three nodes. The network of node2 is cut, it is fenced, and comes back.
func export(t *testing.T) []byte {
	t.Helper()
	data, err := os.ReadFile("../../../crm/replay/testdata/failover.history")
	require.NoError(t, err)
	return data
}

// only returns the night of some of the events of that record.
func only(t *testing.T, filter recorder.Filter, keep func(history.Event) bool) *Recording {
	t.Helper()
	events, err := recorder.Decode(bytes.NewReader(export(t)), filter)
	require.NoError(t, err)
	n, err := New(slices.DeleteFunc(events, func(e history.Event) bool { return !keep(e) }))
	require.NoError(t, err)
	return n
}

func all(history.Event) bool { return true }

// when returns the time of the first such line.
func when(t *testing.T, n *Recording, what timeline.What) history.Time {
	t.Helper()
	i := slices.IndexFunc(n.Lines, func(l timeline.Line) bool { return l.What == what })
	require.GreaterOrEqual(t, i, 0, what)
	return history.At(n.Lines[i].Time)
}

func guest(m Moment, sid ha.SID) simulator.GuestDetail {
	for _, g := range m.Detail().Guests {
		if g.SID == sid {
			return g
		}
	}
	return simulator.GuestDetail{}
}

// way returns the states and nodes that a service has had, and "gap" for a gap after the first.
func way(n *Recording, sid ha.SID) (steps []string) {
	for m := range n.Moments() {
		if g := guest(m, sid); g.State != "" {
			steps = append(steps, string(g.State)+" "+g.Node)
		} else if m.By == "" && steps != nil {
			steps = append(steps, "gap")
		}
	}
	return slices.Compact(steps)
}

var failover = []string{"started node2", "fence node2", "started node1", "migrate node1", "started node2"}

func TestRecording(t *testing.T) {
	t.Run("recorded states are shown", func(t *testing.T) {
		n := only(t, recorder.Filter{}, all)
		require.Empty(t, n.Damage)
		require.Equal(t, failover, way(n, "vm:100"))
		for m := range n.Moments() {
			require.Equal(t, m, n.At(m.Time))
		}
		m := n.At(when(t, n, timeline.Lost) + 5000)
		require.NotEqual(t, "node2", m.By, "it has no quorum")
		require.False(t, m.Detail().Nodes[1].Power)
		require.Empty(t, guest(m, "vm:100").Runs, "nobody knows that it runs")
		require.Equal(t, []string{"node3"}, guest(m, "vm:101").Runs)
		require.Empty(t, n.At(n.Until+1).By)
	})

	// Under a master of the Perl stack only the LRMs record.
	t.Run("no pve-ha-go master is needed", func(t *testing.T) {
		n := only(t, recorder.Filter{}, func(e history.Event) bool { return e.By.Program() == history.LRM })
		require.Equal(t, failover, way(n, "vm:100"))
	})

	// The node boots with its old status, in which vm:100 was never recovered.
	t.Run("node without quorum is no witness", func(t *testing.T) {
		lost := when(t, only(t, recorder.Filter{}, all), timeline.Lost)
		n := only(t, recorder.Filter{}, func(e history.Event) bool { return e.By.Node() == "node2" })
		require.Equal(t, []string{"started node2", "gap", "started node1", "migrate node1", "started node2"}, way(n, "vm:100"))
		m := n.At(lost + 5000)
		require.EqualValues(t, Unrecorded, m.Detail().Nodes[0].State)
		_, _, err := m.Copies()
		require.ErrorIs(t, err, ErrGap)
	})

	t.Run("stretch stands alone", func(t *testing.T) {
		fencing := when(t, only(t, recorder.Filter{}, all), timeline.Fencing)
		n := only(t, recorder.Filter{Since: fencing + 5000}, all)
		require.Equal(t, failover[1:], way(n, "vm:100"))
		_, notes, err := n.At(fencing + 6000).Copies()
		require.NoError(t, err)
		require.Empty(t, notes)
	})

	t.Run("what is no export is refused", func(t *testing.T) {
		_, err := Read(strings.NewReader("vm: 100\n"))
		require.ErrorIs(t, err, recorder.ErrNoExport)
		_, err = Read(bytes.NewReader(export(t)[:60]))
		require.ErrorIs(t, err, ErrEmpty)
	})
}

// A node that loses power records nothing, and its last view has quorum.
func TestAnotherNodeGoesOnWhereARecordEnds(t *testing.T) {
	lost := when(t, only(t, recorder.Filter{}, all), timeline.Lost)
	for _, node := range []string{"node1", "node3"} {
		n := only(t, recorder.Filter{}, func(e history.Event) bool { return e.By.Node() != node || e.Time < lost-5000 })
		require.Equal(t, failover, way(n, "vm:100"), node)
	}
}

// Whatever is missing, a state that is shown is one that the whole record of that node has at that time.
func TestDamageShowsNoWrongState(t *testing.T) {
	var own bytes.Buffer
	events, err := recorder.Decode(bytes.NewReader(export(t)), recorder.Filter{})
	require.NoError(t, err)
	require.NoError(t, recorder.Export(&own, slices.DeleteFunc(events, func(e history.Event) bool { return e.By != "node1/lrm" })))
	whole, err := Read(bytes.NewReader(own.Bytes()))
	require.NoError(t, err)
	for at := 300; at < own.Len()-1; at += 211 {
		flipped := bytes.Clone(own.Bytes())
		flipped[at] ^= 4
		for _, data := range [][]byte{own.Bytes()[:at], flipped} {
			n, err := Read(bytes.NewReader(data))
			require.NoError(t, err, at)
			require.NotEmpty(t, n.Damage, at)
			for want := range whole.Moments() {
				if got := n.At(want.Time); got.By != "" && got.Time < n.Until {
					require.Equal(t, want.Files[fileStatus], got.Files[fileStatus], "byte %d, at %d", at, want.Time)
				}
			}
		}
	}
}

func TestOtherNodesAreUp(t *testing.T) {
	n := only(t, recorder.Filter{}, all)
	m := n.At(when(t, n, timeline.Fencing) + 5000)
	other, err := m.With([]string{"node2", "node3"})
	require.NoError(t, err)
	status, err := other.Status()
	require.NoError(t, err)
	require.Equal(t, map[string]ha.NodeState{"node1": ha.NodeUnknown, "node2": ha.NodeOnline, "node3": ha.NodeOnline}, status.NodeStatus)
	require.Equal(t, ha.Started, guest(other, "vm:100").State)
	require.Equal(t, ha.Fence, guest(m, "vm:100").State, "the record stays as it is")
	_, err = m.With([]string{"node9"})
	require.ErrorContains(t, err, `"node9" was no node`)
}
