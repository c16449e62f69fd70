package nodestate

import (
	"cmp"
	"maps"
	"slices"

	"pveha/internal/ha"
)

// View is what a master knows about the nodes in one round. It must not be modified.
type View struct {
	Members map[string]Member
	LRMs    map[string]*ha.LRMStatus // those that could be read
	Results map[string]ha.Result     // of all of them, see [Results]
	Modes   map[string]ha.LRMMode    // of the LRMs; the last known one where the status cannot be read
	Away    map[string]ha.Seconds    // for how long a node has not been seen online; 0 if that is not known
	// Joined holds the LRM status of nodes that had no state before this round. These nodes are
	// absent from LRMs. They may receive services, but their reports count only from the next round
	// on.
	Joined map[string]*ha.LRMStatus
	// Heard has the nodes whose LRM has written its status lately, see [View.Silent].
	Heard map[string]bool
	// Booting contains the nodes that joined so recently that their LRM may not have started yet.
	Booting map[string]bool
}

// LRM returns the status of the LRM of a node, or nil if it could not be read.
func (v *View) LRM(node string) *ha.LRMStatus { return v.LRMs[node] }

// Online reports whether a node is a member.
func (v *View) Online(node string) bool { return v.Members[node].Online }

func (v *View) online() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(v.Members)), func(node string) bool { return !v.Members[node].Online })
}

// Silent reports whether the LRM of a node seems to be dead or to hang. It would not
// start a service that moved there, and a VM that moved there while running would
// have neither lock nor watchdog. The Perl stack does not check this.
func (v *View) Silent(node string) bool { return !v.Heard[node] }

// Leaving reports whether the LRM of a node is about to end, perhaps with the node. It would not
// start a service that moved there. The Perl stack does not check this.
func (v *View) Leaving(node string) bool {
	return v.Modes[node] == ha.ModeShutdown || v.Modes[node] == ha.ModeRestart
}

// Closed reports whether the master sends no service to a node although it is online.
func (v *View) Closed(node string) bool { return v.Silent(node) || v.Leaving(node) }

// IsAway is Closed for the targets of a move. It also covers a node in maintenance that has just returned, and
// is in state online for one round.
func (v *View) IsAway(node string) bool {
	return v.Closed(node) || v.Modes[node] == ha.ModeMaintenance
}

// Unfit reports whether the LRM of a node says that it cannot run guests, see [ha.Fitness].
func (v *View) Unfit(node string) bool { return cmp.Or(v.LRMs[node], v.Joined[node]).WhyUnfit() != "" }

// TakesNoService reports whether a node is ruled out as the target of a move.
func (v *View) TakesNoService(node string) bool { return v.IsAway(node) || v.Unfit(node) }

// Read returns the status of every LRM that could be read.
func (v *View) Read() map[string]*ha.LRMStatus {
	all := map[string]*ha.LRMStatus{}
	maps.Copy(all, v.LRMs)
	maps.Copy(all, v.Joined)
	return all
}

// SelfFencingTimeouts returns the timeouts that the LRM of a node keeps to, zero if that is not known.
func (v *View) SelfFencingTimeouts(node string) ha.Timeouts {
	if lrm := v.LRMs[node]; lrm != nil {
		return lrm.PublishedTimeouts()
	}
	return ha.Timeouts{}
}

// Results merges the results of all LRMs by command UID. If two nodes report the same UID, the node
// whose name sorts first wins.
func Results(lrms map[string]*ha.LRMStatus) map[string]ha.Result {
	count := 0
	for _, lrm := range lrms {
		count += len(lrm.Results)
	}
	all := make(map[string]ha.Result, count)
	for _, node := range slices.Backward(slices.Sorted(maps.Keys(lrms))) {
		maps.Copy(all, lrms[node].Results)
	}
	delete(all, "") // an empty UID identifies no command
	return all
}
