package cmdline

import (
	"fmt"
	"slices"
	"strings"

	"pveha/cfgparse"
)

// given has the arguments of a command as they were written.
type given struct {
	values map[string][]string // by option, in order
	rest   []string            // arguments that are not options
	help   bool                // --help is among them
	below  string              // as in [UsageError]
}

// scan splits the arguments of a command into options and others. The syntax is that of
// Perl's Getopt::Long with "--" and "-" as prefixes: options and arguments in any
// order, names in any case and abbreviated as long as they are unique, values after '='
// or in the next argument, "--" before arguments that look like options. New options
// must be written in full.
//
// scan reads all arguments, passes each error to warn, and returns false if there was
// one.
func (c *Command) scan(args []string, warn func(string)) (given, bool) {
	s := scanner{command: c, args: args, warn: warn, given: given{values: map[string][]string{}}}
	for len(s.args) > 0 {
		arg := s.next()
		if arg == "--" {
			s.given.rest = append(s.given.rest, s.args...)
			break
		}
		if !isOption(arg) {
			s.given.rest = append(s.given.rest, arg)
			continue
		}
		s.option(arg)
	}
	return s.given, !s.failed
}

type scanner struct {
	command *Command
	args    []string
	warn    func(string)
	given   given
	failed  bool
}

func (s *scanner) next() string {
	arg := s.args[0]
	s.args = s.args[1:]
	return arg
}

func (s *scanner) complain(format string, args ...any) {
	s.warn(fmt.Sprintf(format, args...))
	s.failed = true
}

// isOption reports whether an argument has a prefix and a name.
func isOption(arg string) bool { return strings.HasPrefix(arg, "-") && arg != "-" }

// option handles one option and its value, if it takes one.
func (s *scanner) option(arg string) {
	name := strings.TrimPrefix(arg, "-")
	name = strings.TrimPrefix(name, "-")
	value, inline := "", false
	// A '=' immediately after the prefix belongs to the name.
	if at := strings.IndexByte(name, '='); at > 0 {
		name, value, inline = name[:at], name[at+1:], true
	}
	name = strings.ToLower(name)
	o := s.find(name)
	if o == nil {
		return
	}
	if !inline && len(s.args) > 0 {
		value = s.args[0]
	}
	// Without one of its values, a new option is as unknown as it is to the Perl command.
	if o.New && !s.command.New && o.Enum != nil && !slices.Contains(o.Enum, value) {
		s.complain("Unknown option: %s", name)
		s.given.below = AdditionsHeading() + o.describe("--"+o.Name)
		return
	}
	optional := o.Kind == Boolean
	if inline && value == "" || !inline && len(s.args) == 0 {
		if !optional {
			s.complain("Option %s requires an argument", o.Name)
			return
		}
		s.take(o, "")
		return
	}
	if !inline {
		value = s.next()
		if optional && (isOption(value) || (o.New || s.command.New) && !isBool(value)) {
			s.args = append([]string{value}, s.args...)
			value = ""
		}
	}
	s.take(o, value)
}

// isBool reports whether an argument can be the value of a new boolean option. The
// options of the Perl command accept any value.
func isBool(value string) bool {
	_, ok := cfgparse.ParseBool(value)
	return ok
}

// find returns the option with a name. It reports an error if there is none, or more
// than one.
func (s *scanner) find(name string) *Option {
	if o := s.command.Option(name); o != nil {
		return o
	}
	var hits []string
	for _, known := range s.command.OptionNames() {
		if strings.HasPrefix(known, name) && !s.command.Option(known).New {
			hits = append(hits, known)
		}
	}
	switch len(hits) {
	case 0:
		s.given.help = s.given.help || isHelp(name)
		s.complain("Unknown option: %s", name)
		return nil
	case 1:
		return s.command.Option(hits[0])
	}
	s.complain("Option %s is ambiguous (%s)", name, strings.Join(hits, ", "))
	return nil
}

// take stores the value of an option. If an option is repeated, the last value counts,
// except for lists.
func (s *scanner) take(o *Option, value string) {
	if o.isList() {
		s.given.values[o.Name] = append(s.given.values[o.Name], value)
		return
	}
	s.given.values[o.Name] = []string{value}
}

func (o *Option) isList() bool { return o.Kind == Array || o.List }
