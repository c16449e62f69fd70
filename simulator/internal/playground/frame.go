package playground

import (
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/simulator"
)

// Frame is the changes of one round, or of commands between two rounds. The first frame
// of a history has the complete state.
type Frame struct {
	Round  int                     `json:"round"`
	At     ha.Epoch                `json:"at"`
	End    ha.Epoch                `json:"end"` // end of the round, unless it is cut short
	State  *ClusterView            `json:"cluster,omitempty"`
	Nodes  []simulator.NodeDetail  `json:"nodes,omitempty"`
	Pulse  map[string]Pulse        `json:"pulse,omitempty"` // by node
	Guests []simulator.GuestDetail `json:"guests,omitempty"`
	Gone   []ha.SID                `json:"gone,omitempty"`
	Log    [][4]any                `json:"log,omitempty"` // time, level, from, text
	Marks  []Mark                  `json:"marks,omitempty"`
}

// Pulse is the time when a node's LRM last refreshed its lock, and the last update of
// its watchdog; -1 means never. The entry "" is the lock of the master. It changes in
// every round.
type Pulse [2]ha.Epoch

// ClusterView is the state that does not belong to a single node.
type ClusterView struct {
	simulator.ClusterDetail
	Rules    []RuleView   `json:"rules"`
	Groups   []GroupView  `json:"groups"`
	Policies []PolicyView `json:"policies,omitempty"`
	// GuestLines holds the configuration lines of each guest that has any.
	GuestLines      map[ha.SID]map[string]string `json:"guestLines,omitempty"`
	Problems        []string                     `json:"problems"` // in the files of rules, groups and policies
	Script          int                          `json:"script"`   // the remaining steps of the initial scenario
	Halted          string                       `json:"halted"`   // why the simulation cannot continue
	ResourceOptions []optionView                 `json:"resourceOptions,omitempty"`
}

// optionView describes the input field for an option in the dialog of a guest.
type optionView struct {
	Name    string `json:"name"`
	Label   string `json:"label"`
	Boolean bool   `json:"boolean"`
	Default int    `json:"default"`
}

// MarkKind is a kind of event in the timeline.
type MarkKind string

// The kinds of events.
const (
	MarkCommand  MarkKind = "command"  // the user gave a command
	MarkState    MarkKind = "state"    // the state of a service changed
	MarkWatchdog MarkKind = "watchdog" // a node was reset by its watchdog
)

// Mark is an event in the timeline.
type Mark struct {
	At   ha.Epoch        `json:"at"`
	Kind MarkKind        `json:"kind"`
	SID  ha.SID          `json:"sid,omitempty"`
	Node string          `json:"node,omitempty"`
	From ha.ServiceState `json:"from,omitempty"`
	To   ha.ServiceState `json:"to,omitempty"`
	Text string          `json:"text,omitempty"`
}

func (p *play) onLine(l simulator.Line) {
	p.lines = append(p.lines, l)
	if node, ok := strings.CutPrefix(l.Text, "execute power "); ok && l.From == "watchdog" {
		p.marks = append(p.marks, Mark{At: l.At, Kind: MarkWatchdog, Node: strings.TrimSuffix(node, " off")})
	}
}

func (p *play) onChange(sid ha.SID, from, to ha.ServiceState) {
	p.marks = append(p.marks, Mark{At: p.cluster.Now(), Kind: MarkState, SID: sid, From: from, To: to})
}

// frame returns the complete state of the cluster, and the log since the last call. The
// history reduces it to the changes.
func (p *play) frame() *Frame {
	d := p.cluster.Detail()
	f := &Frame{
		Round: p.rounds, At: d.Now, End: p.cluster.RoundEnd(), Guests: d.Guests, Marks: p.marks,
		Pulse: make(map[string]Pulse, len(d.Nodes)),
	}
	if !p.open {
		f.End = f.At
	}
	for i := range d.Nodes {
		n := &d.Nodes[i]
		pulse := Pulse{-1, -1}
		if n.Lock != nil {
			pulse[0] = n.Lock.Since
			n.Lock.Since = 0
		}
		if n.Watchdog != nil {
			pulse[1] = *n.Watchdog
			n.Watchdog = nil
		}
		f.Pulse[n.Name] = pulse
	}
	f.Nodes = d.Nodes
	if l := d.Cluster.ManagerLock; l != nil {
		f.Pulse[""] = Pulse{l.Since, -1}
		l.Since = 0
	}
	for _, l := range p.lines {
		f.Log = append(f.Log, [4]any{l.At, strings.TrimSpace(l.Level), l.From, l.Text})
	}
	p.lines, p.marks = nil, nil
	f.State = p.clusterView(d.Cluster, nodeNames(d.Nodes))
	return f
}

func nodeNames(nodes []simulator.NodeDetail) []string {
	names := make([]string, len(nodes))
	for i, n := range nodes {
		names[i] = n.Name
	}
	return names
}

func (p *play) clusterView(d simulator.ClusterDetail, nodes []string) *ClusterView {
	v := &ClusterView{ClusterDetail: d, Script: p.cluster.StepsLeft(), Halted: p.halted}
	for o := range hacfg.ResourceOptions() {
		v.ResourceOptions = append(v.ResourceOptions, optionView{Name: o.Name, Label: o.Label, Boolean: o.IsBoolean(), Default: o.Default})
	}
	rules, groups := p.cluster.Config()
	v.Rules, v.Groups, v.Problems = viewConfig(rules, groups, nodes)
	p.policies.update(p.cluster)
	v.Policies, v.GuestLines, v.Problems = p.policies.policies, p.policies.of.Lines, append(v.Problems, p.policies.problems...)
	return v
}
