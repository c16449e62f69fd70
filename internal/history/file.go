package history

import (
	"errors"
	"hash/crc32"
	"maps"
	"slices"
	"strings"
)

// File is a new text of a file. A producer gives Text. The record has Edits instead where it has the
// previous text, see [Files].
//
// An LRM records the cluster's files under their names in /etc/pve: ha/manager_status (see
// [StatusText]), ha/resources.cfg, ha/rules.cfg and ha/groups.cfg without comments,
// ha/go-policies.cfg also without marks and commands, the keys of datacenter.cfg
// that concern HA, and nodes/NODE/lrm_status with only its state and mode. The names of
// a master's files begin with "round/".
type File struct {
	Name  string `json:"name"`
	Text  string `json:"text,omitempty"`
	Edits []Edit `json:"edits,omitempty"`
	Sum   uint32 `json:"sum,omitempty"` // CRC-32 of the text that Edits give
}

// Edit produces one piece of the new text: copy Lines lines of the previous text, starting at index
// From, and then append Text.
type Edit struct {
	From  int    `json:"from,omitempty"`
	Lines int    `json:"lines,omitempty"`
	Text  string `json:"text,omitempty"`
}

// maxText limits the size of a text that is built from edits. Files in pmxcfs have at most 1 MiB.
const maxText = 16 << 20

// Files are the texts of one source at some point of its record, by name.
type Files map[string]string

// ValidText replaces invalid UTF-8, which JSON cannot store. Edits and checksums are computed from
// the result, so that they match the text that is read back.
func ValidText(text string) string { return strings.ToValidUTF8(text, "\ufffd") }

// Update stores a new text. It returns how to record it, or false if it has not changed.
func (f Files) Update(name, text string) (File, bool) {
	text = ValidText(text)
	old, known := f[name]
	if known && old == text {
		return File{}, false
	}
	f[name] = text
	edits := editsBetween(old, text)
	if !slices.ContainsFunc(edits, func(e Edit) bool { return e.Lines > 0 }) {
		return File{Name: name, Text: text}, true
	}
	return File{Name: name, Edits: edits, Sum: crc32.ChecksumIEEE([]byte(text))}, true
}

// ErrNoBase means that the text to which edits belong was lost.
var ErrNoBase = errors.New("an earlier change of this file is missing")

// Apply stores a recorded text. After [ErrNoBase] the file is unknown until it is recorded whole.
func (f Files) Apply(change File) error {
	if change.Edits == nil {
		f[change.Name] = change.Text
		return nil
	}
	old := f[change.Name]
	starts := make([]int32, 1, strings.Count(old, "\n")+2) // the offset of each line and of the end
	for line := range strings.Lines(old) {
		starts = append(starts, starts[len(starts)-1]+int32(len(line)))
	}
	delete(f, change.Name)
	var text strings.Builder
	for _, e := range change.Edits {
		if e.From < 0 || e.Lines < 0 || e.From >= len(starts) || e.Lines >= len(starts)-e.From || text.Len() > maxText {
			return ErrNoBase
		}
		text.WriteString(old[starts[e.From]:starts[e.From+e.Lines]])
		text.WriteString(e.Text)
	}
	if crc32.ChecksumIEEE([]byte(text.String())) != change.Sum {
		return ErrNoBase
	}
	f[change.Name] = text.String()
	return nil
}

// Whole returns all texts, sorted by name, for a part of the record that has to stand alone.
func (f Files) Whole() []File {
	files := make([]File, 0, len(f))
	for _, name := range slices.Sorted(maps.Keys(f)) {
		files = append(files, File{Name: name, Text: f[name]})
	}
	return files
}

// editsBetween returns edits that make text from old, in linear time.
func editsBetween(old, text string) []Edit {
	lines := slices.Collect(strings.Lines(old))
	first := make(map[string]int, len(lines))
	for i, line := range slices.Backward(lines) {
		first[line] = i
	}
	var edits []Edit
	var edit Edit
	var added strings.Builder
	end := func() {
		edit.Text = added.String()
		if edit != (Edit{}) {
			edits = append(edits, edit)
		}
		added.Reset()
	}
	for line := range strings.Lines(text) {
		next := edit.From + edit.Lines
		if added.Len() == 0 && next < len(lines) && lines[next] == line {
			edit.Lines++
		} else if i, known := first[line]; known {
			end()
			edit = Edit{From: i, Lines: 1}
		} else {
			added.WriteString(line)
		}
	}
	end()
	return edits
}

// Sum returns a checksum of some of the texts.
func (f Files) Sum(names []string) uint32 {
	var sum uint32
	for _, name := range names {
		sum = crc32.Update(sum, crc32.IEEETable, []byte(ValidText(f[name])+"\x00"))
	}
	return sum
}
