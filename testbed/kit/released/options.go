package released

import (
	"fmt"

	"pveha/hactl/cmdline"
)

// Options returns lines for [Offered] that describe the commands of a program, with their arguments and options.
func Options(program *cmdline.Program) (lines []string) {
	for alias, words := range program.Aliases {
		lines = append(lines, alias+" means: "+words)
	}
	for _, c := range program.Commands {
		lines = append(lines, c.Words)
		for i, name := range c.Args {
			lines = append(lines, fmt.Sprintf("%s argument %d: %s", c.Words, i+1, name))
		}
		for _, name := range c.OptionNames() {
			lines = append(lines, offers(c.Words, c.Option(name))...)
		}
		for _, variant := range c.ByType {
			for _, o := range variant.Options {
				lines = append(lines, offers(c.Words+" "+variant.Type, &o)...)
			}
		}
	}
	return lines
}

// offers returns what a script may rely on when it gives or leaves out an option.
func offers(command string, o *cmdline.Option) []string {
	option := command + " --" + o.Name
	lines := []string{fmt.Sprintf("%s takes: %s", option, o.Kind)}
	if !o.Required {
		lines = append(lines, option+" may be left out")
	}
	for _, value := range o.Enum {
		lines = append(lines, option+" may be: "+value)
	}
	return lines
}
