package doctor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"time"

	"pveha/cfgparse"
	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/risks"
	"pveha/crm/fenceagent"
	"pveha/hactl/internal/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/internal/release"
	"pveha/internal/store"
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
	// Losses reports what the loss and the maintenance of each node would bring: [Predict].
	Losses func() ([]*whatif.Report, error)
	// Guests says to read the configuration of every HA guest, and the files of Proxmox VE that it names.
	Guests bool
}

// Gather reads the facts.
func Gather(ctx context.Context, src Sources) *Facts {
	g := gatherer{src, &Facts{
		Snapshot: snapshot.Snapshot{Node: src.Node, Manager: &ha.ManagerStatus{}, LRMs: map[string]*ha.LRMStatus{}},
		releases: release.Cluster{}, agents: map[string]description{},
		files: map[string][]byte{}, damaged: map[string]error{}, problems: map[string][]hacfg.Problem{},
		trees: map[string]*cfgparse.Tree{}, sections: map[string]map[string]int{},
	}}
	f := g.facts
	g.lists(ctx)
	g.configuration(ctx)
	g.statuses(ctx)
	f.Now = src.Now()
	if !g.timedOut() {
		f.ReadConfigLock(ctx, src.Cluster)
		f.ReadLags(ctx, src.Cluster)
	}
	f.Alarms = f.FindAlarms(f.home)
	read := g.cachedReader(ctx)
	g.policies(read)
	g.devices(ctx)
	if src.Settings != nil {
		f.watchdog.settings, f.watchdog.settingsErr = src.Settings()
	}
	if w := src.Watchdog; w != nil {
		f.watchdog.problems = w.Problems()
		f.watchdog.drills, f.watchdog.drillsErr = w.Results()
		if armed, err := w.Device(); err == nil {
			f.watchdog.armed = armed
		}
	}
	if src.Machine != nil {
		f.local = src.Machine.gather(f.fencing.Corosync)
		src.Machine.gatherUnits(f)
		src.Machine.gatherAddressConflicts(f)
	}
	if src.Guests {
		g.guests(read)
		g.faults(ctx, read)
	}
	if src.Losses != nil && f.Quorate && f.hasResources() && !f.Manager.Cluster().GoingDown() {
		f.losses, f.lossesErr = src.Losses()
	}
	return f
}

type gatherer struct {
	Sources
	facts *Facts
}

func (g gatherer) fail(name, what string, err error) {
	if err != nil {
		g.facts.Unread = append(g.facts.Unread, Unread{name, fmt.Errorf("cannot %s: %w", what, err)})
	}
}

// timedOut reports whether a call has timed out. Each further call would wait as long.
func (g gatherer) timedOut() bool {
	return slices.ContainsFunc(g.facts.Unread, func(u Unread) bool { return errors.Is(u.Err, store.ErrTimeout) })
}

// read returns the content of a file, nil if it is missing.
func (g gatherer) read(ctx context.Context, name string) []byte {
	if g.timedOut() {
		g.fail(name, "read "+path(name), store.ErrTimeout)
		return nil
	}
	data, err := g.Cluster.Read(ctx, name)
	if err == nil {
		g.facts.files[name] = append([]byte{}, data...) // not nil
	} else if !errors.Is(err, fs.ErrNotExist) {
		g.fail(name, "read "+path(name), err)
	}
	return g.facts.files[name]
}

// ResourceTypes has the type of the resource for each type of guest that can be one.
var ResourceTypes = map[store.GuestType]string{store.GuestQemu: "vm", store.GuestLXC: "ct", store.GuestUnit: ha.UnitType, store.GuestIP: ha.AddressType}

func (g gatherer) lists(ctx context.Context) {
	f, lists := g.facts, snapshot.NewFiles(g.Cluster, io.Discard)
	f.Quorate, f.QuorumErr = g.Cluster.Quorate(ctx)
	var err error
	if f.Guests, err = lists.Guests(ctx); err != nil {
		f.Unread = append(f.Unread, Unread{guestList, err})
	}
	f.ReadMembers(ctx, lists)
	if f.MembersErr != nil {
		f.Unread = append(f.Unread, Unread{memberList, f.MembersErr})
	}
	for node := range f.Members {
		f.releases[node] = release.Node{}
	}
	f.Nodes = sorted(f.Online)
}

func (g gatherer) configuration(ctx context.Context) {
	f := g.facts
	f.Resources = config(ctx, g, store.ResourcesFile, hacfg.ParseResources)
	f.Services = snapshot.ServicesOf(f.Resources, f.Guests)
	f.groups = config(ctx, g, store.GroupsFile, hacfg.ParseGroups)
	f.rules = config(ctx, g, store.RulesFile, hacfg.ParseRules)
	f.fencing.Devices, f.fenceErr = hacfg.ParseFenceStrictly(path(store.FenceFile), g.read(ctx, store.FenceFile))
	f.Datacenter = config(ctx, g, store.DatacenterFile, hacfg.ParseDatacenter)
	f.fencing.Mode = cmp.Or(f.Datacenter.Fencing, hacfg.FencingWatchdog)
	f.fencing.FenceOptions = config(ctx, g, store.FenceOptionsFile, hacfg.ParseFenceOptions)
	f.fencing.Corosync = hacfg.ParseCorosync(g.read(ctx, store.CorosyncFile))
	f.Policies.File = config(ctx, g, store.PoliciesFile, hacfg.ParsePolicies)
	f.accepted = risks.Parse(g.read(ctx, store.RisksFile))
	for file, schema := range schemas {
		f.trees[file], f.sections[file] = schema.Parse(f.files[file]), map[string]int{}
		for _, section := range f.trees[file].Sections {
			f.sections[file][sectionID(file, section)] = section.Header
		}
	}
}

func config[T any](ctx context.Context, g gatherer, file string, parse func(string, []byte) (T, []hacfg.Problem)) (parsed T) {
	parsed, g.facts.problems[file] = parse(path(file), g.read(ctx, file))
	return parsed
}

func sectionID(file string, s cfgparse.Section) string {
	if file == store.ResourcesFile {
		return strings.ToLower(s.Type) + ":" + s.ID
	}
	return s.ID
}

func (g gatherer) statuses(ctx context.Context) {
	f := g.facts
	f.Manager = cmp.Or(status(ctx, g, store.ManagerStatusFile, ha.ParseManagerStatus), f.Manager)
	f.sids = sorted(f.Manager.ServiceStatus)
	g.read(ctx, store.CommandsFile)
	for _, node := range f.Nodes {
		daemons := ""
		if lrm := status(ctx, g, store.LRMStatusFile(node), ha.ParseLRMStatus); lrm != nil {
			f.LRMs[node], daemons = lrm, lrm.Daemons()
		}
		if _, listed := f.releases[node]; listed {
			info, _ := g.Cluster.KV(ctx, node, "version-info") // then the release is not known
			f.releases[node] = release.Of(info, daemons)
		}
	}
}

// status returns nil for a file that is damaged, and for that of a daemon that has never run.
func status[T any](ctx context.Context, g gatherer, file string, parse func(string, []byte) (*T, error)) *T {
	data := g.read(ctx, file)
	if len(data) == 0 {
		return nil
	}
	parsed, err := parse(path(file), data)
	if err != nil {
		g.facts.damaged[file] = err
		return nil
	}
	return parsed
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
