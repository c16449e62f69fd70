package commands

import (
	"context"
	"regexp"
	"strings"

	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/inert"
	"pveha/internal/remedy"
)

// TaskVariable is the environment variable that the API routes set to 1 for a task.
const TaskVariable = "PVE_HA_BUTTONS"

// isTask reports whether the output is the log of a task in the web interface, which people read and scripts do not.
func isTask(q *cli.Query) bool {
	return q.Stdio.Getenv != nil && q.Stdio.Getenv(TaskVariable) == "1"
}

// commandOrButton returns a command in quotes, or in a task log the button that replaces it.
func commandOrButton(command remedy.Command) string { return remedy.New("%s", command).String() }

// guestNamer returns a function that adds the names of the guests to a line of a task log. Other output stays as it is.
func guestNamer(ctx context.Context, q *cli.Query) func(line string) string {
	if !isTask(q) {
		return func(line string) string { return line }
	}
	s := snapshot.Read(ctx, q.Cluster, q.Host.Node(), q.Clock.Now)
	q.ReadNames(ctx, s)
	return func(line string) string { return withGuestNames(line, s.GuestName) }
}

// mentionedGuest matches a quotation, in which an ID is part of a command, or an ID with any remark in parentheses.
var mentionedGuest = regexp.MustCompile(`\B'[^']*'|\b((?:vm|ct):\d+)\b(?: \(([^()]*)\))?`)

func withGuestNames(line string, nameOf func(ha.SID) string) string {
	return mentionedGuest.ReplaceAllStringFunc(line, func(found string) string {
		if strings.HasPrefix(found, "'") {
			return found
		}
		match := mentionedGuest.FindStringSubmatch(found)
		sid, remark := match[1], match[2]
		name := inert.Line(nameOf(ha.SID(sid)))
		switch {
		case name == "", name == remark:
			return found
		case remark == "":
			return sid + " (" + name + ")"
		}
		return sid + " (" + name + ", " + remark + ")"
	})
}
