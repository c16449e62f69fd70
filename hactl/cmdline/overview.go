package cmdline

import (
	"fmt"
	"slices"
	"strings"

	"pveha/internal/platform"
)

// Task is a purpose for which the overview lists commands.
type Task struct {
	Title string // a template
	// Commands has an entry for each command or alias. The last word may have alternatives, as in "fence status|test".
	Commands []string
}

// Overview returns one screen with all commands, grouped by task.
func (p *Program) Overview() string {
	return fmt.Sprintf("USAGE: %s <COMMAND> [ARGS] [OPTIONS]\n\n%s", p.Name, p.taskLines(""))
}

func (p *Program) taskLines(indent string) string {
	width := 0
	for _, task := range p.Tasks {
		width = max(width, len(platform.Text(task.Title)))
	}
	var b strings.Builder
	for _, task := range p.Tasks {
		line := fmt.Sprintf("%s%-*s  %s", indent, width, platform.Text(task.Title), task.Commands[0])
		for _, command := range task.Commands[1:] {
			if len(line+", "+command+",") <= Columns {
				line += ", " + command
				continue
			}
			b.WriteString(line + ",\n")
			line = fmt.Sprintf("%s%-*s  %s", indent, width, "", command)
		}
		b.WriteString(line + "\n")
	}
	fmt.Fprintf(&b, "\n%s'%s <COMMAND> --help' describes one. 'man %[2]s' has examples.\n", indent, p.Name)
	return b.String()
}

// Suggestion returns a line with the commands that have a word after their first, or "" if there are none.
func (p *Program) Suggestion(word string) string {
	var quoted []string
	for _, c := range p.Commands {
		if slices.Contains(strings.Fields(c.Words)[1:], word) {
			quoted = append(quoted, "'"+c.Words+"'")
		}
	}
	if quoted == nil {
		return ""
	}
	return Fill("", "  ", "Did you mean "+strings.Join(quoted, " or ")+"?", Columns)
}

// AsksForOverview reports whether a call consists of --help or -h.
func AsksForOverview(args []string) bool { return len(args) == 1 && isHelpOption(args[0]) }

func isHelpOption(arg string) bool { return isOption(arg) && isHelp(strings.TrimLeft(arg, "-")) }
