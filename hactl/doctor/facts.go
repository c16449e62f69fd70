package doctor

import (
	"slices"

	"pveha/cfgparse"
	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/risks"
	"pveha/crm/fence"
	"pveha/crm/fenceagent"
	"pveha/crm/nodestate"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/internal/release"
	"pveha/internal/store"
	"pveha/node/resetlog"
	"pveha/watchdogmux/drill"
	"pveha/watchdogmux/wdconfig"
)

// Facts is a snapshot of the cluster with what only the checks need. It is made by [Gather], and does not change.
type Facts struct {
	*snapshot.Snapshot
	Nodes []string // sorted, with this one

	Policies Policies
	// Protection returns the answer. It is derived at the first call.
	Protection func() Protection

	releases release.Cluster
	sids     []ha.SID // in the manager status, sorted

	// By the name of a file:
	trees    map[string]*cfgparse.Tree
	sections map[string]map[string]int // the line of each header, by the ID of its section

	groups   *hacfg.Groups
	fencing  fence.Config // with the unusable devices
	fenceErr error
	agents   map[string]description
	review   fenceagent.Review
	accepted *risks.File

	watchdog  watchdogFacts
	local     localFacts
	needs     guestFacts
	losses    []*whatif.Report // see [Predict]
	lossesErr error

	incidents    resetlog.NodeIncidents
	incidentsErr error
}

type description struct {
	meta *fenceagent.Metadata
	err  error
}

type watchdogFacts struct {
	settings    wdconfig.Settings
	settingsErr error
	problems    []wdconfig.Problem
	armed       drill.Armed // zero unless the pve-ha-go multiplexer runs
	drills      []drill.Result
	drillsErr   error
}

// read reports whether all these files could be read.
func (f *Facts) read(names ...string) bool {
	return !slices.ContainsFunc(f.Unread, func(u snapshot.Unread) bool { return slices.Contains(names, u.Name) })
}

// guestType returns the resource type of the guest with an ID, or "".
func (f *Facts) guestType(id string) string { return ResourceTypes[f.Guests[id].Type] }

func (f *Facts) online(node string) bool { return f.Online[node] }

// unknownNode reports whether a node is known not to be in the cluster.
func (f *Facts) unknownNode(node string) bool {
	_, member := f.Online[node]
	return !member && f.read(snapshot.MemberList)
}

// without returns the members after the loss of a node.
func (f *Facts) without(lost string) fence.Members {
	members := fence.Members{}
	for node := range f.Online {
		members[node] = nodestate.Member{Online: f.online(node) && node != lost}
	}
	return members
}

// nodesWith returns the online nodes whose LRM status satisfies a predicate.
func (f *Facts) nodesWith(has func(*ha.LRMStatus) bool) (nodes []string) {
	for _, node := range f.Nodes {
		if lrm := f.LRMs[node]; lrm != nil && f.online(node) && has(lrm) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// hasResources reports whether HA has something to do, or may have.
func (f *Facts) hasResources() bool {
	return f.InUse() || !f.read(store.ResourcesFile, snapshot.GuestList)
}

// InUse reports whether there is a service that needs a master. Without one the daemons may be idle.
func (f *Facts) InUse() bool {
	for _, service := range f.Services {
		if service.State != ha.RequestIgnored && service.Node != "" {
			return true
		}
	}
	return len(f.sids) > 0
}

// isCurrent reports whether the status files on this node say something about the cluster as it is now.
func (f *Facts) isCurrent() bool { return f.Quorate && !f.HasOldFiles() && !f.LacksMembers() }

// AcceptedRisks returns the warnings that an administrator has accepted.
func (f *Facts) AcceptedRisks() *risks.File { return f.accepted }

// age returns the seconds since a time of the wall clock.
func (f *Facts) age(then ha.Epoch) int64 { return f.Now.Unix() - int64(then) }

// describe is a [fenceagent.Describer].
func (f *Facts) describe(agent string) (*fenceagent.Metadata, error) {
	return f.agents[agent].meta, f.agents[agent].err
}
