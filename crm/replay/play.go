package replay

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/crm/decide"
	"pveha/internal/ha"
	"pveha/internal/history"
)

// Round is the result of a round that was played again.
type Round struct {
	Time history.Time
	By   history.Source
	// Skipped is why it could not be played; nil if it was.
	Skipped error
	// Decisions is how many services and nodes the recorded round has changed.
	Decisions   int
	Differences []Difference
}

// Difference is a subject on which the replay decides differently from the recorded master.
type Difference struct {
	Subject                    string // a service, a node, or "the stack"
	Before, Recorded, Replayed string
}

// Play plays the recorded rounds among the events, and returns them in the order of their times. Each
// begins with its own recorded status, so one difference does not cause others.
func Play(events []history.Event) []Round {
	var rounds []Round
	files := map[history.Source]history.Files{}
	for i := range events {
		e := &events[i]
		if files[e.By] == nil {
			files[e.By] = history.Files{}
		}
		switch {
		case e.Kind == history.KindFile && e.File != nil:
			_ = files[e.By].Apply(*e.File) // a round that needs the file says so
		case e.Kind == history.KindRound:
			r := Round{Time: e.Time, By: e.By}
			if rec, err := restore(e.Round, files[e.By]); err != nil {
				r.Skipped = err
			} else {
				r.Decisions, r.Differences = rec.play()
			}
			rounds = append(rounds, r)
		}
	}
	slices.SortStableFunc(rounds, func(a, b Round) int { return cmp.Compare(a.Time, b.Time) })
	return rounds
}

func (rec recorded) play() (decisions int, differences []Difference) {
	status, err := rec.decide()
	if err != nil {
		differences = append(differences, Difference{Subject: "the round", Before: "begins", Recorded: "ends", Replayed: "fails: " + err.Error()})
	}
	before, recorded, replayed := states(rec.before), states(rec.after), states(status)
	subjects := maps.Clone(before)
	maps.Copy(subjects, recorded)
	maps.Copy(subjects, replayed)
	for _, subject := range slices.Sorted(maps.Keys(subjects)) {
		if before[subject] != recorded[subject] {
			decisions++
		}
		if recorded[subject] != replayed[subject] {
			const none = "not in the status"
			differences = append(differences, Difference{subject, cmp.Or(before[subject], none), cmp.Or(recorded[subject], none), cmp.Or(replayed[subject], none)})
		}
	}
	return decisions, differences
}

// decide runs the round again, with the recorded facts and results, and returns the status after it.
func (rec recorded) decide() (*ha.ManagerStatus, error) {
	remaining := rec.followUps
	plan, _, err := decide.Run(rec.inputs, &rec.facts, func(plan *decide.Plan) decide.Results {
		if len(remaining) == 0 {
			return decide.Results{}
		}
		results := remaining[0]
		remaining = remaining[1:]
		plan.Apply(func(effect decide.Effect) error {
			switch e := effect.(type) {
			case decide.Steal:
				return results.Failed[e.SID]
			case decide.RequestStop:
				return results.Failed[e.SID]
			}
			return nil
		})
		return results
	})
	return plan.Status, err
}

// states adds to [Describe] what only a pve-ha-go master decides.
func states(status *ha.ManagerStatus) map[string]string {
	all := Describe(status)
	for sid := range status.ServiceStatus {
		all[string(sid)] += given(", unguarded", !status.IsProtected(sid))
	}
	return all
}

// Describe returns a text for each service, each node and the disarm state, keyed by
// [Difference.Subject]. It covers the fields that masters of both stacks maintain.
func Describe(status *ha.ManagerStatus) map[string]string {
	const stack = "the stack"
	all := map[string]string{stack: "armed"}
	if d := status.Disarm; d != nil {
		all[stack] = fmt.Sprintf("%s (%s)", d.State, d.Mode)
	}
	for node, state := range status.NodeStatus {
		all["node "+node] = string(state) + given(", maintenance requested", status.NodeRequest[node].Maintenance)
	}
	for sid, s := range status.ServiceStatus {
		e := history.EntryOf(s)
		all[string(sid)] = strings.Join([]string{
			fmt.Sprintf("%s on %s", e.State, e.Node), given(" to "+e.Target, e.Target != ""), given(", running", e.Running),
			given(", failed on "+e.FailedNodes, e.FailedNodes != ""), given(", returns to "+e.MaintenanceNode, e.MaintenanceNode != ""),
			given(", with the command "+e.Cmd, e.Cmd != ""), given(", within "+s.Timeout+" s", s.Timeout != ""),
		}, "")
	}
	return all
}

func given(text string, yes bool) string {
	if yes {
		return text
	}
	return ""
}
