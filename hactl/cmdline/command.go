package cmdline

import (
	"slices"
	"strings"
)

// Program is a command with subcommands.
type Program struct {
	Name     string
	Commands []Command
	Tasks    []Task
	Aliases  map[string]string // alternative words for commands
	NewMark  string            // help shows it after the description of a new command or option
}

// Command is one subcommand as data.
type Command struct {
	Words   string // "rules add"
	Family  string // help lists the commands of a family together; families are sorted
	Help    string
	Brief   string   // of a new command: what it is for, in a few words; "": the first sentence of Help
	Args    []string // options that are given by position, in order
	Lead    string   // an option that may be given by position before those
	Options []Option
	// ByType holds the options that depend on the value of the option "type".
	ByType []Variant
	// Tabular commands also take the options for the format of their output.
	Tabular bool
	New     bool // not in the Perl command
	// Standalone commands run although the service behind the program is down, and deal with that
	// themselves.
	Standalone bool
	Action     any // the code of the command; this package does not use it
}

// Variant has the options of one type.
type Variant struct {
	Type    string
	Options []Option
}

// Option returns the option with this name, including options that depend on the type,
// or nil.
func (c *Command) Option(name string) *Option {
	lists := [][]Option{c.Options}
	for _, v := range c.ByType {
		lists = append(lists, v.Options)
	}
	if c.Tabular {
		lists = append(lists, formatOptions)
	}
	for _, list := range lists {
		for i := range list {
			if list[i].Name == name {
				return &list[i]
			}
		}
	}
	return nil
}

// OptionNames returns the names of all options, sorted.
func (c *Command) OptionNames() []string {
	var names []string
	add := func(options []Option) {
		for _, o := range options {
			names = append(names, o.Name)
		}
	}
	add(c.Options)
	for _, v := range c.ByType {
		add(v.Options)
	}
	if c.Tabular {
		add(formatOptions)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (c *Command) isArg(name string) bool { return slices.Contains(c.allArgs(), name) }

// allArgs returns Lead and Args.
func (c *Command) allArgs() []string {
	if c.Lead == "" {
		return c.Args
	}
	return append([]string{c.Lead}, c.Args...)
}

// Lookup returns the command with exactly these words, or nil.
func (p *Program) Lookup(words string) *Command {
	for i := range p.Commands {
		if p.Commands[i].Words == words {
			return &p.Commands[i]
		}
	}
	return nil
}

// following returns the words that can follow the given ones, sorted. New ones are
// included only if withNew is set.
func (p *Program) following(words string, withNew bool) []string {
	var next []string
	for i := range p.Commands {
		c := &p.Commands[i]
		rest, ok := strings.CutPrefix(c.Words, join(words, ""))
		if ok && (withNew || !c.New) {
			word, _, _ := strings.Cut(rest, " ")
			next = append(next, word)
		}
	}
	slices.Sort(next)
	return slices.Compact(next)
}

// listed returns the words that help lists after the given ones. New ones are left out,
// unless the whole group is new.
func (p *Program) listed(words string) []string {
	if old := p.following(words, false); len(old) > 0 {
		return old
	}
	return p.following(words, true)
}

// join appends a word to others.
func join(words, word string) string {
	if words == "" {
		return word
	}
	return words + " " + word
}

// Match is the command or group named by the first arguments.
type Match struct {
	First   string   // the first argument
	Command *Command // nil if the words name none
	Group   bool     // the words name a group of commands
	Shown   string   // all words in full, after the name of the program
	Args    []string // the arguments after the words of a command

	words string // those of the group
	stray bool   // the word after them names nothing, or several things
}

// Match finds the command at the start of the arguments. Words may be abbreviated as
// long as they are unique; aliases and new words must be written in full.
func (p *Program) Match(args []string) Match {
	m := Match{Group: true, Shown: p.Name}
	if len(args) > 0 {
		m.First = args[0]
	}
	for i := 0; i < len(args); i++ {
		if target, ok := p.Aliases[join(m.words, args[i])]; ok {
			args = append(strings.Fields(target), args[i+1:]...)
			m, i = Match{Group: true, Shown: p.Name, First: args[0]}, -1
			continue
		}
		word, unique, some := p.expand(m.words, args[i])
		m.Shown += " " + word
		if !unique {
			m.Group, m.stray = some, true
			return m
		}
		words := join(m.words, word)
		if c := p.Lookup(words); c != nil {
			m.Command, m.Group, m.Args, m.First = c, false, args[i+1:], word
			return m
		}
		m.words = words
	}
	return m
}

// expand returns the full word that may follow words and begins with start. If there is
// no unique one, some reports whether there are several.
func (p *Program) expand(words, start string) (word string, unique, some bool) {
	if slices.Contains(p.following(words, true), start) {
		return start, true, true
	}
	var hits []string
	for _, name := range p.following(words, false) {
		if strings.HasPrefix(name, start) {
			hits = append(hits, name)
		}
	}
	if len(hits) == 1 {
		return hits[0], true, true
	}
	return start, false, len(hits) > 0
}
