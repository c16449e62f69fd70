package cmdline

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"pveha/internal/platform"
)

// usageIndent is the indentation of the list of commands.
const usageIndent = "       "

// typeText returns the values of an option as shown by help.
func (o *Option) typeText() string {
	switch {
	case o.TypeText != "":
		return o.TypeText
	case len(o.Enum) > 0:
		return "<" + strings.Join(slices.Sorted(slices.Values(o.Enum)), " | ") + ">"
	case o.Natural:
		return "<" + string(o.Kind) + "> (0 - N)"
	}
	return "<" + string(o.Kind) + ">"
}

// describe returns the paragraph about an option in the full help. shown is its name as
// it is displayed.
func (o *Option) describe(shown string) string {
	const indent = "             "
	preset := ""
	if o.Default != "" {
		preset = "   (default=" + o.Default + ")"
	}
	head := fmt.Sprintf("  %-10s %s%s\n", shown, o.typeText(), preset)
	return wrap("", indent, head) + wrap(indent, indent, platform.Text(o.Help)) + "\n\n"
}

// shown returns the options that help lists, sorted by name: those of the Perl command,
// and the new ones if withNew is set.
func shown(options []Option, skip func(string) bool, withNew bool) []Option {
	var list []Option
	for _, o := range options {
		wanted := withNew || !o.New
		if wanted && o.applies() && !skip(o.Name) {
			list = append(list, o)
		}
	}
	slices.SortFunc(list, func(a, b Option) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

// Synopsis returns the usage line of a command. prefix replaces its words.
func (c *Command) Synopsis(prefix string, withNew bool) string {
	var words []string
	for _, name := range c.allArgs() {
		o := c.Option(name)
		switch {
		case o.List:
			words = append(words, "{<"+name+">}")
		case o.Required:
			words = append(words, "<"+name+">")
		default:
			words = append(words, "[<"+name+">]")
		}
	}
	options := shown(c.Options, c.isArg, withNew)
	for _, o := range options {
		if o.Required {
			words = append(words, "--"+o.Name+" <"+string(o.Kind)+">")
		}
	}
	line := prefix + " " + strings.Join(words, " ")
	if len(options) > 0 || c.ByType != nil {
		line += " [OPTIONS]"
	}
	if c.Tabular {
		line += " [FORMAT_OPTIONS]"
	}
	return line + "\n"
}

// fullHelp returns the full help for a command. called replaces its words.
func (p *Program) fullHelp(c *Command, called string, withNew bool) string {
	var b strings.Builder
	b.WriteString("USAGE: " + c.Synopsis(called, withNew))
	b.WriteString("\n" + wrap("  ", "  ", p.marked(c.Help, c.New)) + "\n\n")
	for _, name := range c.allArgs() {
		b.WriteString(c.Option(name).describe("<" + name + ">"))
	}
	for _, o := range shown(c.Options, c.isArg, withNew) {
		o.Help = p.marked(o.Help, o.New && !c.New)
		b.WriteString(o.describe("--" + o.Name))
	}
	if c.ByType != nil {
		b.WriteString(" Conditional options:\n\n")
	}
	for _, v := range c.ByType {
		b.WriteString(" [type=" + v.Type + "]\n\n")
		for _, o := range shown(v.Options, c.isArg, withNew) {
			b.WriteString(o.describe("--" + o.Name))
		}
	}
	return b.String()
}

// marked returns a description, with a mark if it is new.
func (p *Program) marked(help string, isNew bool) string {
	if isNew {
		help += p.NewMark
	}
	return platform.Text(help)
}

// Help returns the help for the arguments of "help": a command, a group of commands, or
// all.
func (p *Program) Help(m Match, verbose bool) string {
	switch {
	case m.Command != nil && verbose:
		return p.fullHelp(m.Command, m.Shown, m.Command.New)
	case m.Command != nil:
		return "USAGE: " + m.Command.Synopsis(m.Shown, m.Command.New)
	case verbose:
		return p.each(m.words, m.Shown, func(c *Command, called string) string { return p.fullHelp(c, called, c.New) })
	}
	lines := p.each(m.words, m.Shown, func(c *Command, called string) string { return usageIndent + c.Synopsis(called, c.New) })
	return "USAGE: " + strings.TrimLeft(lines, " ")
}

// each joins the texts for all commands of a group, sorted by name.
func (p *Program) each(words, called string, text func(c *Command, called string) string) string {
	var b strings.Builder
	for _, word := range p.listed(words) {
		inner := join(words, word)
		if c := p.Lookup(inner); c != nil {
			b.WriteString(text(c, called+" "+word))
		} else {
			b.WriteString(p.each(inner, called+" "+word, text))
		}
	}
	return b.String()
}

// NewHelp returns the full help for everything that the Perl command does not have.
func (p *Program) NewHelp() string {
	var b strings.Builder
	for i := range p.Commands {
		c := &p.Commands[i]
		if c.New {
			b.WriteString(p.fullHelp(c, p.Name+" "+c.Words, true))
			continue
		}
		for i, o := range c.newOptions() {
			if i == 0 {
				b.WriteString("USAGE: " + c.Synopsis(p.Name+" "+c.Words, true) + "\n")
			}
			b.WriteString(o.describe("--" + o.Name))
		}
	}
	return b.String()
}

// Usage returns the problem with the words of a call, and the available commands: those
// of the group in m, or all if m is nil.
func (p *Program) Usage(problem string, m *Match) string {
	head := "ERROR: " + problem + "\nUSAGE: " + p.Name + " <COMMAND> [ARGS] [OPTIONS]\n\n"
	if m == nil {
		return head + p.overview("", p.Name, "\n")
	}
	return head + p.overview(m.words, m.Shown, "")
}

// overview returns a line for each command of a group: first its subgroups, then its
// commands by family, with a separator between families.
func (p *Program) overview(words, called, separator string) string {
	family := func(word string) string {
		if c := p.Lookup(join(words, word)); c != nil {
			return c.Family
		}
		return ""
	}
	next := p.listed(words)
	slices.SortStableFunc(next, func(a, b string) int { return cmp.Compare(family(a), family(b)) })
	var b strings.Builder
	last := ""
	for _, word := range next {
		c := p.Lookup(join(words, word))
		if c == nil {
			b.WriteString(p.overview(join(words, word), called+" "+word, "") + separator)
			continue
		}
		if last != "" && last != c.Family {
			b.WriteString(separator)
		}
		last = c.Family
		b.WriteString(usageIndent + c.Synopsis(called+" "+word, c.New))
	}
	return b.String()
}
