package fenceagent

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"pveha/cfgparse/hacfg"
)

// Mistake is a setting that is evidently wrong. A command refuses to save it. Unlike a [Fault], it leaves the device in
// use, because earlier releases have accepted it.
type Mistake struct {
	Node      string // whose connection has it; "" for the line of the device
	Parameter string
	Text      string // follows the name of the parameter; never contains a value, which could be a password

	value string // tells one wrong value from another
}

func (m Mistake) String() string { return "'" + m.Parameter + "' " + m.Text }

// Hosts are the nodes of the cluster, and their known addresses.
type Hosts struct {
	Nodes     []string
	Addresses map[string][]netip.Addr
}

// Mistakes returns the mistakes in a part and in its connections.
func (m *Metadata) Mistakes(part *hacfg.FencePart, hosts Hosts) []Mistake {
	found := m.wrongValues("", part.Args)
	for _, node := range slices.Sorted(maps.Keys(part.Nodes)) {
		found = append(found, m.wrongValues(node, part.Nodes[node])...)
		options, errs := m.options(slices.Concat(part.Args, part.Nodes[node]))
		if errs != nil {
			continue // that is a fault
		}
		found = append(found, m.wrongTargets(node, options, hosts)...)
		for _, name := range m.missingLogin(options) {
			found = append(found, Mistake{Node: node, Parameter: name, Text: "is missing, so " + part.Agent + " cannot log in"})
		}
	}
	return found
}

// wrongValues checks each value of one line by itself. [Metadata.Advice] covers the flags and the action.
func (m *Metadata) wrongValues(node string, args []string) (found []Mistake) {
	options, _ := m.options(args)
	for _, name := range slices.Sorted(maps.Keys(options)) {
		p, value := m.Parameter(name), options[name]
		if p.IsFlag() || name == "action" || value == "" {
			continue
		}
		if err := m.verify(p, value); err != nil {
			found = append(found, Mistake{Node: node, Parameter: name, Text: err.Error(), value: value})
		}
	}
	return found
}

// maxIPMIUser is the longest user name that ipmitool accepts, in bytes.
const maxIPMIUser = 16

// verify is [Parameter.Verify], with what the metadata does not say about the usual parameters.
func (m *Metadata) verify(p *Parameter, value string) error {
	switch {
	case p.Name == "ip":
		return m.verifyAddress(value)
	case p.Name == "ipport" && !isPort(value):
		return errors.New("must be a port from 1 to 65535")
	case p.Name == "username" && m.usesIPMI() && len(value) > maxIPMIUser:
		return fmt.Errorf("must not be longer than %d bytes with IPMI", maxIPMIUser)
	}
	return p.Verify(value)
}

// wrongTargets finds a connection that leads to the node itself instead of its device, or that names another node.
func (m *Metadata) wrongTargets(node string, options map[string]string, hosts Hosts) (found []Mistake) {
	t := m.target(options)
	isHost := func(address netip.Addr) bool { return address.Unmap().String() == t.host }
	isNodeItself := strings.EqualFold(options["ip"], node) || slices.ContainsFunc(hosts.Addresses[node], isHost)
	sharesAddress := m.isOneOf("amt", "amt_ws") // Intel AMT answers at the address of its machine
	if isNodeItself && !sharesAddress {
		text := fmt.Sprintf("is the address of node '%s' itself, and must be that of its BMC or power switch", node)
		found = append(found, Mistake{Node: node, Parameter: "ip", Text: text})
	}
	for _, other := range hosts.Nodes {
		namesOther := plain(other) != plain(node) && slices.Contains(t.plugs, plain(other))
		if namesOther && !wholeNumber.MatchString(other) {
			text := fmt.Sprintf("names node '%s', which would be switched off instead of '%s'", other, node)
			found = append(found, Mistake{Node: node, Parameter: "plug", Text: text})
		}
	}
	return found
}

// TestHint says what to check after a failed test of a device.
func (m *Metadata) TestHint() string {
	switch {
	case m.isOneOf("sbd"):
		return "check that the disks in 'devices' are initialized for sbd, and that each node has a slot there"
	case m.usesReservations():
		return "check the disks in 'devices', and that each node has registered its key"
	case m.usesSNMP():
		return "check the address, the plug, the SNMP version, and the community or the login"
	case m.Parameter("ip") == nil:
		return "check the settings of the device"
	}
	return "check the address, the user name and the password"
}

// isOneOf reports whether the agent has one of these names, which lack "fence_".
func (m *Metadata) isOneOf(agents ...string) bool {
	return slices.Contains(agents, strings.TrimPrefix(m.Name, "fence_"))
}

func (m *Metadata) usesIPMI() bool { return m.Parameter("lanplus") != nil }

func (m *Metadata) usesSNMP() bool { return m.Parameter("snmp_version") != nil }
