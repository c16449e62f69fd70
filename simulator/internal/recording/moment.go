package recording

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/simulator"
)

// The files that an LRM records, see [history.File].
const (
	fileStatus     = "ha/manager_status"
	fileResources  = "ha/resources.cfg"
	fileRules      = "ha/rules.cfg"
	fileGroups     = "ha/groups.cfg"
	fileDatacenter = "datacenter.cfg"
	filePolicies   = "ha/go-policies.cfg" // recorded only if policies exist
)

// Unrecorded is the state of nodes and services in a gap.
const Unrecorded = "unrecorded"

// ErrGap means that the state of the cluster at a moment is not known.
var ErrGap = errors.New("no node with quorum has recorded this moment")

// Moment is the cluster at one time.
type Moment struct {
	Time  history.Time
	By    string // the node whose record is used; "" in a gap
	View  history.View
	Files history.Files

	nodes []string // the nodes to show in a gap
}

// Status returns the manager status.
func (m Moment) Status() (*ha.ManagerStatus, error) {
	if m.By == "" {
		return nil, ErrGap
	}
	status, err := ha.ParseManagerStatus(fileStatus, []byte(m.Files[fileStatus]))
	if err == nil {
		maps.DeleteFunc(status.ServiceStatus, func(_ ha.SID, s *ha.ServiceStatus) bool { return s == nil })
	}
	return status, err
}

// LRM returns state and mode of a node's LRM. They are empty if they were not recorded.
func (m Moment) LRM(node string) *ha.LRMStatus {
	status, err := ha.ParseLRMStatus(node, []byte(m.Files[lrmFile(node)]))
	if err != nil {
		return &ha.LRMStatus{}
	}
	return status
}

func lrmFile(node string) string { return "nodes/" + node + "/lrm_status" }

// Config returns the files of the rules and the groups.
func (m Moment) Config() (rules, groups []byte) {
	return []byte(m.Files[fileRules]), []byte(m.Files[fileGroups])
}

// Detail returns the moment in the form of a simulated cluster. An offline node is shown with
// neither power nor network, because the record does not show which of them failed. In a gap, the
// result has no guests.
func (m Moment) Detail() simulator.Detail {
	d := simulator.Detail{Now: ha.Epoch(m.Time.Time().Unix()), Cluster: simulator.ClusterDetail{Queue: []string{}}}
	status, err := m.Status()
	if err != nil {
		for _, name := range slices.AppendSeq(slices.Clone(m.nodes), maps.Keys(m.View.Nodes)) {
			d.Nodes = append(d.Nodes, simulator.NodeDetail{Name: name, State: Unrecorded})
		}
		return d
	}
	d.Cluster.Master, d.Cluster.Quorate = status.MasterNode, true
	if status.Disarm != nil {
		d.Cluster.Disarm = simulator.DisarmDetail{Mode: status.Disarm.Mode, State: status.Disarm.State}
	}
	d.Guests = m.guests(status)
	running := map[string]int{}
	for _, g := range d.Guests {
		running[g.Node] += len(g.Runs)
	}
	for _, name := range slices.Sorted(maps.Keys(m.View.Nodes)) {
		online := m.View.Nodes[name].Online
		n := simulator.NodeDetail{
			Name: name, Power: online, Network: online, CFSRW: true, CFSUpdate: true, Running: running[name],
			State: status.NodeStatus[name], Maintenance: status.NodeRequest[name].Maintenance,
		}
		if lrm := m.LRM(name); online {
			n.LRM, n.Mode = lrm.State, lrm.Mode
		}
		if online && name == status.MasterNode {
			n.CRM = ha.CRMMaster
		}
		d.Nodes = append(d.Nodes, n)
	}
	return d
}

