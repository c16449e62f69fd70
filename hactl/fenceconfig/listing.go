package fenceconfig

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"

	"pveha/cfgparse"
	"pveha/crm/fenceagent"
)

// Listing is fence.cfg without its secrets. Scripts read its JSON form.
type Listing struct {
	// Digest is that of Devices, and of the count of hidden changes. A digest of the file would let a reader test guesses of a password.
	Digest  string   `json:"digest"`
	Devices []Device `json:"devices"` // in the order in which they are tried
	Nodes   []string `json:"nodes"`   // of the cluster
	// Problems are the lines that are not understood. While there is one, no device is used.
	Problems []string `json:"problems"`
}

// Device is a device, or one part of a device.
type Device struct {
	Name        string       `json:"device"`
	Agent       string       `json:"agent"`
	Settings    []Setting    `json:"settings"`
	Connections []Connection `json:"connections"`
	Problem     string       `json:"problem,omitempty"` // why it is unusable
}

// Connection is how a device reaches a node. Its settings override those of the device.
type Connection struct {
	Node     string    `json:"node"`
	Settings []Setting `json:"settings"`
	Problem  string    `json:"problem,omitempty"` // why it is unusable
}

// Setting is a parameter of an agent, under its current name.
type Setting struct {
	Name   string `json:"name"`
	Value  string `json:"value,omitempty"`  // "1" or "0" for a flag
	Hidden bool   `json:"hidden,omitempty"` // the value is left out, because it may be a secret
}

func (s Setting) String() string {
	if s.Hidden {
		return s.Name + "=(hidden)"
	}
	return assignment(s.Name, s.Value)
}

// List describes the devices.
func (f *File) List(cluster Cluster) Listing {
	l := Listing{Nodes: cluster.Nodes}
	faults := fenceagent.Check(f.fence, cluster.Describe).Faults
	problemIn := func(line int) string {
		if at := slices.IndexFunc(faults, func(f fenceagent.Fault) bool { return f.Line == line }); at >= 0 {
			return faults[at].Err.Error()
		}
		return ""
	}
	for _, p := range f.parts() {
		meta, _ := cluster.Describe(p.Agent) // the error is among the faults
		device := Device{Name: p.name, Agent: p.Agent, Settings: settingsOf(meta, p.Args), Problem: problemIn(p.Line(""))}
		for _, node := range p.nodes() {
			connection := Connection{Node: node, Settings: settingsOf(meta, p.Nodes[node]), Problem: problemIn(p.Line(node))}
			if !slices.Contains(cluster.Nodes, node) {
				connection.Problem = "the node is not in the cluster"
			}
			device.Connections = append(device.Connections, connection)
		}
		l.Devices = append(l.Devices, device)
	}
	for _, broken := range f.Broken {
		l.Problems = append(l.Problems, fmt.Sprintf("no device is used, because of line %d of fence.cfg: %s", broken.Line, broken.Err))
	}
	shown, _ := json.Marshal(l.Devices) // these types cannot fail
	if count, _ := f.revision(); count > 0 {
		shown = fmt.Append(shown, count)
	}
	l.Digest = cfgparse.Digest(shown)
	return l
}

// embedsSecret matches a value that seems to have further arguments with a secret in it, as after a misplaced quote.
var embedsSecret = regexp.MustCompile(`(?i)(pass|secret|token|key|community|_kg)\w*\s*=|[\s,;]p=|(^|\s)-(p|-pass)`)

func maybeSecret(meta *fenceagent.Metadata, p *fenceagent.Parameter, value string) bool {
	return meta.IsSecret(p) || p.IsScript() || hasCredentials.MatchString(value) || embedsSecret.MatchString(value)
}

// settingsOf returns the settings of a line. meta is nil if the agent is not installed, and then nothing is shown. If
// any word is not understood, all values are hidden, because a password with spaces may have become several words.
func settingsOf(meta *fenceagent.Metadata, arguments []string) (settings []Setting) {
	if meta == nil {
		return nil
	}
	understood := !slices.ContainsFunc(arguments, func(argument string) bool {
		_, _, err := meta.Option(argument)
		return err != nil
	})
	for _, argument := range arguments {
		p := parameterOf(meta, argument)
		if p == nil || argument == filler {
			continue
		}
		_, value, _ := meta.Option(argument)
		setting := Setting{Name: p.Name, Value: value}
		switch {
		case !understood, maybeSecret(meta, p, value):
			setting = Setting{Name: p.Name, Hidden: true}
		case p.IsFlag():
			setting.Value = fenceagent.FlagValue(value)
		}
		settings = slices.DeleteFunc(settings, func(earlier Setting) bool { return earlier.Name == p.Name })
		settings = append(settings, setting)
	}
	return settings
}
