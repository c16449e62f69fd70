package cmdline

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/internal/platform"
)

// Roff escapes text for a line of a manual page in man(7) format.
func Roff(text string) string {
	text = strings.NewReplacer(`\`, `\e`, "-", `\-`).Replace(text)
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if strings.HasPrefix(line, ".") || strings.HasPrefix(line, "'") {
			lines[i] = `\&` + line
		}
	}
	return strings.Join(lines, "\n")
}

// RoffParagraph puts each sentence of a text on its own line, as is usual in manual
// pages.
func RoffParagraph(text string) string {
	return Roff(strings.ReplaceAll(strings.Join(strings.Fields(text), " "), ". ", ".\n"))
}

// ManCommands returns the section of the manual page about the commands and their
// options.
func (p *Program) ManCommands() string {
	var b strings.Builder
	b.WriteString(".SH COMMANDS\n")
	sorted := slices.Clone(p.Commands)
	slices.SortFunc(sorted, func(a, b Command) int { return strings.Compare(a.Words, b.Words) })
	for i := range sorted {
		p.manCommand(&b, &sorted[i])
	}
	for _, alias := range slices.Sorted(maps.Keys(p.Aliases)) {
		fmt.Fprintf(&b, ".SS \"%s %s\"\nAnother word for\n.BR \"%s %s\" .\n", Roff(p.Name), alias, Roff(p.Name), Roff(p.Aliases[alias]))
	}
	b.WriteString(".SH FORMAT OPTIONS\nCommands that print tables take these options, too.\n")
	for _, o := range formatOptions {
		p.manOption(&b, &o, "\\-\\-"+Roff(o.Name))
	}
	return b.String()
}

func (p *Program) manCommand(b *strings.Builder, c *Command) {
	fmt.Fprintf(b, ".SS \"%s\"\n", Roff(strings.TrimSpace(c.Synopsis(p.Name+" "+c.Words, true))))
	b.WriteString(RoffParagraph(p.marked(c.Help, c.New)) + "\n")
	for _, name := range c.allArgs() {
		p.manOption(b, c.Option(name), "<"+Roff(name)+">")
	}
	for _, o := range shown(c.Options, c.isArg, true) {
		o.New = o.New && !c.New
		p.manOption(b, &o, "\\-\\-"+Roff(o.Name))
	}
	for _, v := range c.ByType {
		fmt.Fprintf(b, ".PP\nOf type\n.BR %s :\n", Roff(v.Type))
		for _, o := range shown(v.Options, c.isArg, true) {
			p.manOption(b, &o, "\\-\\-"+Roff(o.Name))
		}
	}
}

func (p *Program) manOption(b *strings.Builder, o *Option, name string) {
	help := platform.Text(o.Help)
	if o.Default != "" {
		help = strings.TrimSuffix(help, ".") + " (default: " + o.Default + ")."
	}
	fmt.Fprintf(b, ".TP\n.BI \"%s \" \"%s\"\n%s\n", name, Roff(o.typeText()), RoffParagraph(p.marked(help, o.New)))
}
