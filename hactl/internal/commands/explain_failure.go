package commands

import (
	"cmp"
	"fmt"
	"slices"

	"pveha/hactl/internal/cli"
	"pveha/hactl/outlook"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/internal/remedy"
)

// failureOutcome is what "simulate --fail" predicts for a running service if its node fails.
type failureOutcome struct {
	Recovered bool        `json:"recovered"`         // without the administrator
	To        string      `json:"to,omitempty"`      // the node on which it then runs
	Problem   whatif.Kind `json:"problem,omitempty"` // why it is not recovered, or what may go wrong
	Text      string      `json:"text"`
}

// addOutlook adds what follows from the loss of the service's node, whether that has happened or not.
func (e *ExplainReport) addOutlook(s *snapshot.Snapshot, predictor cli.Predictor) {
	if run := s.Drain; run != nil && run.Turn.Maintenance {
		g := run.Turn.Guest(e.SID)
		e.NoteDrain(run.Turn.Node, g != nil && g.Target != "")
	}
	if run := s.Drain; run != nil {
		e.Because = append(e.Because, run.Explain(e.SID)...)
	}
	model, _ := predictor.(*whatif.Model)
	if !s.IsOnline(e.Node) {
		if losses := outlook.Losses(s, func() *whatif.Model { return model }); isForeseen(losses, e.SID) {
			e.Lost = outlook.Of(losses, e.SID)
		}
		return
	}
	isManaged := len(e.Nodes) > 0
	if model == nil || !isManaged {
		return
	}
	if obstacle := model.Obstacle(e.Node); obstacle != nil {
		e.Fencing = nil
		e.noteNoRecovery(*obstacle)
	} else if e.Request == ha.RequestStarted {
		e.simulateFailure(model)
	}
}

func (e *ExplainReport) noteNoRecovery(problem whatif.Problem) {
	why := cmp.Or(problem.Remedy, remedy.Plain(problem.Text))
	e.IfNodeFails = &failureOutcome{Problem: problem.Kind, Text: e.Sentence(remedy.New("no automatic recovery: %s", why))}
	if where := nowhere[problem.Kind]; where != "" {
		e.CorrectLoss(where)
	}
}

// nowhere has the words for the problems with which a service does not leave a lost node at all.
var nowhere = map[whatif.Kind]string{
	whatif.NoQuorum: "nowhere, because the cluster would have no quorum",
	whatif.NoMaster: "nowhere, because there is no active master",
	whatif.NoNode:   "nowhere, because no other node is allowed for it",
}

func (e *ExplainReport) simulateFailure(model *whatif.Model) {
	report, err := model.Fail(e.Node)
	if err != nil {
		e.Notes = append(e.Notes, "the failure of its node could not be simulated: "+err.Error())
		return
	}
	moved := slices.IndexFunc(report.Services, func(c whatif.Change) bool { return c.SID == e.SID })
	if moved < 0 {
		return
	}
	change := report.Services[moved]
	isFatal := func(p whatif.Problem) bool { return p.SID == e.SID && (p.Kind.Fatal() || p.Kind == whatif.Down) }
	var problem whatif.Problem
	if i := slices.IndexFunc(report.Problems, isFatal); i >= 0 {
		problem = report.Problems[i]
	}
	if change.Lost || problem.Kind == whatif.NoStorage {
		e.noteNoRecovery(problem)
		return
	}
	text := "recovered on " + change.To
	if e.Fencing != nil {
		text = fmt.Sprintf("fenced %s, then recovered on %s", e.Fencing, change.To)
	}
	if problem.Text != "" {
		text += "; " + problem.Text
	}
	e.IfNodeFails = &failureOutcome{Recovered: true, To: change.To, Problem: problem.Kind, Text: text}
	e.CorrectLoss("to '" + change.To + "'")
}
