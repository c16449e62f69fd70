package cfgparse

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// TangledError is returned when a section cannot be edited because it runs into the
// next one: there is no empty line between them. This happens after manual edits, and
// in files with Windows line ends.
type TangledError struct {
	Section string // ID of the section to edit
	Line    int    // line of the next header
	Text    string // the next header
}

func (e *TangledError) Error() string {
	return fmt.Sprintf("section '%s' cannot be edited: line %d, '%s', is read as a part of it, because no empty line stands between them: correct the file first",
		e.Section, e.Line, e.Text)
}

// Amend returns the text from which c was read, c.Source, updated to the values of c.
// It replaces only the lines of changed values. Comments, sections of unknown types and
// lines that are not understood stay where they are. A section that is not in c is
// removed, including its comments. New lines have the format of Write.
//
// view must read a text in the same way in which c was read. Amend uses it to find the
// changes, and to check the result.
func (s *Schema) Amend(c *Config, view func(raw []byte) *Config) ([]byte, error) {
	canonical, err := s.Write(c)
	if err != nil {
		return nil, err
	}
	file, _ := s.Read("", []byte(c.Source))
	a := &amendment{schema: s, tree: s.Parse([]byte(c.Source)), file: file, before: byID(view([]byte(c.Source))), after: byID(c)}
	if a.tree.Len() > 0 && strings.HasSuffix(a.tree.Line(1).Text, "\r") {
		a.ending = "\r"
	}
	a.run(c)
	text := append([]byte{}, a.tree.mark...)
	for _, line := range a.out {
		text = append(append(text, line...), '\n')
	}
	outcome := view(text)
	switch {
	case s.same(byID(outcome), a.after) && outcome.Source == "":
		return canonical, nil // nothing of the text is lost
	case s.same(byID(outcome), a.after):
		return text, nil
	case a.tangled != nil:
		return nil, a.tangled
	}
	return nil, errors.New("lines that are not understood stand in the way of the change: correct the file first")
}

func byID(c *Config) map[string]*Entry {
	entries := make(map[string]*Entry, len(c.Sections))
	for _, entry := range c.Sections {
		entries[entry.ID] = entry
	}
	return entries
}

// same reports whether two configurations would be written with the same values.
func (s *Schema) same(a, b map[string]*Entry) bool {
	if len(a) != len(b) {
		return false
	}
	for id, entry := range a {
		if b[id] == nil || entry.Type != b[id].Type || !maps.Equal(s.written(entry), s.written(b[id])) {
			return false
		}
	}
	return true
}

// written returns the values of a section as they will be read from a file: without
// surrounding white space and without empty values.
func (s *Schema) written(entry *Entry) map[string]string {
	values := map[string]string{}
	lines, _ := s.lines(nil, entry) // these entries were written before, so there is no error
	for _, line := range lines {
		if value := trimLeft(trimRight(line.value)); value != "" || line.value == "" {
			values[line.key] = value
		}
	}
	return values
}

// amendment is the state of Amend.
type amendment struct {
	schema        *Schema
	tree          *Tree
	file          *Config // has the line numbers of the values
	before, after map[string]*Entry
	ending        string // "\r" in a file with Windows line ends
	out           []string
	tangled       *TangledError // about the last edited section that runs into the next one
}

// run writes the file section by section. A new section follows its predecessor in
// canonical order.
func (a *amendment) run(c *Config) {
	followers, last := map[string][]*Entry{}, ""
	for _, entry := range inOrder(c.Sections) {
		if a.stays(entry.ID) {
			last = entry.ID
		} else {
			followers[last] = append(followers[last], entry)
		}
	}
	line := 1
	for _, section := range a.tree.Sections {
		a.keep(line, section.Header-1)
		line = section.Last + 1
		id, known := a.id(section)
		entry := a.file.Lookup(id)
		switch {
		case known && !a.stays(id):
			end := a.end(section)
			a.keep(end, section.Last)
			if end > section.Last {
				line += a.blanks(line)
			}
		case known && entry.Line == section.Header:
			a.edit(section, entry)
			if len(followers[id]) > 0 {
				a.keep(line, line+a.blanks(line)-1)
				line += a.blanks(line)
			}
			a.add(followers[id])
		default: // unknown type, or replaced by a later section with the same ID
			a.keep(section.Header, section.Last)
		}
	}
	a.keep(line, a.tree.Len())
	a.add(followers[""])
}

