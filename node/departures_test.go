package node_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/store"
	"pveha/testbed/nodes"
)

func TestSilenceBeforeADeparture(t *testing.T) {
	for name, c := range map[string]struct {
		skew       ha.Seconds
		silent     ha.Epoch
		want       ha.Seconds
		mode       ha.LRMMode
		bothSilent bool
	}{
		"power cut":                    {silent: 30},
		"power cut with a slow clock":  {silent: 30, skew: -500},
		"hang":                         {silent: 80, want: 80},
		"hang with a fast clock":       {silent: 80, skew: 500, want: 80},
		"stopped LRM":                  {silent: 80, mode: ha.ModeRestart},
		"the witness was stalled, too": {silent: 80, bothSilent: true},
	} {
		t.Run(name, func(t *testing.T) {
			w := nodes.New(t)
			n := w.Machines["node1"].LRM
			write := func(node string, status ha.LRMStatus) {
				require.NoError(t, n.Files.Write(t.Context(), store.LRMStatusFile(node), status.Encode()))
			}
			view := func(online bool) history.View {
				return history.View{Quorate: true, Nodes: map[string]history.Member{"node1": {Online: true}, "node2": {Online: online}}}
			}
			observe := n.WatchDepartures()
			write("node1", ha.LRMStatus{Timestamp: n.Now()})
			write("node2", ha.LRMStatus{Timestamp: n.Now().Add(c.skew), Mode: c.mode})
			observe(view(true))
			w.Advance(int64(c.silent))
			if !c.bothSilent {
				write("node1", ha.LRMStatus{Timestamp: n.Now()})
			}
			require.Equal(t, c.want, observe(view(false)).Silent["node2"])
		})
	}
}
