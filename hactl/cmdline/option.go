package cmdline

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"pveha/cfgparse"
	"pveha/internal/platform"
)

// Kind is the type of an option's value.
type Kind string

// The types of values.
const (
	String  Kind = "string"
	Boolean Kind = "boolean"
	Integer Kind = "integer"
	Array   Kind = "array"
)

// Option is one option, or one argument, of a command.
type Option struct {
	Name     string
	Kind     Kind
	Help     string
	TypeText string // values as shown by help; "" to derive them from the other fields
	Default  string // default as shown by help
	Required bool
	Enum     []string
	Natural  bool // an integer >= 0
	MaxChars int  // maximum number of characters; 0: unlimited
	List     bool // several values, separated by commas, semicolons or white space
	Path     bool // the name of a file: its bytes are not converted
	// Check is an additional check of the value, or of each item of a list.
	Check func(string) error
	// Normal turns other spellings of the value, or of each item of a list, into the one that is checked and used.
	Normal   func(string) (string, error)
	Complete string // what completion proposes: see Program.Complete
	Needs    string // a boolean option that must be on if this one is given
	OrNeeds  string // an option that does as well as Needs
	New      bool   // not in the Perl command, or added to a new one later: it has no short form
	// OnlyOn is the platform on which the option has an effect, or "" for all. Elsewhere it is accepted, but neither
	// help nor completion shows it.
	OnlyOn platform.Name
	// Standalone makes a call standalone in which this boolean option is on: see [Command].
	Standalone bool
}

// applies reports whether the option has an effect on this platform.
func (o *Option) applies() bool { return o.OnlyOn == "" || o.OnlyOn == platform.Current() }

// ExtraArgs is the name of the option that takes all remaining arguments.
const ExtraArgs = "extra-args"

// formatOptions are the options of tabular commands that set the output format.
var formatOptions = []Option{
	{
		Name: formatOption, Kind: String, Help: "Output format.", Default: "text", Enum: formats,
	},
	{Name: "noheader", Kind: Boolean, Help: "Do not show column headers (for 'text' format).", Default: "0"},
	{Name: "noborder", Kind: Boolean, Help: "Do not draw borders (for 'text' format).", Default: "0"},
	{Name: "quiet", Kind: Boolean, Help: "Suppress printing results."},
	{Name: "human-readable", Kind: Boolean, Help: "Call output rendering functions to produce human readable text.", Default: "1"},
}

func isFormatOption(name string) bool {
	return slices.ContainsFunc(formatOptions, func(o Option) bool { return o.Name == name })
}

var patternInteger = regexp.MustCompile(`^[+-]?[0-9]+\n?$`)

// normal returns a value in its normal spelling.
func (o *Option) normal(value string) (string, error) {
	if !o.List {
		return o.Normal(value)
	}
	items := cfgparse.SplitList(value)
	for i, item := range items {
		var err error
		if items[i], err = o.Normal(item); err != nil {
			return value, err
		}
	}
	return strings.Join(items, ","), nil
}

// verify returns the problem with a value, or "".
func (o *Option) verify(value string) string {
	if o.Kind == Integer && !patternInteger.MatchString(value) {
		return fmt.Sprintf("type check ('integer') failed - got '%s'", value)
	}
	if o.Check != nil {
		items := []string{value}
		if o.List {
			items = cfgparse.SplitList(value)
		}
		for _, item := range items {
			if err := o.Check(item); err != nil {
				return "invalid format - " + err.Error() + "\n"
			}
		}
	}
	if o.MaxChars > 0 && utf8.RuneCountInString(value) > o.MaxChars {
		return fmt.Sprintf("value may only be %d characters long", o.MaxChars)
	}
	if o.Natural {
		if n, err := strconv.ParseFloat(strings.TrimSuffix(value, "\n"), 64); err == nil && n < 0 {
			return "value must have a minimum value of 0"
		}
	}
	if len(o.Enum) > 0 && !slices.Contains(o.Enum, value) {
		return fmt.Sprintf("value '%s' does not have a value in the enumeration '%s'", value, strings.Join(o.Enum, ", "))
	}
	return ""
}
