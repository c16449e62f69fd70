package fence

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/nodestate"
	"pveha/internal/ha"
)

const slowToken = "totem {\n token: 10000\n}\n"

// watchingCRM returns a detector that has seen node b leave 30 seconds ago, and its progress as the next CRM reads it.
func watchingCRM(t *testing.T) (*Detector, Progress, *world) {
	t.Helper()
	watch, w := watched("join refresh leave wait wait wait")
	d := NewDetector("a", w.now, nil)
	d.Watch = watch
	d.Configure(configWith(slowToken), w.now)
	d.ObservePeer(&ha.LRMStatus{Timestamp: 1})
	saved, mayWait := d.Progress("boot", nodestate.LastSeen{"b": 1020})
	require.True(t, mayWait)
	text, err := json.Marshal(saved)
	require.NoError(t, err)
	var p Progress
	require.NoError(t, json.Unmarshal(text, &p))
	return d, p, w
}

func TestSuccessorEqualsASuspendedCRM(t *testing.T) {
	for name, meanwhile := range map[string]func(*world){
		"nothing has happened":       func(*world) {},
		"the locks were refreshed":   func(w *world) { w.stamps["b"], w.stamps[""] = w.now, w.now },
		"the locks have been broken": func(w *world) { clear(w.stamps) },
	} {
		t.Run(name, func(t *testing.T) {
			suspended, p, w := watchingCRM(t)
			w.now += maxProgressGap
			meanwhile(w)
			successor := NewDetector("a", suspended.Watch.started, nil)
			seen := nodestate.LastSeen{}
			successor.Resume(p, "boot", w.look("b"), seen)
			for _, d := range []*Detector{suspended, successor} {
				d.Observe(w.look("b"))
				d.Configure(configWith("totem {\n token: 1000\n}\n"), w.now)
			}
			require.Equal(t, suspended, successor)
			require.Equal(t, nodestate.LastSeen{"b": 1020}, seen)
		})
	}
}

func TestProgressThatIsNotContinued(t *testing.T) {
	for name, meanwhile := range map[string]func(*Progress, *world){
		"nobody has watched for a while": func(_ *Progress, w *world) { w.now += maxProgressGap + 1 },
		"a node has come and gone":       func(_ *Progress, w *world) { w.version.Changes += 2 },
		"pmxcfs has restarted":           func(_ *Progress, w *world) { w.version.Start++ },
		"the node has booted":            func(p *Progress, _ *world) { p.Boot = "earlier" },
	} {
		t.Run(name, func(t *testing.T) {
			_, p, w := watchingCRM(t)
			meanwhile(&p, w)
			successor := NewDetector("a", w.now, nil)
			seen := nodestate.LastSeen{}
			successor.Resume(p, "boot", w.look("b"), seen)
			require.Equal(t, NewDetector("a", w.now, nil), successor)
			require.Empty(t, seen)
		})
	}
}

func TestProgressIsSavedOnlyDuringAWait(t *testing.T) {
	d, _, w := watchingCRM(t)
	w.now += longestWait
	d.Observe(w.look("b"))
	_, mayWait := d.Progress("boot", nil)
	require.False(t, mayWait, "the node has been away for long")

	w.version.Changes++
	d.Observe(w.look())
	_, mayWait = d.Progress("boot", nil)
	require.False(t, mayWait, "all nodes are online")
}
