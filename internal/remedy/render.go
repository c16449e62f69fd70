package remedy

import (
	"slices"
	"strings"

	"pveha/internal/platform"
)

// Action describes a command that a remedy names. Scripts read its JSON form.
type Action struct {
	Kind    Kind   `json:"action" doc:"What the command does, as one of the words in the manual. A later release may add others."`
	Command string `json:"command" doc:"The command, exactly as the text quotes it."`
	Node    string `json:"node,omitempty" doc:"The node that it names; absent if none."`
	Option  string `json:"option,omitempty" doc:"The option that it sets; absent if none."`
	Value   string `json:"value,omitempty" doc:"The value of that option."`
	SID     string `json:"sid,omitempty" doc:"The service that it names; absent if none."`
	Device  string `json:"device,omitempty" doc:"The fence device that it names; absent if none."`
}

// Part is a piece of the text of a remedy. Scripts read its JSON form.
type Part struct {
	Text    string `json:"text" doc:"The piece of the text."`
	Command string `json:"command,omitempty" doc:"The command of the action that it names; absent if none."`
	Verb    string `json:"verb,omitempty" doc:"run or Run if the piece begins with that word; absent otherwise."`
}

// String returns the text.
func (r Remedy) String() string {
	text, _, _ := r.Render()
	return text
}

// Render returns the text, the actions in their order, and the text divided at those. Without an action there are no parts.
func (r Remedy) Render() (text string, actions []Action, parts []Part) {
	var out rendering
	r.renderTo(&out)
	var whole strings.Builder
	for _, part := range out.parts {
		whole.WriteString(part.Text)
	}
	if out.actions == nil {
		return whole.String(), nil, nil
	}
	return whole.String(), out.actions, out.parts
}

// rendering is the output so far.
type rendering struct {
	parts   []Part
	actions []Action
}

// add appends a part, or completes the last one.
func (out *rendering) add(part Part) {
	if len(out.parts) == 0 {
		out.parts = []Part{part}
		return
	}
	last := &out.parts[len(out.parts)-1]
	isPlain := func(p Part) bool { return p.Command == "" && p.Verb == "" }
	switch {
	case out.openVerb() != "" && part.Command != "":
		*last = part
	case last.Command == "" && isPlain(part):
		*last = Part{Text: last.Text + part.Text}
	default:
		out.parts = append(out.parts, part)
	}
}

// openVerb returns the verb that waits for its command, or "".
func (out *rendering) openVerb() string {
	if n := len(out.parts); n > 0 && out.parts[n-1].Command == "" {
		return out.parts[n-1].Verb
	}
	return ""
}

func (r Remedy) renderTo(out *rendering) {
	if !r.IsZero() {
		r.head.renderTo(out)
		r.tail.renderTo(out)
	}
}

func (t Text) renderTo(out *rendering) { out.add(Part{Text: string(t)}) }

func (w words) renderTo(out *rendering) { out.add(Part{Text: platform.Text(string(w))}) }

func (v verb) renderTo(out *rendering) { out.add(Part{Text: string(v) + " ", Verb: string(v)}) }

func (c Command) renderTo(out *rendering) {
	if platform.InObserver() && c.inObserver != "" {
		out.add(Part{Text: "'" + c.inObserver + "'"})
		return
	}
	action := c.action
	action.Command = platform.CommandLine(c.Line())
	if !slices.Contains(out.actions, action) {
		out.actions = append(out.actions, action)
	}
	run := out.openVerb()
	out.add(Part{Text: c.phrase(run), Command: action.Command, Verb: run})
}

// phrase returns the words for the command, after a verb if there is one.
func (c Command) phrase(run string) string {
	name := platform.Command(c.Line())
	if c.perlHasIt {
		name = "'" + c.Line() + "'"
	}
	if control, exists := controls[c.action.Kind]; exists && namesButtons {
		name = control.name
		run = control.verbFor(run)
	}
	if run == "" {
		return name
	}
	return run + " " + name
}
