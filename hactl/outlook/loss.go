package outlook

import (
	"slices"
	"time"

	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/remedy"
)

// Loss is an offline node, and what follows from its absence. Scripts read its JSON form.
type Loss struct {
	Node               string    `json:"node" doc:"The node."`
	Master             bool      `json:"master" doc:"Whether it is the master, and has not been replaced yet."`
	LastSeen           int64     `json:"last_seen,omitempty" doc:"When it last wrote a status, in seconds since 1970."`
	Text               string    `json:"text" doc:"What has happened to the node, in words."`
	Step               Step      `json:"step,omitempty" doc:"What the cluster is doing about it: takeover, fencing or recovery; absent if nothing."`
	Progress           string    `json:"progress,omitempty" doc:"That step in words."`
	NeedsAdministrator bool      `json:"needs_administrator" doc:"Whether any of its outcomes does."`
	Outcomes           []Outcome `json:"outcomes" doc:"Its services that are to run, grouped by what will happen to them. A master without any has one outcome, which is about its replacement."`
}

// Step is a stage of a failover.
type Step string

// The steps, in their order.
const (
	Takeover Step = "takeover"
	Fencing  Step = "fencing"
	Recovery Step = "recovery"
)

// Result is the kind of an [Outcome].
type Result string

// The results.
const (
	Automatic Result = "automatic"
	Waits     Result = "waits"
	Overdue   Result = "overdue"
	Unknown   Result = snapshot.Unknown
)

// Outcome is what will happen to some services of a lost node.
type Outcome struct {
	SIDs               []ha.SID        `json:"sids" doc:"The services."`
	Result             Result          `json:"result" doc:"automatic, waits, overdue (it should have happened by itself) or unknown."`
	Reason             ha.WaitKind     `json:"reason,omitempty" doc:"With waits: what they wait for or will wait for, as in the delay of a service."`
	NeedsAdministrator bool            `json:"needs_administrator" doc:"Whether they are not expected to run again without the administrator."`
	Text               string          `json:"text" doc:"The outcome in words. It continues a sentence that begins with the services, and lacks the times."`
	At                 int64           `json:"at,omitempty" doc:"When that is expected, in seconds since 1970; absent if unknown. The {guests} need their usual time to boot after it."`
	Latest             int64           `json:"latest,omitempty" doc:"When it is expected if it takes the slower way; absent if there is none."`
	LatestIf           string          `json:"latest_if,omitempty" doc:"What would cause that, in words."`
	Remedy             string          `json:"remedy" doc:"What the administrator can do."`
	Actions            []remedy.Action `json:"actions,omitempty" doc:"The commands in the remedy that the web interface has a button or a panel for."`
	Parts              []remedy.Part   `json:"parts,omitempty" doc:"The remedy, divided at those commands; absent if there are none."`
}

func (f serviceOutcome) outcome(sids []ha.SID) Outcome {
	o := Outcome{
		SIDs: sids, Result: f.result, Reason: f.reason, NeedsAdministrator: f.admin, Text: f.text,
		At: int64(f.at), Latest: int64(f.latest), LatestIf: f.latestIf,
	}
	o.Remedy, o.Actions, o.Parts = f.remedy.Render()
	return o
}

// Of returns the loss as far as it concerns one service, or nil.
func Of(losses []Loss, sid ha.SID) *Loss {
	for _, loss := range losses {
		for _, outcome := range loss.Outcomes {
			if slices.Contains(outcome.SIDs, sid) {
				outcome.SIDs = []ha.SID{sid}
				loss.Outcomes, loss.NeedsAdministrator = []Outcome{outcome}, outcome.NeedsAdministrator
				return &loss
			}
		}
	}
	return nil
}

// Headline returns what has happened to the node, and what the cluster is doing about it, without a full stop.
func (l Loss) Headline() string {
	if l.Progress == "" {
		return l.Text
	}
	return l.Text + ": " + l.Progress
}

// Paragraphs returns the headline, and each outcome with its remedy.
func (l Loss) Paragraphs(zone *time.Location) []string {
	paragraphs := []string{l.Headline()}
	for _, outcome := range l.Outcomes {
		paragraphs = append(paragraphs, outcome.Sentence(zone)+". "+outcome.Remedy)
	}
	return paragraphs
}

// Sentence returns the outcome with its services and times, without a full stop.
func (o Outcome) Sentence(zone *time.Location) string {
	clock := func(seconds int64) string { return time.Unix(seconds, 0).In(zone).Format(time.TimeOnly) }
	text := o.Text
	if len(o.SIDs) > 0 {
		text = snapshot.SomeOf(o.SIDs) + " " + text
	}
	if o.At != 0 {
		text += " at about " + clock(o.At)
	}
	if o.Latest != 0 {
		text += ", or at about " + clock(o.Latest) + " " + o.LatestIf
	}
	return text
}
