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

// input is what an agent gets.
type input struct {
	meta    *Metadata
	options map[string]string // by their name on standard input
	secrets []string

	// See hideSecrets.
	files    []*os.File
	wrappers map[helper]int // the descriptors of the scripts
	folder   string         // to remove in the end; "" for none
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
type UnknownParameterError struct{ Key string }

func (e *UnknownParameterError) Error() string { return fmt.Sprintf("unknown parameter '%s'", e.Key) }

// Option translates one argument of fence.cfg. An unknown one is an error: the agent would
// skip it, and might then switch another outlet. So is a secret that cannot be hidden.
func (m *Metadata) Option(arg string) (p *Parameter, value string, err error) {
	key, value, hasValue := strings.Cut(arg, "=")
	switch p = m.Parameter(key); {
	case p == nil && hasValue:
		return nil, "", &UnknownParameterError{key}
	case p == nil: // it is not quoted, as it may be the rest of a password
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

// newInput translates a call. Of two arguments the later counts, so a connection overrides
// its device. An action in fence.cfg is replaced by that of the call.
func newInput(meta *Metadata, call fence.Call) (*input, error) {
	in := &input{meta: meta, options: map[string]string{}, wrappers: map[helper]int{}}
	for _, arg := range call.Args {
		p, value, err := meta.Option(arg)
		if err != nil {
			return nil, err
		}
		if !p.Withheld() {
			in.options[p.Name] = value
		}
		if secretName.MatchString(p.Name) {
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
	_ = os.RemoveAll(in.folder) // it has only a link
}
