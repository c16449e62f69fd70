package protection

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/faults"
	"pveha/testbed/storm/invariants"
	"pveha/testbed/storm/scenario"
)

// run is a simulated cluster that is advanced step by step. No invariant ends it, because defects that are never repaired
// break some of them.
type run struct {
	*cluster.Cluster
	t *testing.T
	// lastAbsent has the time at which each node was last seen not to be a member.
	lastAbsent map[*cluster.Node]time.Duration
}

// play plays a scenario to its end. The caller closes the loop.
func play(t *testing.T, h *scenario.Scenario) *run {
	t.Helper()
	c, err := cluster.New(h)
	require.NoError(t, err)
	c.SkipsRecorders = true
	audit := invariants.NewAudit(c)
	audit.CountOnly()
	require.NoError(t, faults.NewInjector(c, audit).Schedule())
	r := &run{Cluster: c, t: t, lastAbsent: map[*cluster.Node]time.Duration{}}
	r.Loop.After(time.Second, r.everySecond)
	r.advanceTo(h.End)
	return r
}

func (r *run) everySecond() {
	r.NotePresence()
	for _, n := range r.Nodes {
		if !n.Emu.Member() {
			r.lastAbsent[n] = r.Loop.Now()
		}
	}
	r.Loop.After(time.Second, r.everySecond)
}

func (r *run) advanceTo(at time.Duration) {
	r.Loop.Run(at, func() bool { return false })
	if defect := r.Loop.Defect(); defect != nil {
		r.t.Fatalf("%s has panicked: %v\n%s", defect.Process, defect.Value, defect.Stack)
	}
}

// members returns the nodes that are part of a quorum.
func (r *run) members() []*cluster.Node {
	return slices.DeleteFunc(slices.Clone(r.Nodes), func(n *cluster.Node) bool { return !n.Emu.Member() })
}

// hasUnnoticedReset reports whether a watchdog has expired, and corosync has yet to exclude its node. That takes the timeout of
// the device and one round of corosync.
func (r *run) hasUnnoticedReset() bool {
	witness := r.Quorate()
	return witness != nil && slices.ContainsFunc(r.Nodes, func(n *cluster.Node) bool {
		hasExpired := n.Mux != nil && n.Mux.Resetting && n.Driver().Resets()
		wasReset := n.Mux == nil && n.Crashes > 0
		return (hasExpired || wasReset) && slices.Contains(witness.Emu.Online(), n.Name)
	})
}

// isFormingMembership reports whether writes hang on a member because corosync is in a round. A node that returns or fails during
// one round causes another.
func (r *run) isFormingMembership() bool {
	return slices.ContainsFunc(r.members(), func(n *cluster.Node) bool { return n.Emu.Blocked() })
}

// rejoinTime is how long a node that has joined may lack the usage data of the others, which pvestatd sends every ten seconds.
const rejoinTime = 15 * time.Second

// shareView reports whether two nodes read the same files at the same time of day.
func (r *run) shareView(a, b *cluster.Node) bool {
	now := r.Loop.Now()
	isCurrent := func(n *cluster.Node) bool {
		hasSettled := now-r.lastAbsent[n] >= rejoinTime
		return hasSettled && n.Emu.Writable() && now >= n.StalledUntil && n.Clocks.Skew == 0
	}
	return isCurrent(a) && isCurrent(b) && r.Reaches(a, b)
}

// wantedGuests returns the guests that are requested to run, according to the files of a node.
func wantedGuests(n *cluster.Node) (wanted []ha.SID) {
	resources, _ := hacfg.ParseResources(store.ResourcesFile, n.Emu.Disk().File(store.ResourcesFile))
	for _, g := range n.Cluster.Scenario.Guests {
		if resources.ByID[g.SID].Service().State == ha.RequestStarted {
			wanted = append(wanted, g.SID)
		}
	}
	return wanted
}

// isDown reports whether no node serves a guest. The lost node does not count, even while it still runs the guest.
func (r *run) isDown(sid ha.SID, lost *cluster.Node) bool {
	return !slices.ContainsFunc(r.Nodes, func(n *cluster.Node) bool { return n != lost && n.Serves(sid) })
}

// loss is the loss of a node, by [cluster.PowerLoss] or [cluster.NetworkLoss].
type loss struct{ node, how string }

func (l loss) String() string { return "leave " + l.node + " " + l.how }

// outcome is what has followed a loss.
type outcome struct {
	down  []ha.SID // at the end
	twice []ha.SID // at any time
	// overdue has the time for which each guest was down after the announced time.
	overdue map[ha.SID]time.Duration
}

func (o outcome) isHarmful() bool { return o.down != nil || o.twice != nil }

func (o outcome) longestOverdue() (longest time.Duration) {
	for _, overdue := range o.overdue {
		longest = max(longest, overdue)
	}
	return longest
}

func (o outcome) String() string {
	return fmt.Sprintf("guests were down for %v more, %v are still down, and %v have run twice", o.overdue, o.down, o.twice)
}

const (
	// resetTime is how long a loss is observed at least. A node that suffers from the loss of another is reset by then.
	resetTime = 2 * time.Minute
	// horizon is the time after a loss at which a guest counts as left down.
	horizon = 5 * time.Minute
)

// lose takes a node away, and looks at the guests every second until all of them run.
func (r *run) lose(l loss, wanted []ha.SID, announced time.Duration) outcome {
	o := outcome{overdue: map[ha.SID]time.Duration{}}
	lost, began := r.ByName[l.node], r.Loop.Now()
	r.Logf("===", "%s", l)
	lost.Leave(l.how)
	for since := time.Second; since <= horizon; since += time.Second {
		r.advanceTo(began + since)
		o.down = nil
		for _, sid := range wanted {
			if r.isDown(sid, lost) {
				o.down = append(o.down, sid)
			}
			if r.isDown(sid, lost) && since > announced {
				o.overdue[sid] += time.Second
			}
			if len(r.RunsOn(sid)) > 1 && !slices.Contains(o.twice, sid) {
				o.twice = append(o.twice, sid)
			}
		}
		if since >= resetTime && o.down == nil {
			break
		}
	}
	return o
}

func (r *run) log() string {
	var text strings.Builder
	for _, line := range r.Journal {
		fmt.Fprintln(&text, line)
	}
	return text.String()
}
