package pvecfg

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"pveha/cfgparse"
)

// stray is a line that is neither part of a section nor a valid header.
type stray struct {
	line int
	text string
}

// fault notes a problem, and returns its line.
func (f *File) fault(line int, format string, args ...any) int {
	f.Problems = append(f.Problems, Problem{Line: line, Text: fmt.Sprintf(format, args...)})
	return line
}

// Parse parses a file as its author presumably intended, and records a problem wherever
// Proxmox VE parses it differently (pve-common, SectionConfig.pm parse_config). In Proxmox VE, only
// an empty line ends a section.
func Parse(name, text string) *File {
	f := &File{Name: name, Sections: map[string]*Section{}}
	var current, first *Section // first is the section that follows the last empty line
	joined := false             // the empty line before a header is missing
	text, marked := strings.CutPrefix(text, "\ufeff")
	for i, line := range strings.Split(text, "\n") {
		key, value, given, isProperty := cfgparse.SplitProperty(line)
		kind, id, isHeader := cfgparse.SplitHeader(line)
		if strings.HasPrefix(name, "mapping/") {
			kind = ""
			id = strings.TrimSpace(line)
			isHeader = len(strings.Fields(line)) == 1 && !isProperty
		}
		switch trimmed := strings.TrimSpace(line); {
		case line == "":
			current, joined = nil, false
		case trimmed == "", strings.HasPrefix(trimmed, "#"):
		case isHeader:
			if current != nil && !joined {
				current.Odd = f.fault(i+1, "Proxmox VE does not see the section '%s', and adds what follows to '%s': %s", id, current.ID, whyJoined(line))
				joined = true
			}
			if old := f.Sections[id]; old != nil && !joined {
				f.fault(old.Line, "this section does not count: line %d has another with the name '%s'", i+1, id)
			}
			current = &Section{ID: id, Kind: strings.ToLower(kind), Line: i + 1, values: map[string][]string{}, Unseen: joined}
			if marked && i == 0 {
				current.Unseen = true
				f.fault(1, "Proxmox VE does not see the section '%s': the file begins with a byte order mark", id)
			}
			if joined {
				first.joined = append(first.joined, current)
			} else {
				first = current
			}
			if !joined || f.Sections[id] == nil {
				f.Sections[id] = current
			}
		case current == nil:
			f.strays = append(f.strays, stray{i + 1, line})
			f.fault(i+1, "Proxmox VE ignores this line: it is in no section, and begins none")
		case !isProperty || !keyPattern.MatchString(key):
			current.Odd = f.fault(i+1, "Proxmox VE ignores this line of '%s': a setting is indented, and has a space between key and value", current.ID)
		default:
			f.property(current, i+1, key, value, given)
		}
	}
	return f
}

func whyJoined(header string) string {
	if strings.HasSuffix(header, "\r") {
		return "the file has Windows line ends, which 'dos2unix' converts"
	}
	return "the line before it is not empty"
}

var (
	keyPattern  = regexp.MustCompile(`^[\w.-]+$`)
	nodePattern = regexp.MustCompile(`^[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?$`)
	booleans    = strings.Fields("disable krbd live-migration-capable mdev shared snapshot-as-volume-chain")
)

// property adds a line to a section.
func (f *File) property(s *Section, line int, key, value string, given bool) {
	isBoolean := slices.Contains(booleans, key)
	if isBoolean && !given {
		value = "1"
	}
	notNode := func(node string) bool { return !nodePattern.MatchString(node) }
	switch {
	case isBoolean && value != "0" && value != "1":
		s.Odd = f.fault(line, "Proxmox VE ignores this line of '%s': '%s' takes 0 or 1", s.ID, key)
	case key == "nodes" && (!given || slices.ContainsFunc(cfgparse.SplitList(value), notNode)):
		s.Odd = f.fault(line, "Proxmox VE ignores this line of '%s': 'nodes' takes a list of node names", s.ID)
	case key == "shared" && value == "1" && slices.Contains(neverShared, s.Kind):
		f.fault(line, "Proxmox VE ignores this line of '%s': a storage of type '%s' is never shared", s.ID, s.Kind)
	case s.values[key] != nil && key != "map":
		f.fault(line, "'%s' is given twice for '%s': the first counts", key, s.ID)
	default:
		f.checkSpelling(s, line, key)
		s.values[key] = append(s.values[key], value)
		if word := UnknownContent(value); key == "content" && word != "" {
			f.Problems = append(f.Problems, Problem{Line: line, Text: fmt.Sprintf("the content type '%s' is not known", word), Foreign: true})
		}
	}
}
