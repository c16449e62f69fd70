package commands

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
	"pveha/hactl/outlook"
	"pveha/hactl/snapshot"
	"pveha/internal/inert"
	"pveha/internal/platform"
)

// Keys that end a watch.
const (
	keyQuit      = 'q'
	keyInterrupt = 3 // ^C as a character, because signals of the terminal are off
)

var errWatchEnded = platform.NewError("{the cluster file system} reports no more changes")

// watchStatus is "status --watch". It shows the status at once, and after each change or key.
func watchStatus(ctx context.Context, q *cli.Query, asJSON bool) error {
	changes, err := q.Watcher.Changes(ctx)
	if err != nil {
		return platform.Errorf("cannot watch {the cluster file system}: %w", err)
	}
	var keys <-chan byte
	show := followText(ctx, q)
	if asJSON {
		show = followJSON(ctx, q)
	} else if q.Stdio.Terminal != nil {
		var release func()
		if keys, release, err = q.Stdio.Terminal.Keys(); err != nil {
			return err
		}
		defer release()
		fmt.Fprint(q.Stdio.Raw(), screenEnter)
		defer fmt.Fprint(q.Stdio.Raw(), screenLeave)
		show = func() error {
			fmt.Fprint(q.Stdio.Raw(), screen(ctx, q))
			return nil
		}
	}
	for {
		if err := show(); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case key := <-keys:
			if key == keyQuit || key == keyInterrupt {
				return nil
			}
		case _, open := <-changes:
			if !open {
				return ended(ctx)
			}
		}
	}
}

// followText returns a function that prints the lines which have changed since its last call, each
// with the time in front.
func followText(ctx context.Context, q *cli.Query) func() error {
	var last []string
	return func() error {
		lines := watchLines(ctx, q)
		for _, line := range lines {
			if !slices.Contains(last, line) {
				fmt.Fprintf(q.Stdio.Out, "%s %s\n", q.Clock.Now().Format("2006-01-02 15:04:05"), inert.Line(line))
			}
		}
		last = lines
		return nil
	}
}

// UnreadReport stands in for a [StatusReport] while the cluster cannot be read.
type UnreadReport struct {
	Version int    `json:"version"`
	Node    string `json:"node"`
	Time    int64  `json:"time"`
	Error   string `json:"error"`
}

// followJSON returns a function that prints the status as one line of JSON, if more than a time has changed.
func followJSON(ctx context.Context, q *cli.Query) func() error {
	var last *StatusReport
	lastFailure := ""
	return func() error {
		_, report, err := statusReport(ctx, q.Quietly())
		switch {
		case errors.Is(err, context.Canceled):
			return ended(ctx)
		case err != nil:
			failure := strings.TrimSpace(cli.ErrorText(cmp.Or(q.Reach(ctx), err)))
			err = nil
			if failure != lastFailure {
				err = q.Answer.PrintNext(UnreadReport{StatusVersion, q.Host.Node(), q.Clock.Now().Unix(), failure})
			}
			last, lastFailure = nil, failure
		default:
			timeless := report.withoutTimes()
			if !reflect.DeepEqual(timeless, last) {
				err = q.Answer.PrintNext(report)
			}
			last, lastFailure = timeless, ""
		}
		if err != nil {
			return fmt.Errorf("cannot print the status: %w", err)
		}
		return nil
	}
}

// withoutTimes returns a copy without the times that change in every round.
func (r *StatusReport) withoutTimes() *StatusReport {
	c := *r
	c.Time, c.Nodes = 0, slices.Clone(r.Nodes)
	for i := range c.Nodes {
		c.Nodes[i].Timestamp = 0
	}
	if r.Master != nil {
		c.Master = new(*r.Master)
		c.Master.Timestamp = 0
	}
	return &c
}

// ended returns an error unless the watch has ended with ctx.
func ended(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	default:
		return errWatchEnded
	}
}

