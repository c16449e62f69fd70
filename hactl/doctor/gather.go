package doctor

import (
	"cmp"
	"context"
	"strings"
	"sync"
	"time"

	"pveha/cfgparse"
	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/pvecfg"
	"pveha/cfgparse/risks"
	"pveha/crm/fenceagent"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/internal/release"
	"pveha/internal/store"
	"pveha/node/resetlog"
	"pveha/watchdogmux/drill"
	"pveha/watchdogmux/wdconfig"
)

// Cluster reads the cluster file system.
type Cluster = snapshot.Source

// Agents describe fence agents. No check runs one against a device.
type Agents interface {
	Describe(ctx context.Context, agent string) (*fenceagent.Metadata, error)
}

// Watchdog is the watchdog of this node.
type Watchdog interface {
	Device() (drill.Armed, error)
	Results() ([]drill.Result, error)
	Problems() []wdconfig.Problem
}

// Sources is where the facts come from. The fields after Cluster may be nil; the checks that need
// them then find nothing.
type Sources struct {
	Node    string
	Now     func() time.Time
	Cluster Cluster

	Agents   Agents
	Settings func() (wdconfig.Settings, error)
	Watchdog Watchdog
	Machine  *Machine
	// Incidents returns the unplanned boots and near misses of this node.
	Incidents func() (resetlog.NodeIncidents, error)
	// Losses reports what the loss and the maintenance of each node would bring: [Predict].
	Losses func(*snapshot.Snapshot) ([]*whatif.Report, error)
	// Guests says to read the configuration of every HA guest, and the files of Proxmox VE that it names.
	Guests bool
}

// Gather reads the facts.
func Gather(ctx context.Context, src Sources) *Facts {
	f := newFacts(snapshot.Read(ctx, src.Cluster, src.Node, src.Now))
	g := gatherer{src, f}
	g.state(ctx)
	g.setUp(ctx)
	read := g.cachedReader(ctx)
	g.policies(read)
	if f.offersStartAlone() {
		_, _ = read(pvecfg.ReplicationFile) // the facts keep its content, or the error
	}
	if src.Machine != nil {
		src.Machine.gatherUnits(f)
		src.Machine.gatherAddressConflicts(f)
	}
	if src.Guests {
		g.guests(read)
		g.faults(ctx, read)
	}
	g.losses()
	return f
}

// losses runs the simulation. Meanwhile it looks for the shared files, because both may have to wait for the same storage.
func (g gatherer) losses() {
	f := g.facts
	awaitFiles := func() {}
	if g.Machine != nil && f.needs.Files != nil {
		awaitFiles = g.Machine.sharedFiles(f)
	}
	if g.Losses != nil && f.isCurrent() && f.hasResources() && !f.Manager.Cluster().GoingDown() {
		f.losses, f.lossesErr = g.Losses(f.Snapshot)
	}
	awaitFiles()
	f.addMissingFiles()
}

func newFacts(s *snapshot.Snapshot) *Facts {
	f := &Facts{
		Snapshot: s, Nodes: sorted(s.Online), sids: sorted(s.Manager.ServiceStatus),
		releases: release.Cluster{}, agents: map[string]description{},
		trees: map[string]*cfgparse.Tree{}, sections: map[string]map[string]int{},
	}
	f.Protection = sync.OnceValue(f.deriveProtection)
	return f
}

type gatherer struct {
	Sources
	facts *Facts
}

// state reads the facts that every command has.
func (g gatherer) state(ctx context.Context) {
	g.configuration(ctx)
	g.releases(ctx)
	g.machine()
}

// machine reads the facts of the checks marked [Local].
func (g gatherer) machine() {
	f := g.facts
	if g.Settings != nil {
		f.watchdog.settings, f.watchdog.settingsErr = g.Settings()
	}
	if w := g.Watchdog; w != nil {
		f.watchdog.problems = w.Problems()
		f.watchdog.drills, f.watchdog.drillsErr = w.Results()
		if armed, err := w.Device(); err == nil {
			f.watchdog.armed = armed
		}
	}
	if g.Incidents != nil {
		f.incidents, f.incidentsErr = g.Incidents()
	}
	if g.Machine != nil {
		f.local = g.Machine.gather(f.fencing.Corosync)
	}
	if g.Machine != nil && f.driver() == SoftdogIdentity {
		f.local.softdog = g.Machine.softdog(f.watchdog.settings)
	}
}

// setUp reads the facts that "status --check" does without.
func (g gatherer) setUp(ctx context.Context) {
	for file := range schemas {
		g.facts.findSections(file)
	}
	g.devices(ctx)
	if g.Machine != nil {
		g.Machine.gatherPackages(&g.facts.local)
	}
}

// read returns the content of a file, nil if it is missing.
func (g gatherer) read(ctx context.Context, name string) []byte {
	return g.facts.ReadFile(ctx, g.Cluster, name)
}

// ResourceTypes has the type of the resource for each type of guest that can be one.
var ResourceTypes = map[store.GuestType]string{store.GuestQemu: "vm", store.GuestLXC: "ct", store.GuestUnit: ha.UnitType, store.GuestIP: ha.AddressType}

// configuration reads the files that the snapshot lacks.
func (g gatherer) configuration(ctx context.Context) {
	f := g.facts
	f.groups = snapshot.Parse(ctx, f.Snapshot, g.Cluster, store.GroupsFile, hacfg.ParseGroups)
	f.fencing.Devices, f.fenceErr = hacfg.ParseFenceStrictly(path(store.FenceFile), f.Contents[store.FenceFile])
	f.fencing.Mode = cmp.Or(f.Datacenter.Fencing, hacfg.FencingWatchdog)
	f.fencing.FenceOptions = snapshot.Parse(ctx, f.Snapshot, g.Cluster, store.FenceOptionsFile, hacfg.ParseFenceOptions)
	f.fencing.Corosync = f.Corosync
	f.Policies.File = snapshot.Parse(ctx, f.Snapshot, g.Cluster, store.PoliciesFile, hacfg.ParsePolicies)
	f.accepted = risks.Parse(g.read(ctx, store.RisksFile))
	g.read(ctx, store.CommandsFile)
	g.read(ctx, store.WatchdogProfileFile)
}

func (f *Facts) findSections(file string) {
	f.trees[file], f.sections[file] = schemas[file].Parse(f.Contents[file]), map[string]int{}
	for _, section := range f.trees[file].Sections {
		f.sections[file][sectionID(file, section)] = section.Header
	}
}

func sectionID(file string, s cfgparse.Section) string {
	if file == store.ResourcesFile {
		return strings.ToLower(s.Type) + ":" + s.ID
	}
	return s.ID
}

func (g gatherer) releases(ctx context.Context) {
	f := g.facts
	for _, node := range sorted(f.Members) {
		info, _ := g.Cluster.KV(ctx, node, "version-info") // then the release is not known
		f.releases[node] = release.Of(info, f.LRM(node).Daemons())
	}
}

func (g gatherer) devices(ctx context.Context) {
	f := g.facts
	f.review = fenceagent.Check(f.fencing.Devices, func(agent string) (*fenceagent.Metadata, error) {
		if _, asked := f.agents[agent]; !asked && g.Agents != nil {
			meta, err := g.Agents.Describe(ctx, agent)
			f.agents[agent] = description{meta, err}
		}
		return f.describe(agent)
	})
}
