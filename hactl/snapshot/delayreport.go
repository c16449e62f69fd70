package snapshot

import (
	"time"

	"pveha/internal/ha"
	"pveha/internal/remedy"
)

// DelayReport is a delay in JSON.
type DelayReport struct {
	Reason   ha.WaitKind `json:"reason" doc:"What it waits for, as one of the words in the manual. A later release may add others."`
	What     string      `json:"what,omitempty" doc:"The lock, {guest}, task or policy, or the nodes separated by commas."`
	Since    int64       `json:"since,omitempty" doc:"When it began to wait, in seconds since 1970; absent if unknown."`
	Ends     string      `json:"ends" doc:"What ends the wait: deadline, event or administrator."`
	Deadline int64       `json:"deadline,omitempty" doc:"By when the wait is expected to end, in seconds since 1970."`
	Text     string      `json:"text" doc:"The reason in words."`
	Remedy   string      `json:"remedy" doc:"What the administrator can do."`

	Actions []remedy.Action `json:"actions,omitempty" doc:"The commands in the remedy that the web interface has a button or a panel for."`
	Parts   []remedy.Part   `json:"parts,omitempty" doc:"The remedy, divided at those commands; absent if there are none."`
}

// Report returns the JSON form, or nil for the zero value.
func (d Delay) Report() *DelayReport {
	if !d.Holds() {
		return nil
	}
	r := &DelayReport{
		Reason: d.For, What: d.What, Since: int64(d.Since), Ends: d.Ends(), Deadline: int64(d.Deadline),
		Text: "it waits " + d.String(),
	}
	r.Remedy, r.Actions, r.Parts = d.Remedy(d.Node).Render()
	return r
}

// Ends returns what ends the wait, in one word.
func (d Delay) Ends() string {
	switch {
	case d.Admin:
		return "administrator"
	case d.Deadline == 0:
		return "event"
	}
	return "deadline"
}

// Outlook says how the wait ends. It names the time of day, so that it does not change from second to second.
func (d Delay) Outlook(now time.Time) string {
	deadline := time.Unix(int64(d.Deadline), 0).In(now.Location())
	switch {
	case d.Admin || d.Deadline == 0:
		return d.Ending(ha.Epoch(now.Unix()))
	case deadline.Unix() < now.Unix():
		return "overdue since " + deadline.Format(time.TimeOnly)
	}
	return "expected to end by " + deadline.Format(time.TimeOnly)
}
