package fenceconfig

import (
	"regexp"
	"strings"

	"pveha/cfgparse"
)

// leadingWords is the number of words before the arguments in a line of fence.cfg.
const leadingWords = 3

// filler is the argument of a line that would otherwise have none. It has no effect, but the Perl stack cannot read a
// line without arguments.
const filler = "action=off"

// wordPattern matches a word of fence.cfg with its quotes and backslashes.
var wordPattern = regexp.MustCompile(`(?:\\.|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|[^\s\v\p{Z}\x{85}\x{feff}])+`)

// word is an argument as it is written.
type word struct {
	space string // before it
	text  string
}

// argument returns the word without its quotes.
func (w word) argument() string { return strings.Join(cfgparse.SplitWords(w.text), "") }

// entry is a line of fence.cfg that is understood. Its pieces add up to the line.
type entry struct {
	head  string // the leading words
	words []word
	tail  string // the comment and the line end
}

func splitEntry(line string) (e entry) {
	end := 0
	for i, at := range wordPattern.FindAllStringIndex(line, -1) {
		if line[at[0]] == '#' {
			break
		}
		if i < leadingWords {
			e.head = line[:at[1]]
		} else {
			e.words = append(e.words, word{line[end:at[0]], line[at[0]:at[1]]})
		}
		end = at[1]
	}
	e.tail = line[end:]
	return e
}

func (e *entry) String() string {
	var b strings.Builder
	b.WriteString(e.head)
	for _, w := range e.words {
		b.WriteString(w.space + w.text)
	}
	if len(e.words) == 0 {
		b.WriteString(" " + filler)
	}
	b.WriteString(e.tail)
	return b.String()
}

// replace removes the arguments that match. Unless text is "", it takes the place of the first of them, or else is
// appended. replace reports whether any argument has matched.
func (e *entry) replace(matches func(argument string) bool, text string) (matched bool) {
	var kept []word
	for _, w := range e.words {
		switch {
		case w.text == filler && len(e.words) == 1:
		case !matches(w.argument()):
			kept = append(kept, w)
		case !matched && text != "":
			kept = append(kept, word{w.space, text})
			matched = true
		default:
			matched = true
		}
	}
	if !matched && text != "" {
		kept = append(kept, word{" ", text})
	}
	e.words = kept
	return matched
}

// commentOffset returns where the comment of a line of fence.cfg begins, or -1.
func commentOffset(line string) int {
	tail := splitEntry(line).tail
	at := strings.IndexByte(tail, '#')
	if at < 0 {
		return -1
	}
	return len(line) - len(tail) + at
}

var (
	plainValue    = regexp.MustCompile(`^[\w%+,./:@-]+$`)
	doubleEscaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`)
)

// assignment returns the word that gives a parameter a value.
func assignment(name, value string) string {
	switch {
	case plainValue.MatchString(value):
		return name + "=" + value
	case strings.ContainsAny(value, `'\`): // in single quotes, a backslash would protect the closing quote
		return name + `="` + doubleEscaper.Replace(value) + `"`
	}
	return name + "='" + value + "'"
}
