package simulator

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/policy"
	"pveha/crm"
	"pveha/crm/placement"
	"pveha/internal/ha"
)

var (
	// errNotMounted is returned on a node whose cluster file system does not work.
	errNotMounted = errors.New("cfs connection refused - not mounted?")
	// errReadOnly is returned for writes without quorum.
	errReadOnly = errors.New("cfs is read-only - no quorum?")
	// errTooLarge is returned for a status that pmxcfs would refuse.
	errTooLarge = errors.New("unable to write - File too large")
)

// cfs is the content of the cluster file system, the same for all nodes.
type cfs struct {
	wire, digest bool // see [Options]
	statusSize   int
	facts        map[string][]byte // files that only tell what the nodes have
	dc           datacenter

	manager  *ha.ManagerStatus
	lrms     map[string]*ha.LRMStatus
	commands string // pending CRM commands, one per line
	rules    []byte
	groups   []byte // nil: no such file
	policies []byte
	applied  *policy.Applied // of policies to snapshot; nil after a change
	locks    map[string]*lock

	guests   map[ha.SID]*guest
	snapshot map[ha.SID]ha.ServiceConfig // of guests; nil after a change

	staticStats  map[ha.SID]serviceFigures
	dynamicStats map[ha.SID]serviceFigures
}

func newCFS(s *Scenario, opts Options) *cfs {
	f := &cfs{
		wire:         opts.Wire,
		digest:       opts.Digest,
		statusSize:   cmp.Or(opts.StatusSize, ha.MaxStatusSize),
		facts:        s.facts,
		dc:           datacenter{s.scheduling, s.shutdownPolicy, s.maxWorkers, s.fencing, ""},
		manager:      s.manager,
		lrms:         map[string]*ha.LRMStatus{},
		rules:        s.rules,
		groups:       s.groups,
		policies:     s.policies,
		locks:        map[string]*lock{},
		guests:       map[ha.SID]*guest{},
		staticStats:  maps.Clone(s.staticStats),
		dynamicStats: maps.Clone(s.dynamicStats),
	}
	for sid, g := range s.services {
		c := *g
		f.guests[sid] = &c
	}
	return f
}

// guest returns a configured guest for changes.
func (f *cfs) guest(sid ha.SID) (*guest, error) {
	g := f.guests[sid]
	if g == nil {
		return nil, fmt.Errorf("no such service '%s'", sid)
	}
	f.snapshot = nil
	return g, nil
}

func (f *cfs) services() map[ha.SID]ha.ServiceConfig {
	if f.snapshot == nil {
		f.applied = nil
		f.snapshot = make(map[ha.SID]ha.ServiceConfig, len(f.guests))
		for sid, g := range f.guests {
			f.snapshot[sid] = g.ServiceConfig
		}
	}
	return f.snapshot
}

// place moves a guest's configuration.
func (f *cfs) place(sid ha.SID, from, to string) error {
	g, err := f.guest(sid)
	if err != nil {
		return err
	}
	if g.Node != from {
		return fmt.Errorf("current_node for '%s' does not match (%s != %s)", sid, from, g.Node)
	}
	g.Node = to
	return nil
}

// mount is the cluster file system on one node. A write wakes the daemons that it concerns.
type mount struct {
	cfs  *cfs
	hw   *hardware
	node *node
}

// mounted returns an error while the node cannot use the cluster file system.
func (m mount) mounted() error {
	if !m.node.cfsRW {
		return errNotMounted
	}
	return nil
}

// writable returns an error while the node cannot write to the cluster file system.
func (m mount) writable() error {
	if err := m.mounted(); err != nil {
		return err
	}
	if !(membership{m.hw, m.node}).Quorate() {
		return errReadOnly
	}
	return nil
}

// ReadManagerStatus returns the last status of the master.
func (m mount) ReadManagerStatus() (*ha.ManagerStatus, error) {
	if err := m.mounted(); err != nil {
		return nil, err
	}
	return m.cfs.manager, nil
}

// WriteManagerStatus replaces the manager status.
func (m mount) WriteManagerStatus(s *ha.ManagerStatus) error {
	if err := m.writable(); err != nil {
		return err
	}
	f := m.cfs
	defer m.wakeLRMs(f.manager)
	if !f.wire {
		f.manager = s.Clone()
		return nil
	}
	text := s.Encode()
	if len(text) > f.statusSize {
		return errTooLarge
	}
	var err error
	f.manager, err = ha.ParseManagerStatus(fileManagerStatus, text)
	return err
}

// ReadLRMStatus returns the last status of a node's LRM.
func (m mount) ReadLRMStatus(node string) (*ha.LRMStatus, error) {
	if err := m.mounted(); err != nil {
		return nil, err
	}
	if s := m.cfs.lrms[node]; s != nil {
		return s, nil
	}
	return &ha.LRMStatus{}, nil
}

// WriteLRMStatus replaces the status of the local LRM.
func (m mount) WriteLRMStatus(s *ha.LRMStatus) error {
	if err := m.writable(); err != nil {
		return err
	}
	f := m.cfs
	m.wakeForLRMStatus(m.node.name, f.lrms[m.node.name], s)
	if !f.wire {
		f.lrms[m.node.name] = s.Clone()
		return nil
	}
	text := s.Encode()
	if len(text) > ha.MaxStatusSize {
		return errTooLarge
	}
	var err error
	f.lrms[m.node.name], err = ha.ParseLRMStatus("lrm_status", text)
	return err
}

