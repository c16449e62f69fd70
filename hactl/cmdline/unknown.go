package cmdline

import (
	"maps"
	"slices"
	"strings"
)

// Reading is what the table of a program makes of a call.
type Reading struct {
	// Unknown means that the table refuses a word, an option, a value or the number of arguments.
	// The name of a group alone is not unknown.
	Unknown bool
	// New is a word or an option of the call that the Perl command does not have, or "". An option that
	// needs another one does not count: alone it is not an extension.
	New string
	// Standalone means that the command or one of the options that are on is standalone.
	Standalone bool

	Command *Command // nil if the words name none
	Params  Params   // of Command; empty if the call is unknown
}

// Read reads a call without printing anything. It takes the arguments as UTF-8, in which a value
// is no longer than in any other character set.
func (p *Program) Read(args []string) Reading {
	m := p.Match(args)
	r := Reading{Unknown: m.stray, Command: m.Command}
	if m.Command == nil {
		if p.InNewGroup(m) {
			r.New, _, _ = strings.Cut(m.words, " ")
		}
		return r
	}
	silent := func(string) {}
	if params, err := m.Command.Parse(m.Args, charsetUTF8, silent); err != nil {
		r.Unknown = true
	} else {
		r.Params = params
	}
	r.Standalone = m.Command.Standalone || slices.ContainsFunc(m.Command.Options, func(o Option) bool {
		return o.Standalone && r.Params.Flag(o.Name)
	})
	if m.Command.New {
		r.New = m.Command.Words
		return r
	}
	g, _ := m.Command.scan(m.Args, silent)
	for _, name := range slices.Sorted(maps.Keys(g.values)) {
		if o := m.Command.Option(name); o.New && o.Needs == "" {
			r.New = "--" + name
		}
	}
	return r
}
