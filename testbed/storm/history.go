package storm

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

// Stack is the HA stack of a node.
type Stack string

// The stacks.
const (
	Native Stack = "native" // the pve-ha-go daemons, as on real nodes
	Perl   Stack = "perl"   // the reference, which decides as the Perl stack does
)

// History has everything that determines a run: the same history always gives the same
// run.
type History struct {
	// Seed determines everything that the events leave open, such as how long a guest
	// takes to start.
	Seed uint64
	// CRM and LRM are the stacks of the daemons, by node. The nodes are named node1,
	// node2 and so on, and have these IDs.
	CRM, LRM []Stack
	// Watchdogs are the timeouts of the multiplexers, by node. A node without an entry has
	// the multiplexer of the Perl stack.
	Watchdogs map[string]ha.Timeouts
	// Drivers are those of the watchdog devices, by node, see driver.go.
	Drivers map[string]string
	// Corosync holds the corosync settings. It is nil in older histories, which have none.
	Corosync *Corosync
	// Master is the node whose CRM gets a head start at the first boot, or "" to leave that to chance.
	Master string
	// Steady is how long every boot takes, or 0 to leave that to chance. If it is set, the daemons start
	// promptly, and no action on a guest fails or is unusually slow. That makes single runs comparable.
	Steady time.Duration
	Guests []Guest
	Files  []File
	// Benign means that no event may cause the reset of a node.
	Benign bool
	// Ignored has the numbers ("I3") of invariants that do not end the run when they
	// break, because others may break later.
	Ignored []string
	// Breaks is the first invariant that a Perl daemon is known to break in this history, or "".
	Breaks string
	// KnownIssue is the open fault of pve-ha-go that this history shows, or nil.
	KnownIssue *KnownIssue
	// Expected has texts that the log must contain in this order. They show that the run has reached the
	// case for which the history was saved.
	Expected []string
	// KeepGoing means that no violation ends the run. It is an option of the run, and is not saved.
	KeepGoing bool

	Events []Event // by time
	End    time.Duration
}

// Guest is a guest that is configured as a service.
type Guest struct {
	SID   ha.SID
	Node  string
	State ha.RequestState
}

// File is a configuration file in the cluster file system.
type File struct {
	Name, Text string
}

// Event is something that happens to the cluster: a fault, or an action of the administrator.
type Event struct {
	At   time.Duration
	Verb string
	Args []string
}

// String returns the event as a line of a history, without its time.
func (d Event) String() string { return strings.Join(append([]string{d.Verb}, d.Args...), " ") }

// NodeNames returns the names of the nodes, sorted by ID.
func (h *History) NodeNames() []string {
	names := make([]string, len(h.CRM))
	for i := range names {
		names[i] = nodeName(i)
	}
	return names
}

func nodeName(i int) string { return "node" + strconv.Itoa(i+1) }

// seconds returns a duration in seconds as text.
func seconds(d time.Duration) string {
	return strconv.FormatFloat(d.Seconds(), 'f', -1, 64)
}

// Encode writes the history as text, one item per line. Lines with "#" are comments.
func (h *History) Encode(w io.Writer) error {
	var b strings.Builder
	fmt.Fprintf(&b, "seed %d\n", h.Seed)
	for i := range h.CRM {
		fmt.Fprintf(&b, "node %s %s %s\n", nodeName(i), h.CRM[i], h.LRM[i])
		if t, ours := h.Watchdogs[nodeName(i)]; ours {
			fmt.Fprintf(&b, "watchdog %s %s\n", nodeName(i), t)
		}
		if driver := h.Drivers[nodeName(i)]; driver != "" {
			fmt.Fprintf(&b, "driver %s %s\n", nodeName(i), driver)
		}
	}
	if h.Corosync != nil {
		fmt.Fprintf(&b, "corosync %s\n", h.Corosync)
	}
	if h.Master != "" {
		fmt.Fprintf(&b, "master %s\n", h.Master)
	}
	if h.Steady > 0 {
		fmt.Fprintf(&b, "steady %s\n", seconds(h.Steady))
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
		fmt.Fprintf(&b, "known-issue %s %s\n", known.Invariant, known.Anchor)
	}
	for _, g := range h.Guests {
		fmt.Fprintf(&b, "guest %s %s %s\n", g.SID, g.Node, g.State)
	}
	for _, f := range h.Files {
		fmt.Fprintf(&b, "file %s %s\n", f.Name, strconv.Quote(f.Text))
	}
	for _, d := range h.Events {
		fmt.Fprintf(&b, "at %s %s\n", seconds(d.At), d)
	}
	fmt.Fprintf(&b, "end %s\n", seconds(h.End))
	for _, text := range h.Expected {
		fmt.Fprintf(&b, "expect %s\n", text)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// Decode reads the output of Encode.
func Decode(r io.Reader) (*History, error) {
	h := &History{Watchdogs: map[string]ha.Timeouts{}, Drivers: map[string]string{}}
	lines := bufio.NewScanner(r)
	for number := 1; lines.Scan(); number++ {
		text := strings.TrimSpace(lines.Text())
		if text == "" || strings.HasPrefix(text, "#") {
			continue
		}
		if err := h.line(text); err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
		}
	}
	if err := lines.Err(); err != nil {
		return nil, err
	}
	if len(h.CRM) == 0 || h.End == 0 {
		return nil, fmt.Errorf("a history needs nodes and an end")
	}
	slices.SortStableFunc(h.Events, func(a, b Event) int { return int(a.At - b.At) })
	return h, nil
}

func (h *History) line(text string) (err error) {
	word, rest, _ := strings.Cut(text, " ")
	fields := strings.Fields(rest)
	switch {
	case word == "seed" && len(fields) == 1:
		h.Seed, err = strconv.ParseUint(fields[0], 10, 64)
	case word == "node" && len(fields) == 3:
		h.CRM, h.LRM = append(h.CRM, Stack(fields[1])), append(h.LRM, Stack(fields[2]))
	case word == "watchdog" && len(fields) > 1:
		h.Watchdogs[fields[0]], err = ha.ParseTimeouts(strings.Join(fields[1:], " "))
	case word == "driver" && len(fields) == 2 && drivers[fields[1]] != driver{}:
		h.Drivers[fields[0]] = fields[1]
	case word == "corosync":
		h.Corosync, err = parseCorosync(fields)
	case word == "master" && len(fields) == 1:
		h.Master = fields[0]
	case word == "steady" && len(fields) == 1:
		h.Steady, err = parseSeconds(fields[0])
	case word == "benign":
		h.Benign = true
	case word == "ignore":
		h.Ignored = fields
		err = CheckNumbers(fields...)
	case word == "breaks" && len(fields) == 1:
		h.Breaks = fields[0]
		err = CheckNumbers(h.Breaks)
	case word == "known-issue" && len(fields) == 2:
		h.KnownIssue = &KnownIssue{Invariant: fields[0], Anchor: fields[1]}
		err = CheckNumbers(fields[0])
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
		d.At, err = parseSeconds(fields[0])
		h.Events = append(h.Events, d)
	case word == "end" && len(fields) == 1:
		h.End, err = parseSeconds(fields[0])
	default:
		err = fmt.Errorf("cannot understand %q", text)
	}
	return err
}

func parseSeconds(text string) (time.Duration, error) {
	s, err := strconv.ParseFloat(text, 64)
	return time.Duration(math.Round(s * float64(time.Second))), err
}