// CommandsPending reports whether there are pending CRM commands.
func (m mount) CommandsPending() (bool, error) {
	if err := m.mounted(); err != nil {
		return false, err
	}
	return m.cfs.commands != "", nil
}

// TakeCommands empties the queue.
func (m mount) TakeCommands() (string, error) {
	if err := m.writable(); err != nil {
		return "", err
	}
	queue := m.cfs.commands
	m.cfs.commands = ""
	return queue, nil
}

// Services returns the configured services. They have a digest only with [Options.Digest].
func (m mount) Services() (map[ha.SID]ha.ServiceConfig, string, error) {
	if err := m.mounted(); err != nil {
		return nil, "", err
	}
	services := m.cfs.services()
	if !m.cfs.digest {
		return services, "", nil
	}
	var grouped []string
	for sid, cfg := range services {
		if cfg.Group != "" {
			grouped = append(grouped, string(sid)+" "+cfg.Group)
		}
	}
	slices.Sort(grouped)
	return services, strings.Join(grouped, "\n"), nil
}

// UpdateServices changes the configuration, either completely or not at all.
func (m mount) UpdateServices(changes map[ha.SID]crm.ServiceChange) error {
	if err := m.writable(); err != nil {
		return err
	}
	f := m.cfs
	for _, sid := range slices.Sorted(maps.Keys(changes)) {
		if f.guests[sid] == nil {
			return fmt.Errorf("no such resource '%s'", sid)
		}
	}
	for sid, change := range changes {
		g := f.guests[sid]
		if change.State != "" {
			g.State = change.State
		}
		if change.Failback != nil {
			g.Failback = *change.Failback
		}
		if change.DeleteGroup {
			g.Group = ""
		}
	}
	f.snapshot = nil
	return nil
}

// Rules returns the affinity rules.
func (m mount) Rules() (*hacfg.Rules, error) {
	if err := m.mounted(); err != nil {
		return nil, err
	}
	r, _ := hacfg.ParseRules(fileRules, m.cfs.rules)
	return r, nil
}

// WriteRules replaces the affinity rules.
func (m mount) WriteRules(r *hacfg.Rules) error {
	if err := m.writable(); err != nil {
		return err
	}
	raw, err := r.Write()
	if err != nil {
		return err
	}
	m.cfs.rules, m.cfs.applied = raw, nil
	return nil
}

// Groups returns the groups.
func (m mount) Groups() (*hacfg.Groups, error) {
	if err := m.mounted(); err != nil {
		return nil, err
	}
	g, _ := hacfg.ParseGroups(fileGroups, m.cfs.groups)
	return g, nil
}

// DeleteGroups deletes the groups file.
func (m mount) DeleteGroups() error {
	if err := m.writable(); err != nil {
		return err
	}
	if m.cfs.groups == nil {
		return errors.New("failed to remove group config: no such file")
	}
	m.cfs.groups = nil
	return nil
}

// RemoveLocks removes the guest's lock if it is one of locks.
func (m mount) RemoveLocks(sid ha.SID, locks []string, _ string) (string, error) {
	if err := m.writable(); err != nil {
		return "", err
	}
	g, err := m.cfs.guest(sid)
	if err != nil {
		return "", err
	}
	for _, l := range locks {
		if g.lock == l {
			g.lock = ""
			return l, nil
		}
	}
	return "", nil
}

// Steal moves the configuration of a guest whose node was fenced.
func (m mount) Steal(sid ha.SID, from, to string) error {
	if err := m.writable(); err != nil {
		return err
	}
	err := m.cfs.place(sid, from, to)
	if g := m.cfs.guests[sid]; err == nil {
		g.disks = cmp.Or(g.disks, from)
	}
	return err
}

// Scheduling returns the cluster's scheduling settings.
func (m mount) Scheduling() (placement.Scheduling, error) {
	return m.cfs.dc.scheduling, nil
}

// ShutdownPolicy returns the cluster's shutdown policy.
func (m mount) ShutdownPolicy() (ha.ShutdownPolicy, error) {
	return m.cfs.dc.policy, nil
}

// MaxWorkers returns how many orders a node executes at the same time. Zero, the value
// of the Perl stack's simulator, means that each order is executed within the round.
func (m mount) MaxWorkers() (int, error) { return m.cfs.dc.maxWorkers, nil }

// PublishedHealth implements [lrm.HealthReports].
func (m mount) PublishedHealth(node string) (map[ha.SID]ha.GuestHealth, error) {
	status, err := m.ReadLRMStatus(node)
	if err != nil {
		return nil, err
	}
	return status.Health, nil
}

// GuestOwner returns the node of a guest.
func (m mount) GuestOwner(sid ha.SID) (string, error) {
	services, _, err := m.Services()
	return services[sid].Node, err
}

// GuestLock returns the lock of a guest.
func (m mount) GuestLock(sid ha.SID, _ string) (string, error) { return m.cfs.lockOf(sid) }

// Reclaim moves the configuration of a guest to the node.
func (m mount) Reclaim(sid ha.SID, from string) error { return m.Steal(sid, from, m.node.name) }

func (f *cfs) lockOf(sid ha.SID) (string, error) {
	g := f.guests[sid]
	if g == nil {
		return "", fmt.Errorf("no such service '%s'", sid)
	}
	return g.lock, nil
}
