package fenceagent

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// quirk is what the metadata of an agent does not tell.
type quirk struct {
	agents []string // without "fence_"
	// useless says why no "off" of the agent is proof.
	useless string
	// vague means that it also says "off" for states that are not off. Its "off" is proof only
	// after it has said "on" and has switched, see [fence.Answer].
	vague bool
	// usesPlug means that it uses "plug" although it has "port_as_ip".
	usesPlug bool
}

// quirks are from get_power_status in the files named, below agents/ of fence-agents.
var quirks = []quirk{
	{agents: []string{"dummy"}, useless: "it switches nothing"},                                // dummy/fence_dummy.py
	{agents: []string{"crosslink"}, useless: "it says 'off' when a ping gets no answer"},       // crosslink/fence_crosslink.py
	{agents: []string{"virsh"}, vague: true},                                                   // virsh/fence_virsh.py: any unknown output
	{agents: []string{"vmware_rest", "vmware_soap", "amt"}, vague: true},                       // their directories: a suspended machine
	{agents: []string{"ilo_ssh", "ilo3_ssh", "ilo4_ssh", "ilo5_ssh", "ilo6_ssh"}, vague: true}, // ilo_ssh/: all but "enabled"
	{agents: []string{"apc_snmp", "tripplite_snmp", "ipdu", "emerson"}, vague: true},           // their directories: all but "on"
	{agents: []string{"powerman", "vmware"}, usesPlug: true},                                   // their directories
}

func (m *Metadata) quirk() quirk {
	for _, q := range quirks {
		if slices.Contains(q.agents, strings.TrimPrefix(m.Name, "fence_")) {
			return q
		}
	}
	return quirk{}
}

// isOn reports whether the agents take a value for "true" (lib/fencing.py.py, _parse_input_stdin).
func isOn(value string) bool {
	return slices.Contains([]string{"1", "yes", "on", "true"}, strings.ToLower(value))
}

func isOff(value string) bool {
	return slices.Contains([]string{"0", "no", "off", "false"}, strings.ToLower(value))
}

// Parameters that most agents have from their library.
const (
	missingAsOff = "missing_as_off"
	portAsIP     = "port_as_ip"
)

// ignoresPlug reports whether the agent has one machine for each address. It then takes "plug"
// only as the address, and only with "port_as_ip" (lib/fencing.py.py, process_input).
func (m *Metadata) ignoresPlug() bool { return m.Parameter(portAsIP) != nil && !m.quirk().usesPlug }

// useless returns why the agent proves nothing with any options, or nil.
func (m *Metadata) useless() error {
	why := m.quirk().useless
	if p := m.Parameter(missingAsOff); p != nil && isOn(p.Content.Default) { // zvm/fence_zvmip.py; a 0 does not help
		why = "it says 'off' for a plug that does not exist"
	}
	if why == "" {
		return nil
	}
	return fmt.Errorf("%s cannot prove that a node is off: %s", m.Name, why)
}

// misleading returns why the answers of the agent prove nothing with these options, or nil.
func (m *Metadata) misleading(options map[string]string) error {
	switch {
	case isOn(options[missingAsOff]):
		return errors.New("with 'missing_as_off' a wrong plug would count as proof that the node is off")
	case m.ignoresPlug() && options["plug"] != "" && !isOn(options[portAsIP]):
		return fmt.Errorf("%s ignores 'plug' and 'port': give the address as 'ip', and a UDP or TCP port as 'ipport'", m.Name)
	}
	return nil
}
