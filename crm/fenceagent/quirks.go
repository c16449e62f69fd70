package fenceagent

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// quirk describes behaviour of an agent that its metadata does not reveal.
type quirk struct {
	agents []string // without "fence_"
	// useless is the reason why an "off" from the agent never confirms fencing.
	useless string
	// vague means that the agent also reports "off" for other states. Its "off" confirms fencing
	// only if it reported "on" before and then switched the power; see [fence.Answer].
	vague bool
	// usesPlug means that the agent honours "plug" although it has the parameter "port_as_ip".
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

// ignoresPlug reports whether the agent controls a single machine per address. Such an agent
// ignores "plug" unless "port_as_ip" is set, in which case "plug" is the address
// (lib/fencing.py.py, process_input).
func (m *Metadata) ignoresPlug() bool { return m.Parameter(portAsIP) != nil && !m.quirk().usesPlug }

// useless returns an error if the agent cannot confirm that a node is off, whatever its options.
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

// misleading returns an error if these options could make the agent report "off" for a running
// node.
func (m *Metadata) misleading(options map[string]string) error {
	switch {
	case isOn(options[missingAsOff]):
		return errors.New("with 'missing_as_off' a wrong plug would count as proof that the node is off")
	case m.ignoresPlug() && options["plug"] != "" && !isOn(options[portAsIP]):
		return fmt.Errorf("%s ignores 'plug' and 'port': give the address as 'ip', and a UDP or TCP port as 'ipport'", m.Name)
	}
	return nil
}
