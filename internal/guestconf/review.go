package guestconf

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// Flaw is why Proxmox VE cannot use a line. The zero value means that no flaw is known.
type Flaw struct {
	Cause string // a clause
	// Foreign means that the line has an unknown word, which may be valid in a later release.
	Foreign bool
}

// Rejected reports whether the line has no effect, or makes the start fail.
func (f Flaw) Rejected() bool { return f.Cause != "" && !f.Foreign }

func rejected(format string, args ...any) Flaw { return Flaw{Cause: fmt.Sprintf(format, args...)} }

func foreign(format string, args ...any) Flaw {
	return Flaw{Cause: fmt.Sprintf(format, args...), Foreign: true}
}

// Review checks a line of a guest of the type "vm" or "ct". qemu-server drops a line with any invalid part. pve-container skips
// such a mount point, and fails to start with such a root disk, network device or device.
func (l Line) Review(guestType string) Flaw {
	switch {
	case l.Malformed:
		return rejected("this line is not a setting of the form 'key: value'")
	case strings.Contains(l.Value, "\r"):
		return rejected("it contains a carriage return")
	case l.indented:
		return rejected("it begins with white space")
	case l.Key != strings.ToLower(l.Key):
		return rejected("the name of a setting has no capitals")
	}
	f, isKnown := formats()[guestType][Name(l.Key)]
	if !isKnown {
		return Flaw{}
	}
	if !f.hasNumber(strings.TrimPrefix(l.Key, Name(l.Key))) {
		return foreign("the setting '%s' is not known", l.Key)
	}
	if t, isPlain := f.options[""]; isPlain {
		return t.review(l.Key, l.Value)
	}
	if flaw := f.review(l.Value); flaw.Cause != "" || guestType != "vm" || !IsVolume(guestType, l.Key) {
		return flaw
	}
	return reviewDrive(l.Key, l.Value)
}

func (f format) hasNumber(suffix string) bool {
	if f.count == 0 {
		return suffix == ""
	}
	n, err := strconv.Atoi(suffix)
	return err == nil && n < f.count && strconv.Itoa(n) == suffix
}

// review checks a list of options (pve-common, JSONSchema.pm parse_property_string).
func (f format) review(list string) (unknown Flaw) {
	given := make([]string, 0, 16)
	for part := range strings.SplitSeq(list, ",") {
		if strings.Trim(part, space) == "" {
			continue
		}
		name, value, isNamed := strings.Cut(part, "=")
		if !isNamed {
			name, value = f.defaultKey, part
		}
		if name == "" || value == "" {
			return rejected("'%s' does not have the form 'option=value'", part)
		}
		switch flaw := f.reviewOption(name, value); {
		case flaw.Rejected():
			return flaw
		case flaw.Foreign:
			unknown = flaw
		}
		if alias := f.aliases[name]; alias != "" {
			name = alias
		}
		if slices.Contains(given, name) {
			return rejected("it has a second '%s' in '%s'", name, part)
		}
		given = append(given, name)
	}
	for _, name := range f.required {
		if !unknown.Foreign && !slices.Contains(given, name) {
			return rejected("it lacks the option '%s'", name)
		}
	}
	return unknown
}

// optionName is the form of all names of options.
var optionName = matching("", `[a-z][a-z0-9_-]*`)

func (f format) reviewOption(name, value string) Flaw {
	if t, isKnown := f.options[name]; isKnown {
		return t.review(name, value)
	}
	if !optionName.accepts(name) {
		return rejected("'%s' is not the name of an option, which has neither spaces nor capitals", name)
	}
	return reviewWord("option", name, slices.Sorted(maps.Keys(f.options)))
}

func (t valueType) review(name, value string) Flaw {
	switch {
	case t.accepts(value):
		return Flaw{}
	case t.isOpen && word.accepts(value) && !boolean.accepts(value):
		return reviewWord(name, value, t.words)
	}
	return rejected("'%s' must be %s, and is '%s'", name, t.name, value)
}

// reviewWord tells a misspelling from a word of a later release.
func reviewWord(kind, unknown string, known []string) Flaw {
	for _, meant := range known {
		if isMisspelling(unknown, meant) {
			return rejected("'%s' appears to be a misspelling of '%s'", unknown, meant)
		}
	}
	return foreign("the %s '%s' is not known", kind, unknown)
}

// isMisspelling reports whether one character is added, missing or replaced, or two neighbours are swapped. Short words and
// digits do not count, because valid words such as gw and gw6, or qcow and qcow2, differ that little.
func isMisspelling(word, meant string) bool {
	const minLength = 4
	if strings.EqualFold(word, meant) {
		return true
	}
	withoutDigits := func(text string) string { return strings.Join(strings.FieldsFunc(text, unicode.IsDigit), "") }
	a, b := withoutDigits(word), withoutDigits(meant)
	if a == b || len(b) < minLength {
		return false
	}
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	isSwap := len(a) == 2 && len(b) == 2 && a[0] == b[1] && a[1] == b[0]
	return isSwap || len(a) <= 1 && len(b) <= 1
}

// Pairs of options with which a start skips a drive (qemu-server, Drive.pm parse_drive).
var (
	driveRequirements = [][2]string{
		{"mbps_max", "mbps"},
		{"mbps_rd_max", "mbps_rd"},
		{"mbps_wr_max", "mbps_wr"},
		{"bps_max_length", "mbps_max"},
		{"bps_rd_max_length", "mbps_rd_max"},
		{"bps_wr_max_length", "mbps_wr_max"},
		{"iops_max_length", "iops_max"},
		{"iops_rd_max_length", "iops_rd_max"},
		{"iops_wr_max_length", "iops_wr_max"},
	}
	driveConflicts = [][2]string{{"mbps", "mbps_rd"}, {"mbps", "mbps_wr"}, {"iops", "iops_rd"}, {"iops", "iops_wr"}}
)

func reviewDrive(key, value string) Flaw {
	if !strings.Contains(value, "ps") && !strings.Contains(value, "cdrom") { // most drives have neither limits nor a CD
		return Flaw{}
	}
	options := Options(value)
	has := func(name string) bool { return options[name] != "" && options[name] != "0" }
	for _, pair := range driveRequirements {
		inBytes := strings.TrimPrefix(pair[1], "m")
		if has(pair[0]) && !has(pair[1]) && !has(inBytes) {
			return rejected("'%s' requires '%s'", pair[0], pair[1])
		}
	}
	for _, pair := range driveConflicts {
		if has(pair[0]) && has(pair[1]) {
			return rejected("'%s' excludes '%s'", pair[0], pair[1])
		}
	}
	suitsCD := Name(key) != "virtio" && !has("format") && !IsTrue(options["snapshot"])
	if options["media"] == "cdrom" && !suitsCD {
		return rejected("a CD drive cannot be on virtio, or have 'format' or 'snapshot'")
	}
	return Flaw{}
}