func (m Moment) guests(status *ha.ManagerStatus) []simulator.GuestDetail {
	guests := map[ha.SID]simulator.GuestDetail{}
	for sid, s := range status.ServiceStatus {
		g := simulator.GuestDetail{
			SID: sid, State: s.State, Node: s.Node, Target: s.Target, Home: s.MaintenanceNode, Failed: s.FailedNodes,
			Command: strings.Join(s.Cmd, " "), AwaitsConfirmation: status.AwaitsConfirmation(sid),
		}
		if (s.State == ha.Started && s.Running || s.State == ha.Migrate) && m.View.Nodes[s.Node].Online {
			g.Runs = []string{s.Node}
		}
		guests[sid] = g
	}
	resources, _ := hacfg.ParseResources(fileResources, []byte(m.Files[fileResources])) // the daemons skip a bad section too
	for sid, r := range resources.ByID {
		g, config := guests[sid], r.Service()
		g.SID, g.Wanted, g.Group = sid, config.State, config.Group
		guests[sid] = g
	}
	return slices.SortedFunc(maps.Values(guests), func(a, b simulator.GuestDetail) int { return strings.Compare(string(a.SID), string(b.SID)) })
}

// Copies returns the files of the moment by their names in /etc/pve, and says which are missing.
func (m Moment) Copies() (files map[string][]byte, notes []string, err error) {
	if _, err := m.Status(); err != nil {
		return nil, nil, err
	}
	files = map[string][]byte{}
	for _, name := range []string{fileStatus, fileResources, fileRules, fileGroups, fileDatacenter} {
		switch text, known := m.Files[name]; {
		case !known && name == fileResources:
			return nil, nil, fmt.Errorf("%s of this moment is missing in the record of %s", name, m.By)
		case !known:
			notes = append(notes, fmt.Sprintf("%s of this moment is missing in the record of %s, and is taken to be empty", name, m.By))
		case text != "" || name == fileResources:
			files[name] = []byte(text)
		}
	}
	if text := m.Files[filePolicies]; text != "" {
		files[filePolicies] = []byte(text)
		notes = append(notes, "the record has the policies, but not their commands, nor the tags, startup order and agents of the guests")
	}
	for node := range m.View.Nodes {
		files[lrmFile(node)] = []byte("{}") // the file only tells the importer that the node exists
	}
	return files, notes, nil
}

// With returns the moment as it would be with exactly the given nodes up. A listed node that was
// lost is treated as if it had never failed, and keeps the services that were not yet recovered. An
// online node that is not listed is treated as having just failed.
func (m Moment) With(up []string) (Moment, error) {
	status, err := m.Status()
	if err != nil {
		return m, err
	}
	for _, node := range up {
		if _, member := m.View.Nodes[node]; !member {
			return m, fmt.Errorf("%q was no node of the cluster at that moment", node)
		}
	}
	if status.NodeStatus == nil {
		status.NodeStatus = map[string]ha.NodeState{}
	}
	for node := range m.View.Nodes {
		state := status.NodeStatus[node]
		wanted := slices.Contains(up, node)
		lost := state == ha.NodeUnknown || state == ha.NodeFence || state == ha.NodeGone
		switch {
		case wanted && lost:
			revive(status, node)
		case !wanted && !lost:
			status.NodeStatus[node] = ha.NodeUnknown
		}
	}
	m.Files = maps.Clone(m.Files)
	m.Files[fileStatus] = string(status.Encode())
	return m, nil
}

func revive(status *ha.ManagerStatus, node string) {
	status.NodeStatus[node] = ha.NodeOnline
	delete(status.Fencing, node)
	for sid, s := range status.ServiceStatus {
		if s.Node != node {
			continue
		}
		if s.State == ha.Fence || s.State == ha.Recovery {
			s.State = ha.Started // the master stops it if that is requested
		}
		if p := status.Proofs; p != nil {
			p.Waiting = slices.DeleteFunc(p.Waiting, func(waits ha.SID) bool { return waits == sid })
		}
	}
	if status.TracksProtection() {
		delete(status.Proofs.Confirmed, node)
	}
}
