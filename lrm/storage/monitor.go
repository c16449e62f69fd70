// Package storage monitors the storages and the replication jobs of a Proxmox VE node.
package storage

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"pveha/cfgparse/policy"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/internal/supervise"
	"pveha/lrm/internal/diskstate"
	"pveha/lrm/internal/storagecfg"
	"pveha/node/replication"
	"pveha/node/storageprobe"
)

const (
	// checkInterval is the time between two reads of pvestatd's figures, and between two probes of a working storage.
	checkInterval = 10 * time.Second
	// faultInterval is the time between two probes of a failed storage.
	faultInterval = 3 * time.Second
	// freshAge is the age up to which pvestatd's figures replace a probe. The first probe must have a result before
	// they are 30 seconds old, when the master stops relying on them.
	freshAge = 17 * time.Second
)

// Cluster has the state that the cluster file system keeps in memory.
type Cluster interface {
	Guests(ctx context.Context) (store.Guests, error)
	Usage(ctx context.Context) (map[string]store.UsageRow, error)
}

// MonitorConfig configures a [Monitor].
type MonitorConfig struct {
	Node    string
	Files   storagecfg.Reader
	Cluster Cluster
	Probe   storageprobe.Config
	Action  []string // the command line of guest-action
	// Processes returns the guests that have a process on this node.
	Processes func() ([]ha.SID, error)
	// WatchDisks is that of agent.Agent.
	WatchDisks func(ctx context.Context, sid ha.SID, storage string, access diskstate.Access, report func(disk ha.Disk, known bool))
	// ReplicationState is the path of [replication.StateFile].
	ReplicationState string
}

// Monitor provides [ha.Conditions.Storages], [ha.Conditions.Disks], [ha.Conditions.Files] and [ha.Conditions.Replicas]. It probes a storage
// only while an HA guest on any node has a disk there and pvestatd has no fresh figures for it. It watches the disks of
// the local guests only while that probe fails or hangs.
type Monitor struct {
	cfg      MonitorConfig
	changed  chan struct{}
	current  atomic.Pointer[ha.Conditions]
	policies atomic.Pointer[policy.Applied]

	nextCheck time.Time
	disks     diskWatches
	files     nodeFiles
	probes    map[string]*probed
	activated map[string]bool // the storages that have worked or been in use on this node
	users     map[string][]ha.SID
	configs   map[ha.SID]guestStorages
	resources resourceList
}

// NewMonitor returns a monitor that knows nothing until it runs.
func NewMonitor(cfg MonitorConfig) *Monitor {
	m := &Monitor{cfg: cfg, changed: make(chan struct{}, 1), probes: map[string]*probed{}, activated: map[string]bool{}}
	m.disks = diskWatches{watch: cfg.WatchDisks, active: map[guestOnStorage]*diskWatch{}}
	m.current.Store(&ha.Conditions{})
	m.policies.Store(&policy.Applied{})
	return m
}

// SetPolicies tells the monitor which guests have move-after. It is safe to call while the monitor runs.
func (m *Monitor) SetPolicies(applied *policy.Applied) { m.policies.Store(applied) }

// Conditions returns the latest observations, or none if the monitor has failed or hangs.
func (m *Monitor) Conditions() ha.Conditions {
	if !supervise.IsCurrent(supervise.Storage) {
		return ha.Conditions{}
	}
	return *m.current.Load()
}

// Changed is readable when the condition of a storage has changed.
func (m *Monitor) Changed() <-chan struct{} { return m.changed }

