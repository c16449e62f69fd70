package timeline

import (
	"fmt"

	"pveha/internal/ha"
	"pveha/internal/history"
)

// silence is one node's observation that another stayed a member although its LRM was silent.
type silence struct {
	witness string
	left    history.Time
	seconds ha.Seconds
}

// addSilences adds these observations to the loss of a node, and to its next boot if the node itself has recorded no
// cause. The accounts must be sorted by time.
func addSilences(accounts []*account, events []history.Event) {
	observed := map[string][]silence{}
	for i := range events {
		if e := &events[i]; e.Kind == history.KindView && e.View != nil {
			for node, seconds := range e.View.Silent {
				observed[node] = append(observed[node], silence{e.By.Node(), e.Time, seconds})
			}
		}
	}
	last := map[string]silence{} // of the nodes that have not been back since
	for _, a := range accounts {
		switch what := a.What; {
		case what == Lost:
			s := longestSilence(observed[a.Node], a.at)
			last[a.Node] = s
			if s.seconds > 0 {
				a.Text += fmt.Sprintf(", after its LRM had been silent for at least %d s", s.seconds)
			}
		case what == Down && a.Cause == history.CauseUnknown && last[a.Node].seconds > 0:
			s := last[a.Node]
			a.Text += fmt.Sprintf("; %s saw it stay a member with a silent LRM for at least %d s, until %s, so this was no sudden power cut",
				s.witness, s.seconds, clock(s.left, a.at))
			delete(last, a.Node)
		case what == Down || what == Joined:
			delete(last, a.Node)
		}
	}
}

// longestSilence returns the best observation of the loss at a time, or zero. Each one is a lower bound.
func longestSilence(observed []silence, lost history.Time) (longest silence) {
	for _, s := range observed {
		isSameLoss := max(s.left-lost, lost-s.left) <= apart
		if isSameLoss && s.seconds > longest.seconds {
			longest = s
		}
	}
	return longest
}
