package fenceconfig

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/internal/platform"
	"pveha/internal/store"
)

// File is the text of fence.cfg, with the devices of the lines that are understood.
type File struct {
	// Broken are the other lines. While there is one, the master uses no device.
	Broken []hacfg.FenceLineError

	lines lines
	fence *hacfg.Fence
}

// Parse reads fence.cfg.
func Parse(raw []byte) *File {
	f := &File{lines: splitLines(raw)}
	f.reread()
	return f
}

// reread brings the devices up to date with the lines.
func (f *File) reread() {
	var err error
	f.Broken = nil
	f.fence, err = hacfg.ParseFenceStrictly(store.FenceFile, f.lines.bytes())
	failed, isBroken := errors.AsType[*hacfg.FenceError](err)
	if !isBroken {
		return
	}
	f.Broken = failed.Lines
	understood := slices.Clone(f.lines)
	for _, broken := range f.Broken {
		understood[broken.Line-1] = "\n"
	}
	f.fence, _ = hacfg.ParseFenceStrictly(store.FenceFile, understood.bytes()) // no line depends on one that has failed
}

// Bytes returns the text.
func (f *File) Bytes() []byte { return f.lines.bytes() }

// firstPart is the number of a part that is written without one.
const firstPart = "1"

// part is a part of a device, or a device that has only one.
type part struct {
	*hacfg.FencePart
	device, number string
	name           string // "ipmi" or "pdu:2"
}

func (p part) nodes() []string { return slices.Sorted(maps.Keys(p.Nodes)) }

// lineNumbers returns the numbers of the lines that declare and connect the part.
func (p part) lineNumbers() []int {
	numbers := []int{p.Line("")}
	for node := range p.Nodes {
		numbers = append(numbers, p.Line(node))
	}
	return numbers
}

func (p part) lastLine() int { return slices.Max(p.lineNumbers()) }

// parts returns all parts, in the order in which the devices are tried.
func (f *File) parts() (all []part) {
	for name, device := range f.fence.Devices {
		for number, p := range device.Parts {
			shown := name + ":" + number
			if len(device.Parts) == 1 && number == firstPart {
				shown = name
			}
			all = append(all, part{p, name, number, shown})
		}
	}
	priority := func(p part) int { return f.fence.Devices[p.device].Priority }
	slices.SortFunc(all, func(a, b part) int {
		return cmp.Or(priority(a)-priority(b), a.Line("")-b.Line(""))
	})
	return all
}

// Names returns the names of all parts, in the order in which the devices are tried.
func (f *File) Names() (names []string) {
	for _, p := range f.parts() {
		names = append(names, p.name)
	}
	return names
}

var namePattern = regexp.MustCompile(`^[\w-]{1,64}(:[1-9][0-9]?)?$`)

// CheckName checks the form of a device's name. The error does not quote it, because it may be a misplaced password.
func CheckName(name string) error {
	if !namePattern.MatchString(name) {
		return errors.New("expected letters, digits and '_', and for a part of a device its number, as in ipmi or pdu:2")
	}
	return nil
}

// named returns the part with a name such as "pdu:2", or all parts of the device "pdu".
func (f *File) named(name string) ([]part, error) {
	device, number, _ := strings.Cut(name, ":")
	found := slices.DeleteFunc(f.parts(), func(p part) bool {
		return p.device != device || number != "" && p.number != number
	})
	if len(found) == 0 {
		return nil, platform.Errorf("there is no fence device '%s': see {'ha-manager fence device list'}", name)
	}
	return found, nil
}

// one returns the only part that a name means.
func (f *File) one(name string) (part, error) {
	found, err := f.named(name)
	if err != nil {
		return part{}, err
	}
	if len(found) > 1 {
		return part{}, fmt.Errorf("device '%s' has several parts: name one, such as %s", name, found[0].name)
	}
	return found[0], nil
}

// declare adds the line of a new part, and returns its full name.
func (f *File) declare(name, agent string) (string, error) {
	device, number, _ := strings.Cut(name, ":")
	full := device + ":" + cmp.Or(number, firstPart)
	siblings, _ := f.named(device) // a new device has none
	_, absent := f.named(name)
	switch {
	case absent == nil:
		return "", Problems{"device": fmt.Sprintf("device '%s' already exists", name)}
	case siblings == nil && strings.Contains(device, "-"):
		return "", Problems{"device": "the Perl stack cannot read a name with a hyphen: use '_'"}
	}
	at := len(f.lines)
	if siblings != nil {
		at = f.endOfDevice(siblings)
	}
	f.lines = f.lines.insert(at, "device "+name+" "+agent+" "+filler)
	f.reread()
	return full, nil
}

// endOfDevice returns the number of the line after which another part of a device belongs. No other device may be
// declared in between, because that can change the order in which the devices are tried.
func (f *File) endOfDevice(siblings []part) int {
	last := siblings[len(siblings)-1]
	end := last.lastLine()
	for _, other := range f.parts() {
		if other.Line("") > last.Line("") && other.Line("") < end {
			return last.Line("")
		}
	}
	return end
}

// connect adds the line that connects a node to a part. It spells the name as the line of the part does.
func (f *File) connect(p part, node string) {
	declared := wordPattern.FindAllString(f.lines[p.Line("")-1], leadingWords)[1]
	f.lines = f.lines.insert(p.lastLine(), "connect "+declared+" node="+node+" "+filler)
	f.reread()
}

// removeLines deletes the lines with these numbers.
func (f *File) removeLines(numbers []int) {
	for _, number := range slices.Backward(slices.Sorted(slices.Values(numbers))) {
		f.lines = f.lines.remove(number-1, commentOffset(f.lines[number-1]))
	}
	f.reread()
}
