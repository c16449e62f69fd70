package hacfg

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"pveha/cfgparse"
)

// Fence is the content of fence.cfg: the fence devices, and which node is connected to
// which device.
type Fence struct {
	Devices map[string]*FenceDevice // by name
}

// FenceDevice is a fence device. Its parts are used together: a node is fenced when
// every part that it is connected to has succeeded.
type FenceDevice struct {
	Priority int // devices are tried in ascending order; each has a different priority
	Parts    map[string]*FencePart
}

// FencePart is one part of a device. Its number is kept as it was written: "1" if the
// device has no number.
type FencePart struct {
	Agent string
	Args  []string
	Nodes map[string][]string // additional arguments by node; nil if no node is connected

	lines map[string]int // of the connections by node, and of the part under ""; only from ParseFenceStrictly
}

// FenceCommand is one call of a fence agent.
type FenceCommand struct {
	Agent string
	Part  string // number of the part
	Args  []string
}

// FenceLevel is one way to fence a node: a device, with a call for each of its parts.
type FenceLevel struct {
	Device   string
	Commands []FenceCommand
}

// FenceError lists the lines of fence.cfg that make the whole file unusable.
type FenceError struct {
	File  string
	Lines []FenceLineError
}

// FenceLineError is one of them.
type FenceLineError struct {
	Line int
	Err  error
}

func (e *FenceError) Error() string { return strings.TrimSuffix(e.Reason(), "\n") }

// Reason returns the text with which the Perl stack dies, including the line feed.
func (e *FenceError) Reason() string {
	var b strings.Builder
	fmt.Fprintf(&b, "Encountered error(s) on parsing '%s':\n", e.File)
	for _, line := range e.Lines {
		fmt.Fprintf(&b, "line %d: %s\n", line.Line, line.Err)
	}
	return b.String()
}

// ParseFence reads fence.cfg. Lines that are neither a device nor a connection are left
// out, with a problem for each. If two lines contradict each other, the whole file is
// unusable: ParseFence returns a *FenceError and no Fence.
func ParseFence(file string, raw []byte) (*Fence, []Problem, error) {
	return parseFence(file, raw, false)
}

// ParseFenceStrictly reads fence.cfg for use. It differs from [ParseFence] where the Perl
// stack's reading could fence the wrong node, or half of one. Names may contain hyphens:
// "pve-1" is not cut to "pve". And a line that is not understood makes the file unusable,
// because it may be the second power supply of a node. A comment may end a line, and a line
// needs no arguments. The error is a *FenceError, and quotes no arguments, as they may be
// passwords.
func ParseFenceStrictly(file string, raw []byte) (*Fence, error) {
	fence, _, err := parseFence(file, raw, true)
	return fence, err
}

var (
	errFenceLine = errors.New("expected 'device NAME AGENT ARGUMENTS' or 'connect NAME node=NODE ARGUMENTS'")
	strictDevice = regexp.MustCompile(`^([\w-]+)(?::([0-9]+))?$`)
	strictTarget = map[string]*regexp.Regexp{
		"device":  regexp.MustCompile(`^[^=]+$`),
		"connect": regexp.MustCompile(`^node=[\w-]+$`),
	}
)

func parseFence(file string, raw []byte, strict bool) (*Fence, []Problem, error) {
	parser := fenceParser{fence: &Fence{Devices: map[string]*FenceDevice{}}}
	failed := &FenceError{File: file}
	problems := cfgparse.NewProblemList(file, bytes.Count(raw, []byte("\n"))+1)
	text := string(raw)
	for number := 1; text != ""; number++ {
		var line string
		line, text, _ = strings.Cut(text, "\n")
		ok, err := true, error(nil)
		if strict {
			err = parser.strictLine(number, line)
		} else if line = trimHorizontal(line); line != "" && line != "0" && line[0] != '#' {
			ok, err = parser.line(line)
		}
		switch {
		case err != nil:
			failed.Lines = append(failed.Lines, FenceLineError{Line: number, Err: err})
		case !ok:
			problems.Add(cfgparse.IgnoredFenceLine, number, "", "", line)
		}
	}
	if len(failed.Lines) > 0 {
		return nil, problems.Problems, failed
	}
	return parser.fence, problems.Problems, nil
}

type fenceParser struct {
	fence    *Fence
	priority int // of the next device
}

// line handles one line. It returns false for a line that is neither a device nor a
// connection.
func (p *fenceParser) line(line string) (bool, error) {
	command, _, rest := cutField(line)
	device, _, rest := cutField(rest)
	target, space, rest := cutField(rest)
	// A line may end after the target, but not immediately after it.
	if target == "" || (rest == "" && len(space) < 2) {
		return false, nil
	}
	args := cfgparse.SplitWords(rest)
	name, part := splitDevice(device)
	switch command {
	case "device":
		return true, p.device(name, part, target, args)
	case "connect":
		return true, p.connect(name, part, connectedNode(target), args)
	}
	return false, nil
}

