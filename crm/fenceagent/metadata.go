package fenceagent

import (
	"context"
	"encoding/xml"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"pveha/crm/fence"
)

// Metadata is what an agent says about itself with "-o metadata".
type Metadata struct {
	Name       string      `xml:"name,attr"`
	Summary    string      `xml:"shortdesc,attr"`
	Parameters []Parameter `xml:"parameters>parameter"`
	Actions    []struct {
		Name string `xml:"name,attr"`
	} `xml:"actions>action"`

	path string
}

// Parameter is an option of an agent.
type Parameter struct {
	Name       string `xml:"name,attr"` // on standard input
	Required   bool   `xml:"required,attr"`
	Deprecated bool   `xml:"deprecated,attr"`
	Obsoletes  string `xml:"obsoletes,attr"` // its former name
	Summary    string `xml:"shortdesc"`
	Getopt     struct {
		Mixed string `xml:"mixed,attr"` // on the command line: "-a, --ip=[ip]"
	} `xml:"getopt"`
	Content struct {
		Type    string `xml:"type,attr"`
		Default string `xml:"default,attr"`
		Options []struct {
			Value string `xml:"value,attr"`
		} `xml:"option"` // of the type "select"
	} `xml:"content"`
}

// describeTimeout limits the call for metadata, which touches no device.
const describeTimeout = 30 * time.Second

// agentName keeps fence.cfg from naming any other program, which would run as root.
var agentName = regexp.MustCompile(`^fence_[\w-]+$`)

// installed identifies a version of an agent.
type installed struct {
	path     string
	modified time.Time
}

// Describe returns the metadata of an agent. It returns an error if the agent is not installed, or
// lacks the action "off" or "status".
func (r *Runner) Describe(ctx context.Context, agent string) (*Metadata, error) {
	version, err := r.find(agent)
	if err != nil {
		return nil, err
	}
	if m := r.cached(version); m != nil {
		return m, nil
	}
	ctx, cancel := withTimeout(ctx, describeTimeout)
	defer cancel()
	m := &Metadata{path: version.path}
	result, err := program{path: version.path, args: []string{"-o", "metadata"}}.run(ctx)
	switch {
	case err != nil:
	case result.status != 0:
		err = result.failure(nil)
	default:
		err = xml.Unmarshal([]byte(result.stdout), m)
	}
	if err != nil {
		return nil, fmt.Errorf("%s does not describe itself with '-o metadata': %w", agent, err)
	}
	for _, action := range []fence.AgentAction{fence.Off, fence.Status} {
		if !m.can(string(action)) {
			return nil, fmt.Errorf("%s has no action '%s', so it cannot prove that a node is off", agent, action)
		}
	}
	r.described.Store(version, m)
	return m, nil
}

func (r *Runner) find(agent string) (installed, error) {
	if !agentName.MatchString(agent) {
		return installed{}, fmt.Errorf("'%s' is not the name of a fence agent, such as fence_ipmilan", agent)
	}
	for _, dir := range r.dirs() {
		path := filepath.Join(dir, agent)
		if info, err := os.Stat(path); err == nil {
			return installed{path, info.ModTime()}, nil
		}
	}
	return installed{}, fmt.Errorf("%s is not installed on this node: see the package %s (before Debian 13: fence-agents)", agent, debianPackage(agent))
}

// debianPackage returns the Debian package that contains an agent. Several agents are aliases of
// one program.
func debianPackage(agent string) string {
	name := strings.TrimPrefix(agent, "fence_")
	switch name {
	case "idrac", "ilo3", "ilo4", "ilo5", "imm", "ipmilanplus":
		name = "ipmilan"
	case "ilo3_ssh", "ilo4_ssh", "ilo5_ssh":
		name = "ilo_ssh"
	case "ilo":
		name = "ilo2"
	case "tripplite_snmp":
		name = "apc_snmp"
	}
	return "fence-agents-" + strings.ReplaceAll(name, "_", "-")
}

func (m *Metadata) can(action string) bool {
	for _, a := range m.Actions {
		if a.Name == action {
			return true
		}
	}
	return false
}

// LeavesRunning reports whether the agent only cuts a node off from its storage or network,
// like fence_scsi. Such agents cannot reboot.
func (m *Metadata) LeavesRunning() bool { return !m.can("reboot") }

// Fabric reports whether the agent does not switch power, see [fence.Answer].
func (m *Metadata) Fabric() bool { return m.LeavesRunning() || m.Name == "fence_sbd" }

// Parameter returns the parameter that a key of fence.cfg means, or nil. The key is a short
// or long option without dashes, or a current or former name on standard input.
func (m *Metadata) Parameter(key string) *Parameter {
	name := strings.ReplaceAll(key, "-", "_")
	for i := range m.Parameters {
		p := &m.Parameters[i]
		named := name == p.Name || name == p.Obsoletes || p.hasFlag(key)
		if named && !p.Deprecated && key != "" {
			return p
		}
	}
	return nil
}

// hasFlag reports whether key, with one or two dashes before it, is a command line option for the parameter.
func (p *Parameter) hasFlag(key string) bool {
	flags, _, _ := strings.Cut(p.Getopt.Mixed, "=")
	if !strings.Contains(flags, key) {
		return false // the usual case, which must be cheap because the CRM reviews the devices in every round
	}
	options := strings.Fields(strings.ReplaceAll(flags, ",", " "))
	return slices.Contains(options, "-"+key) || slices.Contains(options, "--"+key)
}

// Names returns the current names of all parameters.
func (m *Metadata) Names() (names []string) {
	for _, p := range m.Parameters {
		if !p.Deprecated {
			names = append(names, p.Name)
		}
	}
	return names
}

// Missing returns the required parameters that are not among the arguments of fence.cfg.
func (m *Metadata) Missing(args []string) (names []string) {
	given := map[*Parameter]bool{m.Parameter("action"): true}
	for _, arg := range args {
		key, _, _ := strings.Cut(arg, "=")
		given[m.Parameter(key)] = true
	}
	for i, p := range m.Parameters {
		if p.Required && !p.Deprecated && p.Content.Default == "" && !given[&m.Parameters[i]] {
			names = append(names, p.Name)
		}
	}
	return names
}
