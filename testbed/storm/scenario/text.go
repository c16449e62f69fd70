package scenario

import (
	"bufio"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"pveha/internal/ha"
)

// FormatSeconds returns a duration in seconds as text.
func FormatSeconds(d time.Duration) string {
	return strconv.FormatFloat(d.Seconds(), 'f', -1, 64)
}

// Encode writes the scenario as text, one item per line. Lines with "#" are comments.
func (h *Scenario) Encode(w io.Writer) error {
	var b strings.Builder
	fmt.Fprintf(&b, "seed %d\n", h.Seed)
	for i := range h.CRM {
		fmt.Fprintf(&b, "node %s %s %s\n", NodeName(i), h.CRM[i], h.LRM[i])
		if t, native := h.Watchdogs[NodeName(i)]; native {
			fmt.Fprintf(&b, "watchdog %s %s\n", NodeName(i), t)
		}
		if driver := h.Drivers[NodeName(i)]; driver != "" {
			fmt.Fprintf(&b, "driver %s %s\n", NodeName(i), driver)
		}
	}
	if h.Corosync != nil {
		fmt.Fprintf(&b, "corosync %s\n", h.Corosync)
	}
	if h.Master != "" {
		fmt.Fprintf(&b, "master %s\n", h.Master)
	}
	if h.Steady > 0 {
		fmt.Fprintf(&b, "steady %s\n", FormatSeconds(h.Steady))
	}
	if h.Wiring != Trusted {
		fmt.Fprintf(&b, "wiring %s\n", h.Wiring)
	}
	if h.Benign {
		b.WriteString("benign\n")
	}
	if len(h.Ignored) > 0 {
		fmt.Fprintf(&b, "ignore %s\n", strings.Join(h.Ignored, " "))
	}
	if h.Breaks != "" {
		fmt.Fprintf(&b, "breaks %s\n", h.Breaks)
	}
	if known := h.KnownIssue; known != nil {
		fmt.Fprintf(&b, "%s %s %s\n", known.Keyword(), known.Invariant, known.Anchor)
	}
	for _, g := range h.Guests {
		fmt.Fprintf(&b, "guest %s %s %s\n", g.SID, g.Node, g.State)
	}
	for _, f := range h.Files {
		fmt.Fprintf(&b, "file %s %s\n", f.Name, strconv.Quote(f.Text))
	}
	for _, d := range h.Events {
		fmt.Fprintf(&b, "at %s %s\n", FormatSeconds(d.At), d)
	}
	fmt.Fprintf(&b, "end %s\n", FormatSeconds(h.End))
	for _, text := range h.Expected {
		fmt.Fprintf(&b, "expect %s\n", text)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// Parse reads the output of Encode. checkInvariants returns an error for a number that no invariant has.
func Parse(r io.Reader, checkInvariants func(numbers ...string) error) (*Scenario, error) {
	h := &Scenario{Watchdogs: map[string]ha.Timeouts{}, Drivers: map[string]string{}}
	lines := bufio.NewScanner(r)
	for number := 1; lines.Scan(); number++ {
		text := strings.TrimSpace(lines.Text())
		if text == "" || strings.HasPrefix(text, "#") {
			continue
		}
		if err := h.line(text, checkInvariants); err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
		}
	}
	if err := lines.Err(); err != nil {
		return nil, err
	}
	if len(h.CRM) == 0 || h.End == 0 {
		return nil, fmt.Errorf("a scenario needs nodes and an end")
	}
	slices.SortStableFunc(h.Events, func(a, b Event) int { return int(a.At - b.At) })
	return h, nil
}

func (h *Scenario) line(text string, checkInvariants func(numbers ...string) error) (err error) {
	word, rest, _ := strings.Cut(text, " ")
	fields := strings.Fields(rest)
	switch {
	case word == "seed" && len(fields) == 1:
		h.Seed, err = strconv.ParseUint(fields[0], 10, 64)
	case word == "node" && len(fields) == 3:
		h.CRM, h.LRM = append(h.CRM, Stack(fields[1])), append(h.LRM, Stack(fields[2]))
	case word == "watchdog" && len(fields) > 1:
		h.Watchdogs[fields[0]], err = ha.ParseTimeouts(strings.Join(fields[1:], " "))
	case word == "driver" && len(fields) == 2 && Drivers[fields[1]] != Driver{}:
		h.Drivers[fields[0]] = fields[1]
	case word == "corosync":
		h.Corosync, err = parseCorosync(fields)
	case word == "master" && len(fields) == 1:
		h.Master = fields[0]
	case word == "steady" && len(fields) == 1:
		h.Steady, err = ParseSeconds(fields[0])
	case word == "wiring" && (Wiring(rest) == Drilled || Wiring(rest) == Unproven):
		h.Wiring = Wiring(rest)
	case word == "benign":
		h.Benign = true
	case word == "ignore":
		h.Ignored = fields
		err = checkInvariants(fields...)
	case word == "breaks" && len(fields) == 1:
		h.Breaks = fields[0]
		err = checkInvariants(h.Breaks)
	case (word == "known-issue" || word == "limit") && len(fields) == 2:
		h.KnownIssue = &KnownIssue{Invariant: fields[0], Anchor: fields[1], IsLimit: word == "limit"}
		err = checkInvariants(fields[0])
	case word == "expect" && len(fields) > 0:
		h.Expected = append(h.Expected, strings.TrimSpace(rest))
	case word == "guest" && len(fields) == 3:
		h.Guests = append(h.Guests, Guest{ha.SID(fields[0]), fields[1], ha.RequestState(fields[2])})
	case word == "file" && len(fields) > 1:
		name, quoted, _ := strings.Cut(rest, " ")
		f := File{Name: name}
		f.Text, err = strconv.Unquote(quoted)
		h.Files = append(h.Files, f)
	case word == "at" && len(fields) > 1:
		d := Event{Verb: fields[1], Args: fields[2:]}
		d.At, err = ParseSeconds(fields[0])
		h.Events = append(h.Events, d)
	case word == "end" && len(fields) == 1:
		h.End, err = ParseSeconds(fields[0])
	default:
		err = fmt.Errorf("cannot understand %q", text)
	}
	return err
}

// ParseSeconds reads the output of [FormatSeconds].
func ParseSeconds(text string) (time.Duration, error) {
	s, err := strconv.ParseFloat(text, 64)
	return time.Duration(math.Round(s * float64(time.Second))), err
}
