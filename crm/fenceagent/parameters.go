package fenceagent

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// This file has what a program that writes fence.cfg must know about the parameters of an agent.

// scriptSuffix ends the name of a parameter whose value is a command that prints a secret.
const scriptSuffix = "_script"

// IsFlag reports whether the parameter is only on or off.
func (p *Parameter) IsFlag() bool { return p.Content.Type == "boolean" }

// IsScript reports whether the value of the parameter is a command that prints a secret.
func (p *Parameter) IsScript() bool { return strings.HasSuffix(p.Name, scriptSuffix) }

// Choices returns the values that the parameter may have, or nil if it has no such list.
func (p *Parameter) Choices() (values []string) {
	for _, option := range p.Content.Options {
		values = append(values, option.Value)
	}
	return values
}

// Script returns the parameter that names a command to print the value of p, or nil. It takes precedence over p.
func (m *Metadata) Script(p *Parameter) *Parameter { return m.Parameter(p.Name + scriptSuffix) }

// Printed returns the parameter whose value a script prints, or nil.
func (m *Metadata) Printed(script *Parameter) *Parameter {
	if !script.IsScript() {
		return nil
	}
	return m.Parameter(strings.TrimSuffix(script.Name, scriptSuffix))
}

// namesFile matches the parameters that only say where a secret is.
var namesFile = regexp.MustCompile(`_(file|path|script)$|^tlskey$`)

// IsSecret reports whether the value of a parameter is a password, a key or the like.
func (m *Metadata) IsSecret(p *Parameter) bool {
	isReservationKey := m.usesReservations() && strings.HasPrefix(p.Name, "key")
	if p.IsFlag() || isReservationKey || namesFile.MatchString(p.Name) {
		return false
	}
	return secretName.MatchString(strings.ToLower(p.Name))
}

// usesReservations is true for fence_scsi and fence_mpath, which identify a node by a key.
func (m *Metadata) usesReservations() bool {
	return m.Parameter("devices") != nil && m.Parameter("key") != nil
}

// Selector returns the parameter that tells the nodes of one device apart: the address of a BMC, or the plug of a
// power switch. It returns nil if the agent has neither.
func (m *Metadata) Selector() *Parameter {
	if plug := m.Parameter("plug"); plug != nil && !m.ignoresPlug() {
		return plug
	}
	return m.Parameter("ip")
}

// Offered reports whether there is any reason to set a parameter in fence.cfg.
func (m *Metadata) Offered(p *Parameter) bool {
	switch {
	case p.Deprecated, p.Withheld():
		return false
	case p.Name == "action", p.Name == missingAsOff:
		return false
	case m.ignoresPlug():
		return !slices.Contains([]string{"plug", "plug_separator", portAsIP}, p.Name)
	}
	return true
}

// Needed is [Metadata.Missing], and also returns the address of a BMC. The agents do not declare that as required,
// because "port_as_ip" can replace it.
func (m *Metadata) Needed(args []string) []string {
	names := m.Missing(args)
	options, _ := m.options(args)
	lacksAddress := m.ignoresPlug() && options["ip"] == "" && !isOn(options[portAsIP])
	if lacksAddress && m.Parameter("ip") != nil && !slices.Contains(names, "ip") {
		names = append(names, "ip")
	}
	return names
}

// Useless returns an error if the agent cannot confirm that a node is off, whatever its options.
func (m *Metadata) Useless() error { return m.useless() }

var wholeNumber = regexp.MustCompile(`^[0-9]+$`)

// Verify checks a value against the type of the parameter. The error does not quote the value.
func (p *Parameter) Verify(value string) error {
	choices := p.Choices()
	isValue := func(choice string) bool { return strings.EqualFold(choice, value) }
	switch {
	case p.IsFlag() && !isOn(value) && !isOff(value):
		return errors.New("must be 1 or 0")
	case p.Content.Type == "integer" && !wholeNumber.MatchString(value):
		return errors.New("must be a whole number")
	case p.Content.Type == "second" && !wholeNumber.MatchString(value): // lib/fencing.py.py, _get_opts_with_invalid_types
		return errors.New("must be a number of seconds, without a fraction")
	case choices != nil && !slices.ContainsFunc(choices, isValue):
		return fmt.Errorf("must be one of: %s", strings.Join(choices, ", "))
	}
	return nil
}

// FlagValue returns "1" or "0" for any spelling of a flag's value.
func FlagValue(value string) string {
	if isOn(value) {
		return "1"
	}
	return "0"
}
