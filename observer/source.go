package observer

import (
	"errors"

	"pveha/crm/nodestate"
	"pveha/crm/pve"
	"pveha/crm/usage"
	"pveha/internal/store"
	"pveha/observer/compare"
)

// source is the cluster as a master reads it.
type source struct{ *pve.CRM }

var _ compare.Source = source{}

var errNoQuorum = errors.New("this node has no quorum")

// Members reads again: the master may have seen a node leave a moment ago.
func (s source) Members() (map[string]nodestate.Member, error) {
	all, err := s.Files.Members(s.Context())
	if err == nil && !all.Quorate() {
		return nil, errNoQuorum
	}
	if err == nil && all.IsIncomplete() {
		return nil, store.ErrIncompleteMembers
	}
	members := map[string]nodestate.Member{s.NodeName(): {Online: true}}
	for name, m := range all.Nodes {
		members[name] = nodestate.Member{Online: m.Online}
	}
	return members, err
}

// Queue begins each poll, so it also renews the counters of [versionCache].
func (s source) Queue() (commands string, writes int64, err error) {
	versions, err := s.Files.Versions(s.Context())
	if err != nil {
		return "", 0, err
	}
	queue, err := s.Read(store.CommandsFile)
	return string(queue), versions.Files[store.CommandsFile], err
}

// StaticNodes takes the sizes from .rrd, as what the nodes publish is not on the mount.
func (s source) StaticNodes() (map[string]usage.NodeStats, error) {
	nodes, err := s.DynamicNodes()
	for name, n := range nodes {
		nodes[name] = usage.NodeStats{MaxCPU: n.MaxCPU, MaxMem: n.MaxMem}
	}
	if err == nil && len(nodes) == 0 {
		err = errors.New("no node reports its size")
	}
	return nodes, err
}
