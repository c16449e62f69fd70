package fenceconfig

import (
	"cmp"
	"slices"
	"strings"

	"pveha/crm/fenceagent"
)

// InstalledAgent is an entry in the list of agents. Scripts read its JSON form.
type InstalledAgent struct {
	Name string `json:"agent"`
	// Hardware is known only for the usual agents. To ask all agents for their descriptions would take many seconds.
	Hardware string `json:"hardware,omitempty"`
}

// usualAgents are listed first.
var usualAgents = []InstalledAgent{
	{"fence_ipmilan", "BMC with IPMI"},
	{"fence_redfish", "BMC with Redfish"},
	{"fence_idrac", "Dell iDRAC, with IPMI"},
	{"fence_ilo5", "HPE iLO 5, with IPMI"},
	{"fence_ilo4", "HPE iLO 4, with IPMI"},
	{"fence_imm", "Lenovo or IBM IMM, with IPMI"},
	{"fence_apc_snmp", "APC power switch, with SNMP"},
	{"fence_eaton_snmp", "Eaton power switch, with SNMP"},
	{"fence_pve", "node that is a VM of another cluster"},
}

// ListAgents orders the names of the installed agents, and describes the usual ones.
func ListAgents(names []string) []InstalledAgent {
	agents := slices.DeleteFunc(slices.Clone(usualAgents), func(usual InstalledAgent) bool {
		return !slices.Contains(names, usual.Name)
	})
	for _, name := range names {
		if !slices.ContainsFunc(usualAgents, func(usual InstalledAgent) bool { return usual.Name == name }) {
			agents = append(agents, InstalledAgent{Name: name})
		}
	}
	return agents
}

// Agent has what is needed to fill in the settings of a device. Scripts read its JSON form.
type Agent struct {
	Name        string           `json:"agent"`
	Description string           `json:"description"`
	Parameters  []AgentParameter `json:"parameters"` // the advanced ones last
}

// AgentParameter is a parameter of an agent.
type AgentParameter struct {
	Name        string   `json:"name"`
	Label       string   `json:"label"`
	Type        string   `json:"type"` // as in the metadata: string, boolean, integer, second or select
	Description string   `json:"description"`
	Default     string   `json:"default,omitempty"`
	Choices     []string `json:"choices,omitempty"`
	Required    bool     `json:"required,omitempty"`
	Secret      bool     `json:"secret,omitempty"`
	PerNode     bool     `json:"per_node,omitempty"` // it tells the nodes of a device apart
	Advanced    bool     `json:"advanced,omitempty"` // it is neither required nor usual
}

type usualParameter struct{ name, label string }

// usualParameters are in the order of a form.
var usualParameters = []usualParameter{
	{"ip", "Address"},
	{"plug", "Plug"},
	{"username", "User name"},
	{"password", "Password"},
	{"lanplus", "IPMI 2.0"},
	{"snmp_version", "SNMP version"},
	{"community", "Community"},
	{"ssl_insecure", "Skip TLS check"},
	{"systems_uri", "System URI"},
}

// DescribeAgent returns the parameters of an agent that are of use in fence.cfg, each under its current name.
func DescribeAgent(name string, meta *fenceagent.Metadata) Agent {
	agent := Agent{Name: name, Description: meta.Summary}
	needed := meta.Needed(nil)
	for i := range meta.Parameters {
		p := &meta.Parameters[i]
		if !meta.Offered(p) {
			continue
		}
		parameter := AgentParameter{
			Name: p.Name, Label: p.Name, Type: cmp.Or(p.Content.Type, "string"), Description: strings.Join(strings.Fields(p.Summary), " "),
			Default: p.Content.Default, Choices: p.Choices(),
			Required: slices.Contains(needed, p.Name), Secret: meta.IsSecret(p), PerNode: p == meta.Selector(),
		}
		if p.IsFlag() {
			parameter.Default = fenceagent.FlagValue(p.Content.Default)
		}
		if at := usualPlace(p.Name); at < len(usualParameters) {
			parameter.Label = usualParameters[at].label
		} else {
			isOnlyCredential := parameter.Secret && meta.Parameter("password") == nil
			parameter.Advanced = !p.Required && !isOnlyCredential
		}
		parameter.clarify(name)
		agent.Parameters = append(agent.Parameters, parameter)
	}
	slices.SortStableFunc(agent.Parameters, func(a, b AgentParameter) int { return a.place() - b.place() })
	return agent
}

// usualPlace returns the index in usualParameters, or their number for any other parameter.
func usualPlace(name string) int {
	if at := slices.IndexFunc(usualParameters, func(usual usualParameter) bool { return usual.name == name }); at >= 0 {
		return at
	}
	return len(usualParameters)
}

func (p AgentParameter) place() int {
	if p.Advanced {
		return len(usualParameters) + 1
	}
	return usualPlace(p.Name)
}
