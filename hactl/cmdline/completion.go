package cmdline

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"pveha/cfgparse"
)

// CompleteCommand is the Complete value of an option whose values are words of
// commands.
const CompleteCommand = "command"

// Complete completes a word for a shell, with the protocol of bash's "complete -C":
// args are the name of the program, the word and the previous word; the environment has
// the whole line. It prints one proposal per line. values returns the values for the
// Complete field of an option, or nil.
func (p *Program) Complete(stdio Stdio, args []string, values func(kind string) []string) {
	line := stdio.getenv("COMP_LINE")
	if point, err := strconv.Atoi(stdio.getenv("COMP_POINT")); err != nil || point < 0 {
		line = ""
	} else {
		line = line[:min(point, len(line))]
	}
	words := cfgparse.SplitWords(line)
	if len(words) == 0 || len(args) < 3 {
		return
	}
	c := completer{
		program: p, values: values, word: args[1], previous: args[2],
		fresh: line != strings.TrimRight(line, " \t"),
	}
	for _, proposal := range c.proposals(words[1:]) {
		if strings.HasPrefix(proposal, c.word) {
			fmt.Fprintln(stdio.Out, proposal)
		}
	}
}

// completer completes one word.
type completer struct {
	program        *Program
	values         func(kind string) []string
	word, previous string
	fresh          bool // the cursor is after white space, so a new word begins
}

// proposals returns the possible values of the last word, sorted. They do not have to
// begin with what is already typed.
func (c completer) proposals(words []string) []string {
	if !c.fresh && len(words) > 0 {
		// The last word may be the start of a word of a command.
		if m := c.program.Match(words[:len(words)-1]); m.Group {
			return c.program.following(m.words, true)
		}
	}
	m := c.program.Match(words)
	switch {
	case m.Command != nil:
		return c.ofCommand(m)
	case m.Group:
		return c.program.following(m.words, true)
	}
	return nil
}

// ofCommand returns the options and values of a command.
func (c completer) ofCommand(m Match) []string {
	at := len(m.Args)
	if !c.fresh {
		at--
	}
	if lead := m.Command.Option(m.Command.Lead); lead != nil && at > 0 && slices.Contains(lead.Enum, m.Args[0]) {
		at--
	}
	if at >= 0 && at < len(m.Command.Args) && (!m.Command.New || !strings.HasPrefix(c.word, "-")) {
		return c.ofOption(m.Command.Option(m.Command.Args[at]))
	}
	if !strings.HasPrefix(c.word, "-") && isOption(c.previous) {
		if o := m.Command.Option(strings.TrimLeft(c.previous, "-")); o != nil {
			return c.ofOption(o)
		}
	}
	var options []string
	for _, name := range m.Command.OptionNames() {
		if !m.Command.isArg(name) && m.Command.Option(name).applies() {
			options = append(options, "--"+name)
		}
	}
	return options
}

// ofOption returns the values of an option.
func (c completer) ofOption(o *Option) []string {
	if o.Complete == CompleteCommand {
		return c.program.following("", true)
	}
	if o.Complete != "" {
		if values := c.values(o.Complete); values != nil {
			return values
		}
	}
	if o.Kind == Boolean {
		return []string{"0", "1"}
	}
	return slices.Sorted(slices.Values(o.Enum))
}

// BashCompletion returns the completion file for bash, which calls the command.
func (p *Program) BashCompletion() string {
	return `# bash completion for ` + p.Name + `

# Values may have a colon in them, at which bash would break words.
COMP_WORDBREAKS=${COMP_WORDBREAKS//:}

complete -o default -C '` + p.Name + ` bashcomplete' ` + p.Name + `
`
}

// ZshCompletion returns the completion file for zsh, which calls the command.
func (p *Program) ZshCompletion() string {
	return `#compdef ` + p.Name + `

_` + p.Name + `() {
    local line="${(j: :)words[1,CURRENT]}"
    local -a proposals
    proposals=("${(@f)$(COMP_LINE="$line" COMP_POINT="${#line}" \
        ` + p.Name + ` bashcomplete "${words[1]}" "${words[CURRENT]}" "${words[CURRENT-1]}" 2>/dev/null)}")
    compadd -a proposals
}

_` + p.Name + ` "$@"
`
}
