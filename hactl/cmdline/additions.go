package cmdline

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"pveha/internal/platform"
)

// AdditionsHeading begins the lines that follow a text of the Perl command.
func AdditionsHeading() string {
	return platform.Text("\n{In addition to the Perl command:|Also:}\n\n")
}

// Additions returns the lines that follow the help or the usage of a command, a group or the whole program:
// what the help of the Perl command lacks. It is "" if there is nothing.
func (p *Program) Additions(m Match, verbose bool) string {
	var b strings.Builder
	switch c := m.Command; {
	case c != nil && !c.New && verbose:
		for _, o := range c.newOptions() {
			b.WriteString(o.describe("--" + o.Name))
		}
	case c != nil:
		b.WriteString(optionLines([]Command{*c}))
	case len(p.following(m.words, false)) > 0:
		group := slices.DeleteFunc(slices.Clone(p.Commands), func(c Command) bool { return !strings.HasPrefix(c.Words, join(m.words, "")) })
		slices.SortFunc(group, func(a, b Command) int { return strings.Compare(a.Words, b.Words) })
		width := 0
		for _, c := range group {
			if c.New {
				width = max(width, len(c.Words))
			}
		}
		for _, c := range group {
			if c.New {
				first, _, _ := strings.Cut(platform.Text(c.Help), ". ")
				call := fmt.Sprintf("  %-*s  ", width, c.Words)
				b.WriteString(Fill(call, strings.Repeat(" ", len(call)), cmp.Or(platform.Text(c.Brief), strings.TrimSuffix(first, ".")), Columns))
			}
		}
		if b.Len() > 0 {
			b.WriteString("\n")
		}
		b.WriteString(optionLines(group))
		if b.Len() > 0 {
			fmt.Fprintf(&b, "\n  '%s <COMMAND> --help' describes one, '%[1]s help new' all.\n", p.Name)
		}
	}
	if b.Len() == 0 {
		return ""
	}
	return AdditionsHeading() + b.String()
}

// UsageAdditions is [Program.Additions] after a usage error. For the whole program, it has only the commands by task.
func (p *Program) UsageAdditions(m Match) string {
	if m.Command == nil && m.words == "" {
		return AdditionsHeading() + p.taskLines("  ")
	}
	return p.Additions(m, false)
}

// newOptions returns the options that were added to a Perl command, sorted.
func (c *Command) newOptions() []Option {
	return shown(c.Options, func(name string) bool { return c.New || !c.Option(name).New }, true)
}

// optionLines names the options that were added to Perl commands, once for those that have the same.
func optionLines(commands []Command) string {
	var lists []string
	users := map[string][]string{}
	for _, c := range commands {
		var names []string
		for _, o := range c.newOptions() {
			names = append(names, "--"+o.Name)
		}
		if list := strings.Join(names, ", "); list != "" {
			users[list] = append(users[list], c.Words)
			if len(users[list]) == 1 {
				lists = append(lists, list)
			}
		}
	}
	var b strings.Builder
	for _, list := range lists {
		b.WriteString(Fill("  ", "      ", strings.Join(users[list], ", ")+": "+list, Columns))
	}
	return b.String()
}

// AsHelp returns "help COMMAND" for a call of a command or a group with --help or -h before or after it, and any
// other call as it is.
func (p *Program) AsHelp(args []string) []string {
	if len(args) > 1 && isHelpOption(args[0]) {
		return append([]string{"help"}, args[1:]...)
	}
	m := p.Match(args)
	if m.Command != nil {
		if g, _ := m.Command.scan(m.Args, func(string) {}); g.help {
			return append([]string{"help"}, args[:len(args)-len(m.Args)]...)
		}
	} else if words := strings.Fields(m.words); m.stray && len(words) > 0 && isHelpOption(args[len(words)]) {
		return append([]string{"help"}, words...)
	}
	return args
}

func isHelp(option string) bool { return option == "help" || option == "h" }

// WithoutStray returns the group in which the next word of a call names nothing.
func (p *Program) WithoutStray(m Match) Match { return p.Match(strings.Fields(m.words)) }

// InNewGroup reports whether the words of a call begin with a group that the Perl command does not have.
func (p *Program) InNewGroup(m Match) bool {
	return m.Command == nil && len(p.following(m.words, false)) == 0
}
