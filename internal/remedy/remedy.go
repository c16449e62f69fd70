// Package remedy holds advice for the administrator as typed values, and renders it last.
//
// A [Remedy] consists of words and of [Command] values. The same value gives the text for a terminal, and the parts from
// which the web interface builds a sentence with its own buttons. Nothing reads the finished text.
package remedy

import "strings"

// Value is something that a template can contain: a [Text], a [Command] or another [Remedy].
type Value interface {
	renderTo(*rendering)
}

// Text is a name or a finished text. It is never expanded, and never becomes an action.
type Text string

// Remedy is a piece of advice, without a full stop. The zero value is none. Remedies are immutable, and equal if they
// were built in the same way.
type Remedy struct {
	head, tail Value
}

// New returns the remedy for a template of package platform, which is expanded only when the remedy is rendered. Each %s
// stands for the next value. {run} or {Run} before a command is the verb that a button replaces together with it:
//
//	remedy.New("Switch the node off, then {run} %s", remedy.ConfirmOff(node))
func New(template string, values ...Value) Remedy {
	var r Remedy
	for _, value := range values {
		before, after, _ := strings.Cut(template, "%s")
		r = r.with(before, value)
		template = after
	}
	return r.withWords(template)
}

// Named is [New] for a template that names its values in braces, in any order and any number of times.
func Named(template string, values map[string]Value) Remedy {
	var r Remedy
	pieces := strings.Split(template, "{")
	pending := pieces[0]
	for _, piece := range pieces[1:] {
		name, after, _ := strings.Cut(piece, "}")
		if value, isValue := values[name]; isValue {
			r = r.with(pending, value)
			pending = after
		} else {
			pending += "{" + piece
		}
	}
	return r.withWords(pending)
}

// Plain returns the remedy for a finished text that names no action.
func Plain(text string) Remedy {
	if text == "" {
		return Remedy{}
	}
	return Remedy{}.append(Text(text))
}

// And returns the remedy followed by a further template.
func (r Remedy) And(template string, values ...Value) Remedy {
	return r.append(New(template, values...))
}

// IsZero reports whether there is no advice.
func (r Remedy) IsZero() bool { return r == Remedy{} }

// words is a piece of a template.
type words string

// verb belongs to the command that follows it.
type verb string

// with adds a value and the words before it.
func (r Remedy) with(before string, value Value) Remedy {
	for _, run := range []string{"run", "Run"} {
		if rest, found := strings.CutSuffix(before, "{"+run+"} "); found {
			return r.withWords(rest).append(verb(run)).append(value)
		}
	}
	return r.withWords(before).append(value)
}

func (r Remedy) withWords(template string) Remedy {
	if template == "" {
		return r
	}
	return r.append(words(template))
}

func (r Remedy) append(value Value) Remedy { return Remedy{head: r, tail: value} }
