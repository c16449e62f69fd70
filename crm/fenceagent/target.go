package fenceagent

import (
	"cmp"
	"net/netip"
	"regexp"
	"slices"
	"strings"
)

// target identifies the machine or outlets that an agent call switches, normalized so that two
// calls can be compared.
type target struct {
	host  string            // or the name of an agent that has no address
	port  string            // "" for the usual one
	plugs []string          // nil means all plugs of the host
	scope map[string]string // other parameters that select something
}

var (
	// selectors are all parameters of fence-agents 4.12, beside address and plug, that choose
	// among machines.
	selectors = []string{
		"target", "systems_uri", "switch", "managed", "suborg", "vmware_datacenter", "session_url", "auth_url", "crosscableip",
		"cloud", "region", "zone", "project", "project_name", "namespace", "kubeconfig", "instance", "resourceGroup", "subscriptionId",
	}
	// selectsNothing matches parameters that do not select a machine. For a third-party agent
	// without "plug", any other parameter except a flag or a secret is assumed to select one.
	selectsNothing = regexp.MustCompile(`^(action|ip|ipport|user.*|login|delay|retry.*|.*_(timeout|wait|sleep|path))$`)
	// usualPorts are those at which one BMC or switch answers: SSH, Telnet, HTTP, SNMP, HTTPS, IPMI.
	usualPorts = []string{"22", "23", "80", "161", "443", "623"}
)

// commonMetadata stands in for an agent that has not described itself. It has the names that
// the library of the agents gives to address and plug.
func commonMetadata(agent string) *Metadata {
	m := &Metadata{Name: agent, Parameters: []Parameter{{Name: "ip", Obsoletes: "ipaddr"}, {Name: "ipport"}, {Name: "plug", Obsoletes: "port"}}}
	for i, short := range []string{"-a", "-u", "-n"} {
		m.Parameters[i].Getopt.Mixed = short
	}
	return m
}

// target returns what the agent switches with these options.
func (m *Metadata) target(options map[string]string) target {
	value := func(name string) string {
		if p := m.Parameter(name); p != nil {
			return cmp.Or(options[p.Name], p.Content.Default)
		}
		return ""
	}
	host, plug := value("ip"), cmp.Or(value("uuid"), value("plug"))
	switch {
	case isOn(options[portAsIP]):
		host, plug = cmp.Or(plug, host), ""
	case m.ignoresPlug():
		plug = ""
	case m.Parameter("devices") != nil: // fence_scsi and fence_mpath prefer the key
		plug = cmp.Or(value("key"), plug)
	}
	t := target{host: cmp.Or(plainHost(host), m.Name), port: plain(value("ipport")), scope: map[string]string{}}
	if p := m.Parameter("ipport"); p != nil && t.port == p.Content.Default || slices.Contains(usualPorts, t.port) {
		t.port = ""
	}
	if m.Parameter("plug") != nil && !m.ignoresPlug() && !isOn(options[portAsIP]) { // a missing plug becomes "", which matches no named plug
		for one := range strings.SplitSeq(plug, cmp.Or(value("plug_separator"), ",")) {
			t.plugs = append(t.plugs, plain(one))
		}
	}
	for _, p := range m.Parameters {
		own := m.Parameter("plug") == nil && p.Content.Type != "boolean" && !selectsNothing.MatchString(p.Name) && !secretName.MatchString(p.Name)
		if own || slices.Contains(selectors, p.Name) {
			t.scope[p.Name] = strings.TrimRight(plain(value(p.Name)), "/")
		}
	}
	return t
}

var leadingZeros = regexp.MustCompile(`\b0+([0-9])`)

// plain normalizes a name or a number: letter case, surrounding space and leading zeros.
func plain(text string) string {
	return leadingZeros.ReplaceAllString(strings.ToLower(strings.TrimSpace(text)), "$1")
}

func plainHost(host string) string {
	host = plain(strings.Trim(host, "[]."))
	if address, err := netip.ParseAddr(host); err == nil {
		return address.Unmap().String()
	}
	return host
}

// overlaps reports whether two calls may switch the same machine. A selector that one call leaves
// unset is assumed to match any value in the other.
func (t target) overlaps(other target) bool {
	for name, value := range t.scope {
		if value != "" && other.scope[name] != "" && value != other.scope[name] {
			return false
		}
	}
	shared := slices.ContainsFunc(t.plugs, func(plug string) bool { return slices.Contains(other.plugs, plug) })
	return t.host == other.host && t.port == other.port && (shared || t.plugs == nil || other.plugs == nil)
}
