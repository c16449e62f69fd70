package callers

import (
	"bytes"
	"io/fs"
	"regexp"
	"slices"
	"strings"
)

// Call is a call in the sources of a package. A statement with a choice of words gives several.
type Call struct {
	Place
	Line int
	Args []string // * stands for a value that the source does not show, and ... for a list of them
}

// withoutCode are the directories and files that name the command and do not run it on a node.
var withoutCode = []string{".git", "test", "tests", "changelog", "changelog.Debian", "control", "copyright"}

// Find returns the calls in the sources of a package, in the order of files and lines. It reads
// text and runs nothing, so it takes any mention of the command outside a comment for a call.
func Find(name string, sources fs.FS) (calls []Call, err error) {
	err = fs.WalkDir(sources, ".", func(file string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case slices.Contains(withoutCode, e.Name()) && e.IsDir():
			return fs.SkipDir
		case slices.Contains(withoutCode, e.Name()), !e.Type().IsRegular():
			return nil
		}
		data, err := fs.ReadFile(sources, file)
		if bytes.IndexByte(data, 0) < 0 && bytes.Contains(data, []byte("ha-manager")) {
			calls = append(calls, findIn(Place{Package: name, File: file}, string(data))...)
		}
		return err
	})
	return calls, err
}

var (
	comment = regexp.MustCompile(`(?m)(^|[ \t])(#[ \t!#].*|//[ \t].*)$|^[ \t]*#.*$`)
	mention = regexp.MustCompile(`(?:^|[^\w-])(ha-manager)(?:$|[^\w-])`)
	// routine matches the beginning of a method of the API, of a named subroutine, and of one in a
	// variable of the file.
	routine = regexp.MustCompile(`(?m)register_method\s*\(\{\s*name => ['"]([\w-]+)['"]|^(?:my )?sub (\w+)|^my \$(\w+) = sub\b`)
)

func findIn(place Place, text string) (calls []Call) {
	text = comment.ReplaceAllString(text, "")
	routines := routine.FindAllStringSubmatchIndex(text, -1)
	for _, at := range mention.FindAllStringSubmatchIndex(text, -1) {
		begin, end := 0, len(text)
		place.Routine = ""
		for _, r := range routines {
			if r[0] > at[2] {
				end = r[0]
				break
			}
			begin, place.Routine = r[0], string(routine.ExpandString(nil, "$1$2$3", text, r))
		}
		s := statement{file: text, before: text[begin:at[2]], after: text[at[3]:max(end, at[3])]}
		for _, args := range s.calls() {
			calls = append(calls, Call{place, 1 + strings.Count(text[:at[2]], "\n"), args})
		}
	}
	return calls
}