// strictLine handles one line for [ParseFenceStrictly].
func (p *fenceParser) strictLine(number int, line string) (err error) {
	if line, err = cleanFenceLine(line); line == "" {
		return err
	}
	command, _, rest := cutField(line)
	device, _, rest := cutField(rest)
	target, _, rest := cutField(rest)
	args, named, form := cfgparse.SplitWords(rest), strictDevice.FindStringSubmatch(device), strictTarget[command]
	if len(args) == 0 && rest != "" || named == nil || form == nil || !form.MatchString(target) {
		return errFenceLine
	}
	name, part, node := named[1], cmp.Or(strings.TrimLeft(named[2], "0"), "1"), ""
	if command == "device" {
		err = p.device(name, part, target, args)
	} else {
		node = strings.TrimPrefix(target, "node=")
		err = p.connect(name, part, node, args)
	}
	if err != nil {
		return err
	}
	declared := p.fence.Devices[name].Parts[part]
	if declared.lines == nil {
		declared.lines = map[string]int{}
	}
	declared.lines[node] = number
	return nil
}

// Line returns the number of the line that connects a node to the part, or for "" that of
// the part itself. It is 0 unless the file was read by [ParseFenceStrictly].
func (p *FencePart) Line(node string) int { return p.lines[node] }

func (p *fenceParser) device(name, part, agent string, args []string) error {
	device := p.fence.Devices[name]
	if device == nil {
		device = &FenceDevice{Parts: map[string]*FencePart{}}
		p.fence.Devices[name] = device
	}
	if device.Parts[part] != nil {
		return fmt.Errorf("device '%s:%s' already declared", name, part)
	}
	device.Parts[part] = &FencePart{Agent: agent, Args: args}
	// The first device has priority 0, which also means "not set": a second part of
	// this device moves it after the devices declared in between.
	if device.Priority == 0 {
		device.Priority = p.priority
		p.priority++
	}
	return nil
}

func (p *fenceParser) connect(name, part, node string, args []string) error {
	device := p.fence.Devices[name]
	if device == nil {
		return fmt.Errorf("device '%s' must be declared before you can connect to it", name)
	}
	fencePart := device.Parts[part]
	if fencePart == nil {
		return fmt.Errorf("No parallel device '%s:%s' found", name, part)
	}
	if node == "" || node == "0" {
		return fmt.Errorf("node=nodename needed to connect device '%s' to node", name)
	}
	if _, ok := fencePart.Nodes[node]; ok {
		return fmt.Errorf("node '%s' already connected to device '%s:%s'", node, name, part)
	}
	if fencePart.Nodes == nil {
		fencePart.Nodes = map[string][]string{}
	}
	fencePart.Nodes[node] = args
	return nil
}

// trimHorizontal removes spaces, tabs and the byte 0xA0 from both ends of a line of
// fence.cfg, even if that byte is the end of a UTF-8 character.
func trimHorizontal(line string) string {
	horizontal := func(c byte) bool { return c == ' ' || c == '\t' || c == 0xA0 }
	for line != "" && horizontal(line[0]) {
		line = line[1:]
	}
	for line != "" && horizontal(line[len(line)-1]) {
		line = line[:len(line)-1]
	}
	return line
}

const fieldSpace = "\t\n\v\f\r "

// cutField returns the leading part of s without white space, the white space after it,
// and the rest.
func cutField(s string) (field, space, rest string) {
	end := strings.IndexAny(s, fieldSpace)
	if end < 0 {
		return s, "", ""
	}
	rest = strings.TrimLeft(s[end:], fieldSpace)
	return s[:end], s[end : len(s)-len(rest)], rest
}

// splitDevice splits "name:2" into the name and the number of the part. The name ends
// at the first character that is not a letter, digit or '_'. A number counts only
// directly after it.
func splitDevice(device string) (name, part string) {
	end := wordLength(device)
	if end == 0 {
		return device, "1"
	}
	name, part = device[:end], "1"
	if rest := device[end:]; strings.HasPrefix(rest, ":") {
		digits := rest[1:]
		length := 0
		for length < len(digits) && isDigit(digits[length]) {
			length++
		}
		if digits = digits[:length]; digits != "" && digits != "0" {
			part = digits
		}
	}
	return name, part
}

// connectedNode returns the node name after the first "node=" that is followed by one.
// The name ends at the first character that is not a letter, digit or '_'.
func connectedNode(target string) string {
	for {
		_, rest, found := strings.Cut(target, "node=")
		if !found {
			return ""
		}
		if length := wordLength(rest); length > 0 {
			return rest[:length]
		}
		target = rest
	}
}

func wordLength(s string) int {
	n := 0
	for n < len(s) && (isLetter(s[n]) || isDigit(s[n]) || s[n] == '_') {
		n++
	}
	return n
}
