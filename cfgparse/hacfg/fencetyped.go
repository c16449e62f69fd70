package hacfg

import (
	"errors"
	"maps"
	"regexp"
	"strings"
	"unicode"
)

const byteOrderMark = "\xef\xbb\xbf"

// protected matches what a backslash or a pair of quotes protects in a line of fence.cfg.
var protected = regexp.MustCompile(`\\.|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'`)

var (
	comment      = regexp.MustCompile(`(^|[ \t])#`)
	curvedQuotes = regexp.MustCompile(`=[‘’‚“”„]`)
)

// cleanFenceLine returns a line without its comment and the white space around it. The error
// names what editors and web pages put into a line, and what is hard to see.
func cleanFenceLine(line string) (string, error) {
	line = strings.Trim(strings.TrimPrefix(line, byteOrderMark), fieldSpace)
	switch {
	case strings.Contains(line, "\x00"):
		return "", errors.New("it has null bytes: save the file as UTF-8, not as UTF-16")
	case strings.Contains(line, "\r"):
		return "", errors.New("it has a carriage return in the middle: save the file with the line ends of Unix or Windows")
	}
	bare := protected.ReplaceAllStringFunc(line, func(s string) string { return strings.Repeat("_", len(s)) })
	if at := comment.FindStringIndex(bare); at != nil {
		line, bare = line[:at[0]], bare[:at[0]]
	}
	bare = strings.TrimRightFunc(bare, unicode.IsSpace)
	indent := len(bare) - len(strings.TrimLeftFunc(bare, unicode.IsSpace))
	line, bare = line[indent:len(bare)], bare[indent:]
	switch {
	case strings.ContainsFunc(bare, func(r rune) bool { return r > unicode.MaxASCII && (unicode.IsSpace(r) || unicode.Is(unicode.Cf, r)) }):
		return "", errors.New("it has a no-break space or an invisible character outside of quotes: type the line again")
	case curvedQuotes.MatchString(bare):
		return "", errors.New(`it has typographic quotes: use ' or "`)
	case strings.ContainsAny(bare, `'"`):
		return "", errors.New("a quote is not closed")
	case strings.HasSuffix(bare, `\`):
		return "", errors.New("a backslash does not continue a line: write it as one")
	}
	return line, nil
}

var (
	errBackslash = errors.New("a backslash in a value is dropped: if it belongs to a password, put the value in single quotes")
	errCurved    = errors.New("a typographic quote counts as a part of its value: remove it, or put the value in straight quotes if it belongs there")
	// A backslash is meant as protection only before these.
	needless = regexp.MustCompile(`^(?:[^\\]|\\[\\\s"'#$` + "`" + `])*\\[^\\\s"'#$` + "`" + `]`)
)

// FenceSlips returns the lines of fence.cfg that are understood, but hardly as they were meant. The
// errors quote no value.
func FenceSlips(raw []byte) (slips []FenceLineError) {
	for i, line := range strings.Split(string(raw), "\n") {
		line, _ = cleanFenceLine(line) // "" for one that is not understood
		unquoted := protected.ReplaceAllStringFunc(line, func(s string) string {
			if s[0] == '\'' {
				return ""
			}
			return s
		})
		if needless.MatchString(unquoted) {
			slips = append(slips, FenceLineError{i + 1, errBackslash})
		}
		if strings.ContainsAny(protected.ReplaceAllString(line, ""), "‘’‚“”„«»‹›") {
			slips = append(slips, FenceLineError{i + 1, errCurved})
		}
	}
	return slips
}

// Without returns a copy without some connections of nodes to devices.
func (f *Fence) Without(drop func(device, node string) bool) *Fence {
	rest := &Fence{Devices: map[string]*FenceDevice{}}
	for name, device := range f.Devices {
		rest.Devices[name] = &FenceDevice{Priority: device.Priority, Parts: map[string]*FencePart{}}
		for number, part := range device.Parts {
			kept := *part
			kept.Nodes = maps.Clone(part.Nodes)
			maps.DeleteFunc(kept.Nodes, func(node string, _ []string) bool { return drop(name, node) })
			rest.Devices[name].Parts[number] = &kept
		}
	}
	return rest
}
