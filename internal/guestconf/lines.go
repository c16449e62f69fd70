// Package guestconf parses the configuration files of VMs and containers (qemu-server, QemuServer.pm parse_vm_config;
// pve-container, LXC/Config.pm parse_pct_config). The strings that it returns are parts of the text that it was given.
package guestconf

import (
	"cmp"
	"iter"
	"strings"
)

// Section is the name between the brackets of a header. It is "" for the main section.
type Section string

// IsPending reports whether the section has the changes that the next start applies.
func (s Section) IsPending() bool {
	return strings.EqualFold(string(s), "pending") || strings.EqualFold(string(s), "pve:pending")
}

// IsSpecial reports whether the section has internal data of Proxmox VE.
func (s Section) IsSpecial() bool { return strings.HasPrefix(strings.ToLower(string(s)), "special:") }

// Snapshot returns the name of the snapshot that the section describes, or "".
func (s Section) Snapshot() string {
	if s.IsPending() || s.IsSpecial() {
		return ""
	}
	return string(s)
}

// Line is a line that is neither empty, nor a comment, nor a header.
type Line struct {
	Number     int
	Section    Section
	Key, Value string
	Malformed  bool // it does not have the form "key: value"
	indented   bool
}

// Counts reports whether Proxmox VE reads the line as a setting.
func (l Line) Counts() bool { return !l.Malformed && !l.indented && l.Value != "" }

// space is the white space of pmxcfs and of Perl.
const space = " \t\n\v\f\r"

// Lines yields the lines of all sections.
func Lines(text string) iter.Seq[Line] {
	return func(yield func(Line) bool) {
		var l Line
		for raw := range strings.Lines(text) {
			l.Number++
			switch line := strings.Trim(raw, space); {
			case line == "", line[0] == '#':
			case raw[0] == '[':
				l.Section = Section(cmp.Or(strings.Trim(line, "[]"), line))
			default:
				l.Key, l.Value, l.Malformed = split(line)
				l.indented = raw[0] != line[0]
				if !yield(l) {
					return
				}
			}
		}
	}
}

func split(line string) (key, value string, malformed bool) {
	key, value, found := strings.Cut(line, ":")
	if strings.HasPrefix(key, "lxc.") && strings.Contains(key, "=") { // LXC's own syntax
		key, value, found = strings.Cut(line, "=")
		key = strings.TrimRight(key, space)
	}
	hasOddKey := strings.ContainsFunc(key, func(r rune) bool { return r <= ' ' || r > 'z' })
	return key, strings.TrimLeft(value, space), !found || hasOddKey
}

// Current yields the settings of the main section, with which the guest runs. If a key is repeated, the last one counts.
func Current(text string) iter.Seq2[string, string] {
	return func(yield func(key, value string) bool) {
		for l := range Lines(text) {
			if l.Section != "" || l.Counts() && !yield(l.Key, l.Value) {
				return
			}
		}
	}
}

// Name returns a key without its number.
func Name(key string) string { return strings.TrimRight(key, "0123456789") }
