package fenceagent

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"pveha/crm/fence"
)

// input holds the options and files that are passed to one run of an agent.
type input struct {
	meta    *Metadata
	options map[string]string // by their name on standard input
	secrets []string

	// See hideSecrets.
	files    []*os.File
	wrappers map[helper]int // the descriptors of the scripts
	dir      string         // a temporary directory that close removes; "" for none
}

var (
	secretName = regexp.MustCompile(`pass|secret|token|key|community|hexadecimal_kg`)
	// With these an agent logs its whole dialogue with the device, hides its errors, or
	// prints a text and succeeds without doing anything.
	withheld = []string{"verbose", "verbose_level", "debug_file", "quiet", "help", "version"}
)

// Withheld reports whether a parameter is never passed on to the agent.
func (p *Parameter) Withheld() bool { return slices.Contains(withheld, p.Name) }

// UnknownParameterError is returned for an argument KEY=VALUE that the agent does not know.
type UnknownParameterError struct {
	Key   string
	Known []string
}

func (e *UnknownParameterError) Error() string { return fmt.Sprintf("unknown parameter '%s'", e.Key) }

var (
	errDashes = errors.New("options are written without dashes, and with '=' before the value: 'a=ADDRESS' or 'ip=ADDRESS'")
	errSpaces = errors.New("there must be no space before or after '='")
)

// Option translates one argument of fence.cfg. An unknown argument is an error, because the agent
// would ignore it and might then switch the wrong outlet. A secret that cannot be hidden from other
// users is an error too.
func (m *Metadata) Option(arg string) (p *Parameter, value string, err error) {
	key, value, hasValue := strings.Cut(arg, "=")
	p = m.Parameter(key)
	switch {
	case strings.IndexAny(key, "-–—") == 0:
		return nil, "", errDashes
	case key == "" && hasValue:
		return nil, "", errSpaces
	case p == nil && hasValue:
		return nil, "", &UnknownParameterError{key, m.Names()}
	case p == nil: // the error omits the word, which may be part of a password
		return nil, "", errors.New("a word without '=' is not a known flag: a value with spaces needs quotes")
	case strings.ContainsAny(value, "\r\n\x00"):
		return nil, "", fmt.Errorf("the value of '%s' has a line break or a null byte", p.Name)
	case !hasValue && p.Content.Type != "boolean":
		return nil, "", fmt.Errorf("parameter '%s' needs a value", p.Name)
	case !hasValue:
		value = "1"
	case p.Name == bmcKey:
		_, err = quoteBMCKey(value)
	case m.Name == "fence_vmware" && strings.HasPrefix(p.Name, "password"):
		err = errors.New("this agent would show the password to all users: use fence_vmware_rest or fence_vmware_soap")
	}
	return p, value, err
}

// options translates the arguments of fence.cfg into agent options. The last occurrence wins, so a
// connection overrides its device. A disabled flag is omitted, because most agents only test
// whether a flag is present.
func (m *Metadata) options(args []string) (options map[string]string, errs []error) {
	options = map[string]string{}
	for _, arg := range args {
		switch p, value, err := m.Option(arg); {
		case errors.Is(err, errDashes), errors.Is(err, errSpaces):
			return options, []error{err} // errors in the neighbouring words would only follow from this one
		case err != nil:
			errs = append(errs, err)
		case p.Withheld(), p.Content.Type == "boolean" && !isOn(value) && !isOn(p.Content.Default):
			delete(options, p.Name)
		default:
			options[p.Name] = value
		}
	}
	return options, errs
}

// newInput translates a call. An action in fence.cfg is replaced by that of the call.
func newInput(meta *Metadata, call fence.Call) (*input, error) {
	options, errs := meta.options(call.Args)
	if errs != nil {
		return nil, errs[0]
	}
	in := &input{meta: meta, options: options, wrappers: map[helper]int{}}
	for name, value := range options {
		if secretName.MatchString(name) {
			in.secrets = append(in.secrets, value)
		}
	}
	in.options["action"] = string(call.Action)
	return in, nil
}

// text returns the standard input for the agent with this process ID.
func (in *input) text(pid int) string {
	for h, fd := range in.wrappers {
		in.options[h.parameter] = fmt.Sprintf("%s/proc/%d/fd/%d", h.prefix, pid, fd)
	}
	var b strings.Builder
	for _, name := range slices.Sorted(maps.Keys(in.options)) {
		value := in.options[name]
		if value != strings.TrimSpace(value) || strings.HasPrefix(value, `"`) {
			value = `"` + value + `"` // agents remove white space, and then one pair of quotes
		}
		b.WriteString(name + "=" + value + "\n")
	}
	return b.String()
}

func (in *input) close() {
	for _, f := range in.files {
		_ = f.Close() // it exists only in memory
	}
	_ = os.RemoveAll(in.dir) // it has only a link
}
