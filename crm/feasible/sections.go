package feasible

import (
	"fmt"
	"slices"
	"strings"

	"pveha/cfgparse"
)

// sectionFile is storage.cfg, replication.cfg or a file of mappings. They belong to other packages
// of Proxmox VE, so no schema is applied.
type sectionFile struct {
	byID map[string]section
	// doubt is why the file may say more or something else: then nothing in it is a "no".
	doubt error
}

type section struct {
	kind   string              // "" in a file of mappings
	values map[string][]string // "map" is repeated; a key without a value has "1"
}

func (s section) get(key string) string {
	if all := s.values[key]; len(all) > 0 {
		return all[len(all)-1]
	}
	return ""
}

func (s section) flag(key string) bool { return isTrue(s.get(key)) }

// allows reports whether a list has an element, or is not given.
func (s section) allows(key, element string) bool {
	list := s.get(key)
	return list == "" || slices.Contains(cfgparse.SplitList(list), element)
}

func isTrue(value string) bool {
	return slices.Contains([]string{"1", "on", "yes", "true"}, strings.ToLower(value))
}

func (c *Cluster) file(name string) sectionFile {
	f, read := c.files[name]
	if !read {
		raw, err := c.src.Read(name)
		if f = parseSections(name, string(raw)); err != nil {
			f.doubt = fmt.Errorf("%s cannot be read: %w", name, err)
		}
		c.files[name] = f
	}
	return f
}

// parseSections reads a file as Proxmox VE does. Only an empty line ends a section, so a file with
// Windows line ends is not what it seems.
func parseSections(name, text string) sectionFile {
	f := sectionFile{byID: map[string]section{}}
	var current map[string][]string
	for i, line := range strings.Split(text, "\n") {
		key, value, given, isProperty := cfgparse.SplitProperty(line)
		kind, id, isHeader := cfgparse.SplitHeader(line)
		if words := strings.Fields(line); strings.HasPrefix(name, "mapping/") {
			kind, id, isHeader = "", strings.TrimSpace(line), len(words) == 1 && !isProperty
		}
		switch {
		case line == "":
			current = nil
		case strings.HasPrefix(strings.TrimSpace(line), "#"):
		case current == nil && isHeader && !strings.HasPrefix(line, "\ufeff"):
			current = map[string][]string{}
			f.byID[id] = section{kind: strings.ToLower(kind), values: current}
		case current != nil && isProperty:
			if !given {
				value = "1"
			}
			current[key] = append(current[key], value)
		case f.doubt == nil && strings.TrimSpace(line) != "":
			f.doubt = fmt.Errorf("line %d of %s is not understood", i+1, name)
		}
	}
	return f
}

// parts splits "VALUE,key=value". The part without a key gets the first of the given names, and so
// do those with any other of them.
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