// watchLines returns the lines of the status without timestamps, which change all the
// time. An error is returned as a line, too.
func watchLines(ctx context.Context, q *cli.Query) []string {
	s, err := q.Quietly().Snapshot(ctx)
	if err != nil {
		return []string{"error " + strings.TrimSpace(cli.ErrorText(err))}
	}
	var lines []string
	for _, line := range statusLines(s, lossesOf(ctx, q, s)) {
		lines = append(lines, line.kind+" "+withoutTime(line))
	}
	for _, rule := range s.IgnoredRules() {
		lines = append(lines, rule.String())
	}
	return lines
}

// withoutTime removes the time stamp from a line: "node1 (active, Sat ...)" becomes
// "node1 (active)".
func withoutTime(line statusLine) string {
	if line.kind != "master" && line.kind != "lrm" {
		return line.text
	}
	end := strings.IndexByte(line.text, ')')
	start := strings.LastIndex(line.text[:max(end, 0)], ", ")
	if start < 0 {
		return line.text
	}
	return line.text[:start] + line.text[end:]
}

// Control sequences that all terminals support.
const (
	screenEnter = "\x1b[?1049h\x1b[?25l" // alternate screen, no cursor
	screenLeave = "\x1b[?25h\x1b[?1049l"
	screenHome  = "\x1b[H"
	screenEOL   = "\x1b[K\r\n" // clear the rest of the line, go to the next
	screenEOS   = "\x1b[J"     // clear the rest of the screen
)

// screen returns the whole display.
func screen(ctx context.Context, q *cli.Query) string {
	columns, rows := q.Stdio.Terminal.Size()
	var lines []string
	s, err := q.Quietly().Snapshot(ctx)
	if err != nil {
		lines = []string{"", "The cluster cannot be read: " + strings.TrimSpace(cli.ErrorText(err))}
	} else {
		lines = display(s, lossesOf(ctx, q, s), q.Stdio.TableOptions(cmdline.Params{}))
	}
	head := fmt.Sprintf("HA on %s, %s", q.Host.Node(), q.Clock.Now().Format(snapshot.TimeLayout))
	lines = append([]string{head}, lines...)
	if rows > 1 && len(lines) > rows-1 {
		more := len(lines) - (rows - 2)
		lines = append(lines[:rows-2], fmt.Sprintf("... %d more lines", more))
	}
	var b strings.Builder
	b.WriteString(screenHome)
	for _, line := range lines {
		line = q.Stdio.Escaped(inert.Line(line))
		if runes := []rune(line); columns > 0 && len(runes) > columns {
			line = string(runes[:columns])
		}
		b.WriteString(line + screenEOL)
	}
	b.WriteString("q: quit" + screenEOS)
	return b.String()
}

// display returns the status as tables, line by line.
func display(s *snapshot.Snapshot, losses []outlook.Loss, o cmdline.TableOptions) []string {
	var lines []string
	for _, line := range statusLines(s, losses) {
		if slices.Contains([]string{"quorum", "damaged", "master", "fencing", "lost", "outlook", "waiting", "misplaced", "down"}, line.kind) {
			lines = append(lines, line.kind+": "+line.text)
		}
	}
	for _, rule := range s.IgnoredRules() {
		lines = append(lines, rule.String())
	}
	var nodes, services []cmdline.Row
	for _, node := range s.ManagedNodes() {
		r := nodeReport(s, node)
		nodes = append(nodes, cmdline.Row{
			"node": r.Node, "state": r.State, "lrm": r.LRM, "watchdog": r.Watchdog, "services": r.ActiveServices,
		})
	}
	for _, l := range s.ServiceList() {
		services = append(services, cmdline.Row{
			"service": string(l.SID), "node": l.Place(), "state": l.State, "target": l.Status.Target,
		})
	}
	add := func(columns []string, rows []cmdline.Row) {
		if len(rows) > 0 {
			table := strings.TrimSuffix(cmdline.Table(columns, rows, o), "\n")
			lines = append(append(lines, ""), strings.Split(table, "\n")...)
		}
	}
	add([]string{"node", "state", "lrm", "watchdog", "services"}, nodes)
	o.NoBorder = true // saves lines, because there can be many services
	add([]string{"service", "node", "state", "target"}, services)
	return lines
}