// Run observes until the context is done.
func (m *Monitor) Run(ctx context.Context) {
	defer m.setProbes(nil)
	defer m.files.setPaths(m.cfg.Probe, nil)
	ctx, endDiskWatches := context.WithCancel(ctx)
	defer endDiskWatches()
	for supervise.Step(supervise.Storage, func() { m.step(ctx, time.Now()) }) {
		pause := max(time.Until(m.nextCheck), time.Second)
		if len(m.probes) > 0 {
			pause = time.Second
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
	}
}

func (m *Monitor) step(ctx context.Context, now time.Time) {
	last := *m.current.Load()
	next := ha.Conditions{Replicas: last.Replicas, ReplicationFault: last.ReplicationFault, Storages: map[string]ha.Condition{}}
	if !now.Before(m.nextCheck) {
		m.nextCheck = now.Add(checkInterval)
		unreported, err := m.unreported(ctx, now)
		if err != nil { // the storage API would hang together with the cluster file system
			unreported = m.confirmedFaults(last)
		}
		m.setProbes(unreported)
		jobs, _ := replication.Read(m.cfg.ReplicationState)
		next.Replicas, next.ReplicationFault = jobs.Replicas, jobs.ReplicationFault
	}
	disks := m.disks.findings()
	for id, p := range m.probes {
		p.poll(now, disks.evidence(id))
	}
	m.disks.set(ctx, m.suspectDisks())
	for id, p := range m.probes {
		if condition, known := p.condition(now, m.activated[id], disks.evidence(id)); known {
			next.Storages[id] = condition
			m.activated[id] = m.activated[id] || condition.Fault == ""
		}
	}
	next.Disks = disks.onFailed(next.Storages)
	next.Files = m.updateFiles(ctx, now)
	m.current.Store(&next)
	if !maps.Equal(last.Storages, next.Storages) || !maps.Equal(last.Disks, next.Disks) || !maps.Equal(last.Files, next.Files) {
		select {
		case m.changed <- struct{}{}:
		default:
		}
	}
}

// confirmedFaults returns the probed storages on which the disk of a guest has failed.
func (m *Monitor) confirmedFaults(published ha.Conditions) map[string]storagecfg.Definition {
	confirmed := map[string]storagecfg.Definition{}
	for _, disk := range published.Disks {
		if p := m.probes[disk.Storage]; p != nil && disk.Fault != "" {
			confirmed[disk.Storage] = p.definition
		}
	}
	return confirmed
}

// suspectDisks returns the local HA guests on each storage that is suspect.
func (m *Monitor) suspectDisks() map[guestOnStorage]diskstate.Access {
	processes := sync.OnceValues(m.cfg.Processes)
	suspect := map[guestOnStorage]diskstate.Access{}
	for id, p := range m.probes {
		if !p.isSuspect() {
			continue
		}
		running, _ := processes() // after an error nothing is known of any guest
		for _, sid := range running {
			if slices.Contains(m.users[id], sid) {
				suspect[guestOnStorage{sid: sid, storage: id}] = m.accessTo(sid)
			}
		}
	}
	return suspect
}

func (m *Monitor) accessTo(sid ha.SID) diskstate.Access {
	if m.policies.Load().MoveDelay(sid) > 0 {
		return diskstate.MayTest
	}
	return diskstate.ObserveOnly
}

func (m *Monitor) setProbes(wanted map[string]storagecfg.Definition) {
	for id, p := range m.probes {
		if !reflect.DeepEqual(wanted[id], p.definition) {
			p.Close()
			delete(m.probes, id)
		}
	}
	for id, definition := range wanted {
		if m.probes[id] == nil {
			m.probes[id] = m.newProbe(id, definition)
		}
	}
}

// unreported returns the storages that need a probe.
func (m *Monitor) unreported(ctx context.Context, now time.Time) (map[string]storagecfg.Definition, error) {
	storages, err := storagecfg.Definitions(ctx, m.cfg.Files)
	if err != nil || len(storages) == 0 {
		return nil, err
	}
	usage, err := m.cfg.Cluster.Usage(ctx)
	if err != nil {
		return nil, err
	}
	for id, definition := range storages {
		staleAt, fresh := freshUntil(usage, m.cfg.Node+"/"+id, now)
		fresh = fresh && definition.Kind != "iscsidirect" // its plugin calls it active without asking
		if fresh && staleAt.Before(m.nextCheck) {
			m.nextCheck = staleAt
		}
		m.activated[id] = m.activated[id] || fresh
		if fresh || definition.Kind == "pbs" || !definition.EnabledOn(m.cfg.Node) {
			delete(storages, id)
		}
	}
	if len(storages) == 0 {
		return storages, nil
	}
	if err := m.updateUsers(ctx); err != nil {
		return nil, err
	}
	maps.DeleteFunc(storages, func(id string, _ storagecfg.Definition) bool { return len(m.users[id]) == 0 })
	running, _ := m.cfg.Processes() // the next check tries again
	for id := range storages {
		inUse := slices.ContainsFunc(m.users[id], func(sid ha.SID) bool { return slices.Contains(running, sid) })
		m.activated[id] = m.activated[id] || inUse
	}
	return storages, nil
}

// freshUntil reports whether pvestatd's figures for a storage are fresh, and when that ends.
func freshUntil(usage map[string]store.UsageRow, name string, now time.Time) (staleAt time.Time, fresh bool) {
	for _, prefix := range []string{"pve-storage-9.0/", "pve2-storage/"} {
		if row := usage[prefix+name]; len(row) > 0 {
			sent, err := strconv.ParseInt(row[0], 10, 64)
			if err == nil && now.Sub(time.Unix(sent, 0)).Abs() < freshAge {
				return time.Unix(sent, 0).Add(freshAge), true
			}
		}
	}
	return time.Time{}, false
}
