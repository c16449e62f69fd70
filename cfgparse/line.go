package cfgparse

import (
	"strings"
	"unicode"
)

// LineKind is the kind of a line, which depends on its position.
type LineKind uint8

// The kinds of lines.
const (
	// LineBlank ends a section. It is empty, or the single character "0", which the
	// Perl stack also treats as an empty line.
	LineBlank LineKind = iota
	// LineComment starts with '#', optionally after white space. It does not end a
	// section.
	LineComment
	// LineHeader starts a section.
	LineHeader
	// LineProperty belongs to the section above it.
	LineProperty
	// LineIgnored is any other line: outside a section it is not a header, inside one
	// it is not a property.
	LineIgnored
)

// Line is one line of a file, without its line feed.
type Line struct {
	Kind LineKind
	Text string
}

// isSpace reports whether c is ASCII white space.
func isSpace(c byte) bool {
	return c == ' ' || (c >= '\t' && c <= '\r')
}

// trimLeft removes white space from the start of s.
func trimLeft(s string) string {
	i := 0
	for i < len(s) && isSpace(s[i]) {
		i++
	}
	return s[i:]
}

// trimRight removes white space from the end of s.
func trimRight(s string) string {
	i := len(s)
	for i > 0 && isSpace(s[i-1]) {
		i--
	}
	return s[:i]
}

// cutWord returns s up to the first white space, and the rest.
func cutWord(s string) (word, rest string) {
	i := 0
	for i < len(s) && !isSpace(s[i]) {
		i++
	}
	return s[:i], s[i:]
}

// LooksBlank reports whether an editor shows a character as white space, as it does a no-break space.
func LooksBlank(r rune) bool { return r <= ' ' && isSpace(byte(r)) || unicode.Is(unicode.Zs, r) }

// asShown returns a line without white space at its end, and with plain spaces before its second word.
func asShown(line string) string {
	line = strings.TrimRightFunc(line, LooksBlank)
	word := strings.TrimLeftFunc(line, LooksBlank)
	value := strings.TrimLeftFunc(strings.TrimLeftFunc(word, func(r rune) bool { return !LooksBlank(r) }), LooksBlank)
	head := line[:len(line)-len(value)]
	if strings.ContainsFunc(head, func(r rune) bool { return r > unicode.MaxASCII && LooksBlank(r) }) && !strings.Contains(head, "\r") {
		indent := line[:len(line)-len(word)]
		line = strings.Repeat(" ", len(indent)) + strings.TrimFunc(head, LooksBlank) + strings.Repeat(" ", min(len(value), 1)) + value
	}
	return line
}

func isBlank(line string) bool { return line == "" || line == "0" }

func isComment(line string) bool { return strings.HasPrefix(trimLeft(line), "#") }

// SplitHeader splits a header line: "vm: 100" into "vm" and "100". The type ends at the
// last colon that is followed by an ID, so "a:b:c" is the section "c" of type "a:b",
// and "a:b:" is the section "b:" of type "a".
func SplitHeader(line string) (typ, id string, ok bool) {
	word, rest := cutWord(trimRight(line))
	rest = trimLeft(rest)
	if rest != "" {
		typ, found := strings.CutSuffix(word, ":")
		if id, more := cutWord(rest); found && typ != "" && more == "" {
			return typ, id, true
		}
		return "", "", false
	}
	if word == "" {
		return "", "", false
	}
	colon := strings.LastIndexByte(word[:len(word)-1], ':')
	if colon < 1 {
		return "", "", false
	}
	return word[:colon], word[colon+1:], true
}

// SplitProperty splits a property line. given is false for a property without a value.
// A value is never empty, and has no white space at its start or end.
func SplitProperty(line string) (key, value string, given, ok bool) {
	body := trimLeft(line)
	if len(body) == len(line) || body == "" {
		return "", "", false, false
	}
	key, rest := cutWord(body)
	value = trimLeft(trimRight(rest))
	return key, value, value != "", true
}
