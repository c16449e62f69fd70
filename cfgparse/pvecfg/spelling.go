package pvecfg

import (
	"fmt"
	"slices"
	"strings"
)

// Proxmox VE ignores a line with an unknown key. Plugins and newer releases bring keys of their own, so a key that is
// not known here is no problem, unless it looks like a misspelling of one on which the answers depend.

var (
	// commonStorageKeys are those of every type of storage (pve-storage, Storage/Plugin.pm).
	commonStorageKeys = strings.Fields("content disable nodes shared")
	storageKeys       = slices.Concat(commonStorageKeys, strings.Fields("base content-dirs monhost path portal portals server server2 snapshot-as-volume-chain"))
	replicationKeys   = strings.Fields("disable remove_job schedule source target")
	mappingKeys       = strings.Fields("live-migration-capable map mdev")
)

// checkSpelling notes a key that was probably meant as another.
func (f *File) checkSpelling(s *Section, line int, key string) {
	known := mappingKeys
	isPlugin := f.Name == StorageFile && s.IsPlugin()
	switch {
	case key == "share" && (s.Kind == "cifs" || isPlugin): // the name of an SMB share
		return
	case isPlugin:
		known = commonStorageKeys
	case f.Name == StorageFile:
		known = storageKeys
	case f.Name == ReplicationFile:
		known = replicationKeys
	}
	switch meant := intendedKey(key, known); {
	case meant == "" || meant == key:
	case isPlugin && !strings.EqualFold(key, meant):
		text := fmt.Sprintf("'%s' is ignored unless the plugin of '%s' has such a setting (did you mean '%s'?)", key, s.ID, meant)
		f.Problems = append(f.Problems, Problem{Line: line, Text: text, Foreign: true})
	default:
		f.fault(line, "Proxmox VE ignores this line of '%s': there is no setting '%s' (did you mean '%s'?)", s.ID, key, meant)
	}
}

// intendedKey returns the known key from which a key differs at most in its capitals, its separators and one
// typing error, or "".
func intendedKey(key string, known []string) string {
	normalize := func(word string) string { return strings.ReplaceAll(strings.ToLower(word), "_", "-") }
	typed := normalize(key)
	nearest := ""
	for _, candidate := range known {
		switch word := normalize(candidate); {
		case word == typed:
			return candidate
		case nearest == "" && oneTypoApart(word, typed):
			nearest = candidate
		}
	}
	return nearest
}

// oneTypoApart reports whether two words differ by at most one wrong, missing or extra character, or by two
// swapped neighbours.
func oneTypoApart(a, b string) bool {
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	swapped := len(a) == 2 && len(b) == 2 && a[0] == b[1] && a[1] == b[0]
	return swapped || len(a) <= 1 && len(b) <= 1
}
