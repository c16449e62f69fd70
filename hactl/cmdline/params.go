package cmdline

import (
	"maps"
	"slices"
	"strings"

	"pveha/cfgparse"
	"pveha/internal/perljson"
)

// Params has the valid options and arguments of a call. Booleans are "1" and "0".
type Params struct {
	Extra []string // the arguments of the option ExtraArgs

	values map[string]string
}

// Get returns the value of an option, "" if it was not given.
func (p Params) Get(name string) string { return p.values[name] }

// Has reports whether an option was given.
func (p Params) Has(name string) bool {
	_, ok := p.values[name]
	return ok
}

// Flag reports whether a boolean option was given as true.
func (p Params) Flag(name string) bool { return p.values[name] == "1" }

// Except returns the given options, except for those with these names and those that choose a format.
func (p Params) Except(names ...string) map[string]string {
	rest := maps.Clone(p.values)
	maps.DeleteFunc(rest, func(name, _ string) bool {
		return slices.Contains(names, name) || name == jsonOption || name == formatOption
	})
	return rest
}

// Without returns the same call without the options of these names.
func (p Params) Without(names ...string) Params { return Params{p.Extra, p.Except(names...)} }

const failedVerification = "Parameter verification failed."

// UsageError is returned when the arguments of a call are invalid. The program then
// shows the synopsis of the command.
type UsageError struct {
	Text     string            // in one line
	Problems map[string]string // by option
	Below    string            // lines that follow the synopsis
}

func (e *UsageError) Error() string {
	var b strings.Builder
	b.WriteString("400 " + e.Text + "\n")
	for _, name := range slices.Sorted(maps.Keys(e.Problems)) {
		b.WriteString(name + ": " + e.Problems[name] + "\n")
	}
	return b.String()
}

// Misuse returns a UsageError that is not about a single option.
func Misuse(text string) error { return &UsageError{Text: text} }

// Parse reads the arguments of a command and checks them. Errors about single options
// go to warn; the returned error is a *UsageError. The arguments have the given
// character set, the values are UTF-8.
func (c *Command) Parse(args []string, charset Charset, warn func(string)) (Params, error) {
	g, ok := c.scan(args, warn)
	if !ok {
		return Params{}, &UsageError{Text: "unable to parse option", Below: g.below}
	}
	p := Params{values: map[string]string{}}
	rest := g.rest
	if c.Lead != "" && len(rest) > len(c.Args) {
		g.values[c.Lead], rest = rest[:1], rest[1:]
	}
	for _, name := range c.Args {
		switch {
		case name == ExtraArgs:
			p.Extra, rest = rest, nil
		case len(rest) == 0 && c.Option(name).Required:
			return Params{}, Misuse("not enough arguments")
		case len(rest) > 0:
			g.values[name], rest = rest[:1], rest[1:]
		}
	}
	if len(rest) > 0 {
		return Params{}, Misuse("too many arguments")
	}
	for name, values := range g.values {
		value := strings.Join(values, ",")
		if !c.Option(name).Path {
			value = charset.decode(value)
		}
		if c.Option(name).Kind == Boolean {
			on, ok := cfgparse.ParseBool(value)
			if !ok && value != "" {
				return Params{}, Misuse("unable to parse boolean option")
			}
			value = perljson.Digit(on || value == "")
		}
		p.values[name] = value
	}
	if err := c.check(p); err != nil {
		return p, err
	}
	return p, c.settleFormat(p)
}

// Positional returns the arguments that are not options, or nil if an option is not understood.
func (c *Command) Positional(args []string) []string {
	g, ok := c.scan(args, func(string) {})
	if !ok {
		return nil
	}
	return g.rest
}

// check checks the values. It skips the options for the output format, as the Perl
// commands do.
func (c *Command) check(p Params) error {
	problems := map[string]string{}
	verify(c.Options, "", p, problems)
	if c.ByType != nil {
		c.checkType(p, problems)
	}
	if len(problems) > 0 {
		return &UsageError{Text: failedVerification, Problems: problems}
	}
	for _, o := range c.Options {
		isAllowed := o.Needs == "" || p.Flag(o.Needs) || p.Flag(o.OrNeeds)
		if p.Has(o.Name) && !isAllowed {
			return Misuse("--" + o.Name + " needs " + eitherOption(o.Needs, o.OrNeeds))
		}
	}
	return nil
}

// verify adds the problems with some options to problems, by option name with a prefix.
func verify(options []Option, prefix string, p Params, problems map[string]string) {
	for i := range options {
		o := &options[i]
		value, ok := p.values[o.Name]
		switch {
		case !ok && o.Required:
			problems[prefix+o.Name] = "property is missing and it is not optional"
		case ok:
			var err error
			if o.Normal != nil {
				value, err = o.normal(value)
				p.values[o.Name] = value
			}
			if err != nil {
				problems[prefix+o.Name] = err.Error()
			} else if problem := o.verify(value); problem != "" {
				problems[prefix+o.Name] = problem
			}
		}
	}
}

// checkType checks the options that depend on the type, and rejects those of other
// types.
func (c *Command) checkType(p Params, problems map[string]string) {
	allowed := slices.Clone(c.Options)
	for _, v := range c.ByType {
		if v.Type == p.Get("type") {
			allowed = append(allowed, v.Options...)
			verify(v.Options, "oneOf["+v.Type+"].", p, problems)
		}
	}
	for name := range p.values {
		if !isFormatOption(name) && !slices.ContainsFunc(allowed, func(o Option) bool { return o.Name == name }) {
			problems[name] = "property is not defined in schema and the schema does not allow additional properties"
		}
	}
}
