package feasible

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"pveha/cfgparse"
)

// sectionFile is storage.cfg, replication.cfg or a file of mappings. They belong to other packages
// of Proxmox VE, so only the keys that matter here are checked.
type sectionFile struct {
	name     string
	byID     map[string]*section
	strays   []stray
	problems []Problem
	err      error // it cannot be read
}

type section struct {
	id     string
	kind   string              // "" in a file of mappings
	line   int                 // of its header
	values map[string][]string // only "map" is repeated
	odd    int                 // the number of an unparsable line; if set, the section never yields a "no"
	unseen bool                // Proxmox VE overlooks the section, so it never yields a "yes"
}

func (s *section) get(key string) string {
	if all := s.values[key]; len(all) > 0 {
		return all[0]
	}
	return ""
}

func (s *section) flag(key string) bool { return s.get(key) == "1" }

func (s *section) list(key string) []string { return cfgparse.SplitList(s.get(key)) }

func isTrue(value string) bool {
	return slices.Contains([]string{"1", "on", "yes", "true"}, strings.ToLower(value))
}

func (c *Cluster) file(name string) *sectionFile {
	if c.files[name] == nil {
		raw, err := c.read(name)
		c.files[name] = parseSections(name, string(raw))
		if err != nil {
			c.files[name].err = fmt.Errorf("%s cannot be read: %w", name, err)
		}
	}
	return c.files[name]
}

// known reports whether a section is understood well enough to justify a "no", and adds a reason
// for any problem. If s is nil, the absence of the section justifies a "no", unless a stray line
// contains name and may thus be a malformed header.
func (k *check) known(subject Subject, f *sectionFile, s *section, name string) bool {
	odd := 0
	switch {
	case f.err != nil:
		k.addUnknown(subject, "%v", f.err)
		return false
	case s == nil:
		if i := slices.IndexFunc(f.strays, func(s stray) bool { return strings.Contains(s.text, name) }); i >= 0 {
			odd = f.strays[i].line
		}
	default:
		odd = s.odd
		if s.unseen {
			k.risk(subject, "Proxmox VE does not see the section '%s' in line %d of %s", s.id, s.line, f.name)
		}
	}
	if odd != 0 {
		k.addUnknown(subject, "line %d of %s is not understood", odd, f.name)
	}
	return odd == 0
}

// stray is a line that is neither part of a section nor a valid header.
type stray struct {
	line int
	text string
}

// fault notes a problem, and returns its line.
func (f *sectionFile) fault(line int, format string, args ...any) int {
	f.problems = append(f.problems, Problem{File: f.name, Line: line, Text: fmt.Sprintf(format, args...)})
	return line
}

// parseSections parses a file as its author presumably intended, and records a problem wherever
// Proxmox VE parses it differently (pve-common, SectionConfig.pm parse_config). In Proxmox VE, only
// an empty line ends a section.
func parseSections(name, text string) *sectionFile {
	f := &sectionFile{name: name, byID: map[string]*section{}}
	var current *section
	joined := false // the empty line before a header is missing
	text, marked := strings.CutPrefix(text, "\ufeff")
	for i, line := range strings.Split(text, "\n") {
		key, value, given, isProperty := cfgparse.SplitProperty(line)
		kind, id, isHeader := cfgparse.SplitHeader(line)
		if strings.HasPrefix(name, "mapping/") {
			kind, id, isHeader = "", strings.TrimSpace(line), len(strings.Fields(line)) == 1 && !isProperty
		}
		switch trimmed := strings.TrimSpace(line); {
		case line == "":
			current, joined = nil, false
		case trimmed == "", strings.HasPrefix(trimmed, "#"):
		case isHeader:
			if current != nil && !joined {
				current.odd = f.fault(i+1, "Proxmox VE does not see the section '%s', and adds what follows to '%s': %s", id, current.id, whyJoined(line))
				joined = true
			}
			if old := f.byID[id]; old != nil && !joined {
				f.fault(old.line, "this section does not count: line %d has another with the name '%s'", i+1, id)
			}
			current = &section{id: id, kind: strings.ToLower(kind), line: i + 1, values: map[string][]string{}, unseen: joined}
			if marked && i == 0 {
				current.unseen = true
				f.fault(1, "Proxmox VE does not see the section '%s': the file begins with a byte order mark", id)
			}
			if !joined || f.byID[id] == nil {
				f.byID[id] = current
			}
		case current == nil:
			f.strays = append(f.strays, stray{i + 1, line})
			f.fault(i+1, "Proxmox VE ignores this line: it is in no section, and begins none")
		case !isProperty || !keyPattern.MatchString(key):
			current.odd = f.fault(i+1, "Proxmox VE ignores this line of '%s': a setting is indented, and has a space between key and value", current.id)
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
	booleans    = strings.Fields("disable live-migration-capable mdev shared snapshot-as-volume-chain")
)

// property adds a line to a section.
func (f *sectionFile) property(s *section, line int, key, value string, given bool) {
	isBoolean := slices.Contains(booleans, key)
	if isBoolean && !given {
		value = "1"
	}
	notNode := func(node string) bool { return !nodePattern.MatchString(node) }
	switch {
	case isBoolean && value != "0" && value != "1":
		s.odd = f.fault(line, "Proxmox VE ignores this line of '%s': '%s' takes 0 or 1", s.id, key)
	case key == "nodes" && (!given || slices.ContainsFunc(cfgparse.SplitList(value), notNode)):
		s.odd = f.fault(line, "Proxmox VE ignores this line of '%s': 'nodes' takes a list of node names", s.id)
	case key == "shared" && value == "1" && slices.Contains(neverShared, s.kind):
		f.fault(line, "Proxmox VE ignores this line of '%s': a storage of type '%s' is never shared", s.id, s.kind)
	case s.values[key] != nil && key != "map":
		f.fault(line, "'%s' is given twice for '%s': the first counts", key, s.id)
	default:
		f.checkSpelling(s, line, key)
		s.values[key] = append(s.values[key], value)
		if word := unknownContent(value); key == "content" && word != "" {
			f.problems = append(f.problems, Problem{File: f.name, Line: line, Text: fmt.Sprintf("the content type '%s' is not known", word), Foreign: true})
		}
	}
}

// parts parses a property string of the form "VALUE,key=value". names[0] is the default key, which
// receives the value without a key. The remaining names are aliases of the default key.
func parts(text string, names ...string) map[string]string {
	found := map[string]string{}
	for part := range strings.SplitSeq(text, ",") {
		key, value, named := strings.Cut(strings.TrimSpace(part), "=")
		switch {
		case key == "":
		case !named && len(names) > 0:
			found[names[0]] = key
		case slices.Contains(names, key):
			found[names[0]] = value
		default:
			found[key] = value
		}
	}
	return found
}
