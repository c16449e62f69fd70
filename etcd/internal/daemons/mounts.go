package daemons

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"pveha/internal/ha"
	"pveha/internal/supervise"
	"pveha/node/storageprobe"
)

// mountInterval is the time between two probes of a mount point.
const mountInterval = 5 * time.Second

// hangingMount is the obstacle for a unit with a mount that does not answer.
const hangingMount = "its stop could not be verified, because a mount that hangs cannot be flushed"

// mountMonitor reports whether the mount points that units need work on this node. It probes each path once, however
// many units need it, and has no timer while none does.
type mountMonitor struct {
	config        storageprobe.Config
	work, changed chan struct{}
	probes        map[string]*storageprobe.Probe // by path; belongs to the goroutine of run

	mu       sync.Mutex // the maps are replaced, never modified
	needs    map[ha.SID][]string
	reported ha.Conditions
}

func newMountMonitor(config storageprobe.Config) *mountMonitor {
	return &mountMonitor{
		config: config, probes: map[string]*storageprobe.Probe{},
		work: make(chan struct{}, 1), changed: make(chan struct{}, 1),
	}
}

// Conditions implements [pve.Monitor].
func (m *mountMonitor) Conditions() ha.Conditions {
	if !supervise.IsCurrent(supervise.Storage) {
		return ha.Conditions{}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.reported
}

// Changed implements [pve.Monitor].
func (m *mountMonitor) Changed() <-chan struct{} { return m.changed }

func (m *mountMonitor) setNeeds(needs map[ha.SID][]string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !maps.EqualFunc(m.needs, needs, slices.Equal) {
		m.needs = needs
		poke(m.work)
	}
}

func poke(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func (m *mountMonitor) run(ctx context.Context) {
	defer m.poll(nil)
	var due <-chan time.Time
	for {
		select {
		case <-m.work:
		case <-due:
		case <-ctx.Done():
			return
		}
		m.mu.Lock()
		needs := m.needs
		m.mu.Unlock()
		if !supervise.Step(supervise.Storage, func() { m.report(needs, m.poll(needs)) }) {
			return
		}
		if len(needs) > 0 {
			due = time.After(mountInterval)
		}
	}
}

// poll returns the latest result for each path, and closes the probes that are no longer needed.
func (m *mountMonitor) poll(needs map[ha.SID][]string) map[string]storageprobe.Result {
	paths := slices.Concat(slices.Collect(maps.Values(needs))...)
	for _, path := range paths {
		if m.probes[path] == nil {
			m.probes[path] = storageprobe.MountPoint(m.config, "units", path)
		}
	}
	results := map[string]storageprobe.Result{}
	for path, probe := range m.probes {
		if slices.Contains(paths, path) {
			results[path] = probe.Poll()
		} else {
			probe.Close()
			delete(m.probes, path)
		}
	}
	return results
}

func (m *mountMonitor) report(needs map[ha.SID][]string, results map[string]storageprobe.Result) {
	m.mu.Lock()
	defer m.mu.Unlock()
	conditions := map[string]ha.Condition{}
	disks := map[ha.SID]ha.Disk{}
	for sid, paths := range needs {
		switch worst := worstResult(paths, results); {
		case worst.Fault != "":
			since := cmp.Or(m.reported.Storages[string(sid)].Since, ha.Epoch(time.Now().Unix()))
			conditions[string(sid)] = ha.Condition{Fault: worst.Fault, Since: since}
			if slices.ContainsFunc(paths, func(path string) bool { return results[path].Hangs() }) {
				disks[sid] = ha.Disk{Storage: string(sid), Fault: worst.Fault, Since: since, Obstacle: hangingMount}
			}
		case worst.Known:
			conditions[string(sid)] = ha.Condition{}
		}
	}
	if !maps.Equal(m.reported.Storages, conditions) || !maps.Equal(m.reported.Disks, disks) {
		m.reported = ha.Conditions{Storages: conditions, Disks: disks}
		poke(m.changed)
	}
}

// worstResult returns the first fault. Without one, the result is known only if it is for all paths.
func worstResult(paths []string, results map[string]storageprobe.Result) storageprobe.Result {
	known := true
	for _, path := range paths {
		if results[path].Fault != "" {
			return results[path]
		}
		known = known && results[path].Known
	}
	return storageprobe.Result{Known: known}
}
