// Package pvecfg parses storage.cfg, replication.cfg and the files of resource mappings. They belong to other packages of
// Proxmox VE, so only the keys that matter to HA are checked.
package pvecfg

import (
	"maps"
	"strings"

	"pveha/cfgparse"
)

// The names of the files in the cluster file system. Those of mappings begin with "mapping/".
const (
	StorageFile     = "storage.cfg"
	ReplicationFile = "replication.cfg"
)

// File is a parsed file.
type File struct {
	Name     string
	Sections map[string]*Section // by ID, as the author presumably intended them
	Problems []Problem
	strays   []stray
}

// Problem is a line that Proxmox VE does not read as it was meant.
type Problem struct {
	Line int
	Text string
	// Foreign means that the line may be valid, but uses a word that this package does not know.
	Foreign bool
}

// Section is a storage, a replication job or a mapping.
type Section struct {
	ID     string
	Kind   string // "" in a file of mappings
	Line   int    // of its header
	Odd    int    // the number of a line that cannot be parsed, or 0
	Unseen bool   // Proxmox VE overlooks its header

	values map[string][]string
	joined []*Section // the unseen sections that follow it without an empty line
}

// Effective returns the sections as Proxmox VE reads them. The settings of an unseen section belong to the one before it.
// They have no line numbers, so that a change elsewhere in the file leaves them equal.
func (f *File) Effective() map[string]Section {
	all := make(map[string]Section, len(f.Sections))
	for id, s := range f.Sections {
		if s.Unseen {
			continue
		}
		merged := Section{ID: id, Kind: s.Kind, values: s.values}
		for _, next := range s.joined {
			values := maps.Clone(next.values)
			maps.Copy(values, merged.values)
			merged.values = values
		}
		all[id] = merged
	}
	return all
}

// StrayLine returns the number of the first line outside all sections that contains a text, or 0.
func (f *File) StrayLine(text string) int {
	for _, s := range f.strays {
		if strings.Contains(s.text, text) {
			return s.line
		}
	}
	return 0
}

// All returns the values of a key. Only "map" can have more than one.
func (s Section) All(key string) []string { return s.values[key] }

// Get returns the value of a key, or "".
func (s Section) Get(key string) string {
	if all := s.values[key]; len(all) > 0 {
		return all[0]
	}
	return ""
}

// Flag reports whether a boolean key is set.
func (s Section) Flag(key string) bool { return s.Get(key) == "1" }

// List returns the items of a value.
func (s Section) List(key string) []string { return cfgparse.SplitList(s.Get(key)) }
