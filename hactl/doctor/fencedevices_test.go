package doctor

import (
	"context"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fencecheck"
	"pveha/crm/fencestate"
	"pveha/internal/store"
)

// writableFiles are the files of a world, without its faults and counters.
type writableFiles map[string]string

func (f writableFiles) Read(_ context.Context, name string) ([]byte, error) {
	return []byte(f[name]), nil
}

func (f writableFiles) Write(_ context.Context, name string, data []byte) error {
	f[name] = string(data)
	return nil
}

// eachConnection calls a function for the devices of the three nodes.
func (w *world) eachConnection(do func(node string, level hacfg.FenceLevel)) {
	all, _ := hacfg.ParseFenceStrictly("", []byte(w.files[store.FenceFile]))
	if all == nil { // the test is about that error
		return
	}
	for _, node := range []string{"node1", "node2", "node3"} {
		for _, level := range all.Levels(node) {
			do(node, level)
		}
	}
}

// devicesReply records that all devices have just given a reply.
func devicesReply(reply fencecheck.Reply) func(*world) {
	return func(w *world) {
		w.eachConnection(func(node string, level hacfg.FenceLevel) {
			answer := fencecheck.Answered{Query: fencecheck.Queries(node, level)[0], Reply: reply}
			for _, from := range []string{"node1", "node2"} {
				require.NoError(w.t, fencecheck.Record(w.t.Context(), writableFiles(w.files), from, now, answer))
			}
		})
	}
}

var devicesWork = devicesReply(fencecheck.Reply{})

func deviceState(change func(*fencestate.State)) func(*world) {
	return func(w *world) {
		require.NoError(w.t, fencecheck.ChangeState(w.t.Context(), writableFiles(w.files), change))
	}
}

func devicesProven(w *world) {
	w.eachConnection(func(node string, level hacfg.FenceLevel) {
		deviceState(func(s *fencestate.State) { s.Prove(node, level, now, 0) })(w)
	})
}

var (
	deviceSuspended = deviceState(func(s *fencestate.State) {
		s.Suspensions = []fencestate.Suspension{{Device: "bmc", Node: "node2", Time: now - 60, Reason: "node1 left the cluster"}}
	})
	deviceCleared = deviceState(func(s *fencestate.State) { s.Clear("bmc") })
)

// addressChanged voids what is known of the connection of node2.
func addressChanged(w *world) { w.replace(store.FenceFile, "192.0.2.12", "192.0.2.22") }