// stays reports whether a section is in the file both before and after the change.
func (a *amendment) stays(id string) bool {
	return a.before[id] != nil && a.after[id] != nil && a.before[id].Type == a.after[id].Type
}

// id returns the ID of a section, and whether its type is known.
func (a *amendment) id(section Section) (id string, known bool) {
	name := lowerASCII(section.Type)
	id, err := a.schema.CheckHeader(name, section.ID)
	return id, err == nil && a.schema.Type(name) != nil
}

// blanks returns 1 if the line is empty, which ends a section, and 0 if not.
func (a *amendment) blanks(line int) int {
	if line <= a.tree.Len() && a.tree.Line(line).Kind == LineBlank {
		return 1
	}
	return 0
}

func (a *amendment) keep(first, last int) {
	for n := first; n <= last; n++ {
		a.out = append(a.out, a.tree.Line(n).Text)
	}
}

// add writes new sections, each after an empty line. The empty line never gets a
// carriage return where that would make it part of the section above.
func (a *amendment) add(entries []*Entry) {
	blank, shown := "", func(line string) string { return line }
	if a.schema.Lenient {
		blank, shown = a.ending, asShown
	}
	for _, entry := range entries {
		if len(a.out) > 0 && !isBlank(shown(a.out[len(a.out)-1])) {
			a.out = append(a.out, blank)
		}
		lines, _ := a.schema.lines(nil, entry) // Write has accepted it
		for _, line := range lines {
			a.out = append(a.out, line.String()+a.ending)
		}
		a.out = append(a.out, blank)
	}
}

// edit writes a section with its changed lines.
func (a *amendment) edit(section Section, entry *Entry) {
	was, _ := a.schema.lines(nil, a.before[entry.ID]) // a value that cannot be written is replaced
	is, _ := a.schema.lines(nil, a.after[entry.ID])   // Write has accepted it
	end := a.end(section)
	places := map[string]int{"": section.Header} // by property, "" for the header
	for _, v := range entry.values {
		if v.line < end {
			places[v.key] = v.line
		}
	}
	edited := map[int][]string{} // new content by line
	for _, line := range was {
		if at, ok := places[line.key]; ok && !hasKey(is, line.key) {
			edited[at] = []string{}
		}
	}
	unknown := map[int]bool{} // lines to keep
	for _, p := range a.after[entry.ID].Unknown {
		unknown[p.Line()] = true
	}
	for _, p := range entry.Unknown {
		if !unknown[p.Line()] && p.Line() < end {
			edited[p.Line()] = []string{}
		}
	}
	last := section.Header // new lines are inserted after this one
	for _, line := range is {
		at, ok := places[line.key]
		switch {
		case slices.Contains(was, line):
		case ok:
			edited[at] = []string{line.String() + a.ending}
		default:
			if edited[last] == nil {
				edited[last] = []string{a.tree.Line(last).Text}
			}
			edited[last] = append(edited[last], line.String()+a.ending)
		}
		if ok {
			last = at
		}
	}
	for n := section.Header; n <= section.Last; n++ {
		if lines, ok := edited[n]; ok {
			a.out = append(a.out, lines...)
		} else {
			a.keep(n, n)
		}
	}
}

// end returns the first line after the section. Lines that belong to the next section
// are neither edited nor removed.
func (a *amendment) end(section Section) int {
	for n := section.Header + 1; n <= section.Last; n++ {
		line := a.tree.Line(n)
		if line.Kind != LineIgnored {
			continue
		}
		if _, _, ok := SplitHeader(line.Text); ok {
			a.tangled = &TangledError{Section: section.Type + ": " + section.ID, Line: n, Text: trimRight(line.Text)}
			return n
		}
	}
	return section.Last + 1
}

func hasKey(lines []outLine, key string) bool {
	return slices.ContainsFunc(lines, func(line outLine) bool { return line.key == key })
}
