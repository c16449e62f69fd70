package cfgparse

import (
	"crypto/sha1"
	"encoding/hex"
	"strings"
)

// Tree is the text of a section-config file with its structure: every line in order,
// including comments and ignored lines. String returns the original text.
type Tree struct {
	Sections []Section

	mark  string // a byte-order mark that is no part of text
	text  string
	lines []span
}

// span is a line in the text of a Tree. It has no pointers, because a file can consist
// of many short lines.
type span struct {
	start int32
	kind  LineKind
}

// Section is one section of a Tree. Nothing in it has been checked, and several
// sections may have the same ID.
type Section struct {
	Type   string // as written
	ID     string // as written
	Header int    // line number of the header, from 1
	Last   int    // line number of the last line of the section, or of the header if it is the only one
}

// Digest returns the SHA-1 of raw in hexadecimal. The cluster uses it to detect that a
// file has changed while it was being edited.
func Digest(raw []byte) string {
	sum := sha1.Sum(raw)
	return hex.EncodeToString(sum[:])
}

// Parse splits raw into lines and sections. It never fails. Of a text of more than 2
// GiB, which no file of the cluster can have, it reads only the start.
func Parse(raw []byte) *Tree { return parse(raw, false) }

// Parse is [Parse] for a file of this schema.
func (s *Schema) Parse(raw []byte) *Tree { return parse(raw, s.Lenient) }

const byteOrderMark = "\ufeff"

func parse(raw []byte, lenient bool) *Tree {
	const most = 1<<31 - 1
	t := &Tree{text: string(raw[:min(len(raw), most)])}
	if lenient && strings.HasPrefix(t.text, byteOrderMark) {
		t.mark, t.text = byteOrderMark, t.text[len(byteOrderMark):]
	}
	t.lines = make([]span, 0, strings.Count(t.text, "\n")+1)
	t.Sections = make([]Section, 0, strings.Count(t.text, "\n\n")+1)
	inSection := false
	for start := 0; start < len(t.text); {
		end := len(t.text)
		if i := strings.IndexByte(t.text[start:], '\n'); i >= 0 {
			end = start + i
		}
		line := t.text[start:end]
		if lenient {
			if line = asShown(line); strings.Contains(line, "\r") {
				line = "?" // not even a comment: an editor may show several lines
			}
		}
		inSection = t.add(start, line, inSection)
		start = end + 1
	}
	return t
}

// add appends one line, and reports whether the text after it is inside a section.
func (t *Tree) add(start int, line string, inSection bool) bool {
	number := len(t.lines) + 1
	kind := LineIgnored
	switch {
	case isBlank(line):
		kind, inSection = LineBlank, false
	case isComment(line):
		kind = LineComment
	case inSection:
		if _, _, _, ok := SplitProperty(line); ok {
			kind = LineProperty
		}
	default:
		if typ, id, ok := SplitHeader(line); ok {
			kind, inSection = LineHeader, true
			t.Sections = append(t.Sections, Section{Type: typ, ID: id, Header: number})
		}
	}
	t.lines = append(t.lines, span{start: int32(start), kind: kind})
	if inSection {
		t.Sections[len(t.Sections)-1].Last = number
	}
	return inSection
}

// Len returns the number of lines.
func (t *Tree) Len() int { return len(t.lines) }

// Line returns a line by its number from 1.
func (t *Tree) Line(number int) Line {
	line := t.lines[number-1]
	end := len(t.text)
	if number < len(t.lines) {
		end = int(t.lines[number].start) - 1
	} else if strings.HasSuffix(t.text, "\n") {
		end--
	}
	return Line{Kind: line.kind, Text: t.text[line.start:end]}
}

// String returns the text of the tree, which is the input of Parse.
func (t *Tree) String() string {
	var b strings.Builder
	b.Grow(len(t.text))
	b.WriteString(t.mark)
	for number := 1; number <= len(t.lines); number++ {
		b.WriteString(t.Line(number).Text)
		if number < len(t.lines) || strings.HasSuffix(t.text, "\n") {
			b.WriteByte('\n')
		}
	}
	return b.String()
}
