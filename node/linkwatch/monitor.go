package linkwatch

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"pveha/internal/clock"
	"pveha/internal/ha"
	"pveha/internal/supervise"
)

// settleTime is the pause before an evaluation. One change of the network causes several messages of the kernel.
const settleTime = 50 * time.Millisecond

// rereadTime is how often the network configuration is read while a bridge has a fault, which an edit may end.
const rereadTime = time.Minute

// MonitorConfig configures a [Monitor].
type MonitorConfig struct {
	// Bridges makes the monitor report every bridge, instead of what [Monitor.SetNeeds] names.
	Bridges bool
	// Interfaces is the path of [InterfacesFile], or "" if the node has no such file.
	Interfaces string
	// Uplinks is the path of a file in /run that keeps the known uplinks across a restart, or "".
	Uplinks string
	NetNS   int // see [Config]
	Log     func(ha.Entry)
	// Observed is called when a link has changed, even if it flaps and the change is not reported. It may be nil.
	Observed func()
}

// Monitor provides the links for the conditions in the LRM's status. It does not poll the devices.
type Monitor struct {
	config        MonitorConfig
	work, changed chan struct{}

	mu       sync.Mutex   // the maps are replaced, never modified
	devices  map[int]link // nil while they are unknown
	needs    map[string]Need
	reported map[string]ha.Condition

	// These belong to the goroutine of Run.
	hadUplink map[string]pastUplink
	saved     uplinkFile
	guests    guestLinks
	dampers   map[string]damper
}

// NewMonitor returns a monitor, which knows nothing until it runs.
func NewMonitor(config MonitorConfig) *Monitor {
	m := &Monitor{config: config, work: make(chan struct{}, 1), changed: make(chan struct{}, 1)}
	m.saved = uplinkFile{path: config.Uplinks, log: config.Log}
	m.hadUplink = m.saved.load()
	return m
}

// Conditions returns the state of the links.
func (m *Monitor) Conditions() ha.Conditions {
	if !supervise.IsCurrent(supervise.Links) {
		return ha.Conditions{}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return ha.Conditions{Links: m.reported}
}

// Changed is readable when the result of [Monitor.Conditions] has changed.
func (m *Monitor) Changed() <-chan struct{} { return m.changed }

// SetNeeds replaces what is monitored. The keys become those of [ha.Conditions.Links]. The monitor keeps the map.
func (m *Monitor) SetNeeds(needs map[string]Need) {
	m.mu.Lock()
	defer m.mu.Unlock()
	same := func(a, b Need) bool { return a.Fault == b.Fault && slices.Equal(a.Interfaces, b.Interfaces) }
	if !maps.EqualFunc(m.needs, needs, same) {
		m.needs = needs
		signal(m.work)
	}
}

func (m *Monitor) setDevices(devices map[int]link) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !maps.Equal(m.devices, devices) {
		m.devices = maps.Clone(devices)
		signal(m.work)
	}
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Run monitors until the context ends.
func (m *Monitor) Run(ctx context.Context) {
	kernel := subscription{
		netNS:  m.config.NetNS,
		log:    m.config.Log,
		update: func(table *linkTable) { m.setDevices(table.links) },
		failed: func() { m.setDevices(nil) },
	}
	var listener supervise.Group
	defer listener.Wait()
	listener.Go(supervise.Links, func() { kernel.run(ctx) })
	var stable <-chan time.Time
	for {
		select {
		case <-m.work:
			_ = clock.System{}.Sleep(ctx, settleTime) // the next select notices the end of ctx
		case <-stable:
		case <-ctx.Done():
			return
		}
		stable = nil
		var next time.Time
		supervise.Step(supervise.Links, func() { next = m.update(time.Now()) })
		if !next.IsZero() {
			stable = time.After(time.Until(next))
		}
	}
}

// observe evaluates everything that is monitored. It returns when it must be called again, or the zero time.
func (m *Monitor) observe(now time.Time) (observed map[string]observation, next time.Time) {
	m.mu.Lock()
	devices, needs := m.devices, m.needs
	m.mu.Unlock()
	if devices == nil {
		return nil, next
	}
	declared := readDeclaredPorts(m.config.Interfaces)
	e := evaluation{topology: newTopology(devices, declared), hadUplink: m.hadUplink, remembered: map[string]pastUplink{}}
	observed = map[string]observation{}
	if m.config.Bridges {
		needs = e.bridgeNeeds()
		m.guests, next = m.guests.next(e, now)
		m.guests.addFaults(observed)
	}
	for key, need := range needs {
		observed[key] = e.ofNeed(need)
		if observed[key].fault != "" && len(declared[key]) > 0 {
			next = earlier(next, now.Add(rereadTime))
		}
	}
	m.hadUplink = e.remembered
	m.saved.save(m.hadUplink)
	return observed, next
}

// update reports the current state. It returns when it must be called again, or the zero time.
func (m *Monitor) update(now time.Time) time.Time {
	dampers := map[string]damper{}
	conditions := map[string]ha.Condition{}
	observed, next := m.observe(now)
	for key, current := range observed {
		d := m.dampers[key]
		if changed := d.observe(current, now); changed && m.config.Observed != nil {
			m.config.Observed()
		}
		dampers[key] = d
		if d.reported.known {
			conditions[key] = d.condition()
		}
		if at, held := d.due(); held {
			next = earlier(next, at)
		}
	}
	m.dampers = dampers

	m.mu.Lock()
	defer m.mu.Unlock()
	if !maps.Equal(m.reported, conditions) {
		m.reported = conditions
		signal(m.changed)
	}
	return next
}
