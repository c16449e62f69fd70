package simulator

import (
	"maps"
	"slices"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/crm/placement"
	"pveha/crm/rationale"
	"pveha/internal/ha"
)

// Detail is the complete state of the cluster at one time: its daemons, its cluster
// file system and its hardware. It is a copy.
type Detail struct {
	Now     ha.Epoch
	Cluster ClusterDetail
	Nodes   []NodeDetail  // sorted by name
	Guests  []GuestDetail // sorted by service ID
}

// ClusterDetail is the state that does not belong to a single node.
type ClusterDetail struct {
	Master      string       `json:"master"`
	Quorate     bool         `json:"quorate"`
	ManagerLock *LockDetail  `json:"managerLock"` // nil: never taken, or released
	Disarm      DisarmDetail `json:"disarm"`
	Queue       []string     `json:"queue"` // CRM commands that no master has read yet
	Settings    Settings     `json:"settings"`
}

// LockDetail is a lock of the cluster file system. It expires 120 seconds after its
// last refresh.
type LockDetail struct {
	Holder string   `json:"holder"`
	Since  ha.Epoch `json:"since"` // last refresh
}

// DisarmDetail is the progress of disarming; both fields are "" if armed.
type DisarmDetail struct {
	Mode  ha.DisarmMode  `json:"mode"`
	State ha.DisarmState `json:"state"`
}

// Settings are the settings of datacenter.cfg that HA uses.
type Settings struct {
	Scheduling     placement.Scheduling `json:"scheduling"`
	ShutdownPolicy ha.ShutdownPolicy    `json:"shutdownPolicy"`
	MaxWorkers     int                  `json:"maxWorkers"` // 0: orders are executed within the round
	Fencing        hacfg.FencingMode    `json:"fencing"`
	OnIsolation    string               `json:"on_isolation,omitempty"`
}

// NodeDetail is one node.
type NodeDetail struct {
	Name        string       `json:"name"`
	Power       bool         `json:"power"`
	Network     bool         `json:"network"`
	Board       string       `json:"board"` // state of its fence device, see [VerbBoard]
	Version     string       `json:"version"`
	Shutdown    string       `json:"shutdown"`    // "reboot" or "shutdown" while it shuts down
	CFSRW       bool         `json:"cfsRW"`       // the cluster file system can be read and written
	CFSUpdate   bool         `json:"cfsUpdate"`   // Refresh succeeds
	CRM         ha.CRMState  `json:"crm"`         // "" if the daemon is not running
	LRM         ha.LRMState  `json:"lrm"`         // "" if the daemon is not running
	Mode        ha.LRMMode   `json:"mode"`        // of the LRM
	State       ha.NodeState `json:"state"`       // as the master sees it
	Maintenance bool         `json:"maintenance"` // requested by the administrator
	Lock        *LockDetail  `json:"lock"`        // of its LRM
	Watchdog    *ha.Epoch    `json:"watchdog"`    // last update of the oldest client of its watchdog; nil: none
	Running     int          `json:"running"`     // guests
	Commands    int          `json:"orders"`      // orders that its LRM is executing
	CPU         float64      `json:"cpu"`         // cores used by the running guests
	MaxCPU      float64      `json:"maxcpu"`
	Mem         float64      `json:"mem"` // bytes
	MaxMem      float64      `json:"maxmem"`
}

// GuestDetail is one configured service with its guest.
type GuestDetail struct {
	SID                ha.SID          `json:"sid"`
	Wanted             ha.RequestState `json:"wanted"`
	State              ha.ServiceState `json:"state"`  // "" if no master has seen it yet
	Node               string          `json:"node"`   // where its configuration is
	Target             string          `json:"target"` // node to which it is being moved
	Runs               []string        `json:"runs"`   // nodes on which it runs: never more than one if all is well
	Failed             []string        `json:"failed"` // nodes on which the start failed
	Home               string          `json:"home"`   // node to return to after its maintenance
	Command            string          `json:"command"`
	Lock               string          `json:"lock"`
	Fail               map[string]int  `json:"fail"` // number of tries that will fail, by action; -1: all
	Group              string          `json:"group"`
	Failback           bool            `json:"failback"`
	AutoRebalance      bool            `json:"autoRebalance"`
	MaxRestart         int             `json:"maxRestart"`
	MaxRelocate        int             `json:"maxRelocate"`
	CPU                float64         `json:"cpu"`
	MaxCPU             float64         `json:"maxcpu"`
	Mem                float64         `json:"mem"`
	MaxMem             float64         `json:"maxmem"`
	AwaitsConfirmation bool            `json:"waitsForProof,omitempty"` // that its lost node is off
	// Options has those of [hacfg.ResourceOptions] that differ from their defaults, by name. The four
	// that also have a field above keep it for existing clients.
	Options map[string]int `json:"options,omitempty"`
}

// Detail returns the state of the cluster.
func (c *Cluster) Detail() Detail {
	d := Detail{Now: c.now, Cluster: c.clusterDetail()}
	for _, name := range c.names {
		d.Nodes = append(d.Nodes, c.nodeDetail(c.nodes[name]))
	}
	for _, sid := range slices.Sorted(maps.Keys(c.cfs.guests)) {
		d.Guests = append(d.Guests, c.guestDetail(sid))
	}
	return d
}

func (c *Cluster) clusterDetail() ClusterDetail {
	_, quorate := c.online()
	d := ClusterDetail{
		Master:      c.cfs.manager.MasterNode,
		Quorate:     quorate,
		ManagerLock: c.cfs.lockDetail(managerLock),
		Queue:       strings.FieldsFunc(c.cfs.commands, func(r rune) bool { return r == '\n' }),
		Settings:    Settings{c.cfs.dc.scheduling, c.cfs.dc.policy, c.cfs.dc.maxWorkers, c.cfs.dc.fencing, c.cfs.dc.onIsolation},
	}
	if disarm := c.cfs.manager.Disarm; disarm != nil {
		d.Disarm = DisarmDetail{disarm.Mode, disarm.State}
	}
	return d
}

func (f *cfs) lockDetail(name string) *LockDetail {
	l := f.locks[name]
	if l == nil {
		return nil
	}
	return &LockDetail{Holder: l.holder, Since: l.since}
}

func (c *Cluster) nodeDetail(n *node) NodeDetail {
	ms := c.cfs.manager
	d := NodeDetail{
		Name: n.name, Power: n.power, Network: n.network, Version: n.version, Shutdown: n.shutdown,
		CFSRW: n.cfsRW, CFSUpdate: n.cfsUpdate, Board: n.board.state,
		State: ms.NodeStatus[n.name], Maintenance: ms.NodeRequest[n.name].Maintenance,
		Lock: c.cfs.lockDetail(agentLock(n.name)), Commands: len(n.workers),
		MaxCPU: defaultNodeCPU, MaxMem: defaultNodeMem,
	}
	if d.Version == "" {
		d.Version = defaultVersion
	}
	if d.State == "" {
		d.State = ha.NodeUnknown
	}
	if n.crm != nil {
		d.CRM = n.crm.State()
	}
	if n.lrm != nil {
		d.LRM, d.Mode = n.lrm.State(), n.lrm.Mode()
	}
	for _, w := range n.watchdogs {
		if updated := w.updated; d.Watchdog == nil || updated < *d.Watchdog {
			d.Watchdog = &updated
		}
	}
	if n.maxCPU != nil {
		d.MaxCPU = *n.maxCPU
	}
	if n.maxMem != nil {
		d.MaxMem = *n.maxMem
	}
	for _, sid := range slices.Sorted(maps.Keys(n.running)) {
		if n.running[sid] && c.cfs.guests[sid] != nil {
			d.Running++
			used := c.cfs.dynamicStats[sid]
			d.CPU += valueOr(used.cpu, 0)
			d.Mem += valueOr(used.mem, 0)
		}
	}
	return d
}

func valueOr(v *float64, without float64) float64 {
	if v == nil {
		return without
	}
	return *v
}

// changedOptions returns the options that differ from their defaults, or nil.
func changedOptions(config *ha.ServiceConfig) (changed map[string]int) {
	for option := range hacfg.ResourceOptions() {
		if value := option.Get(config); value != option.Default {
			if changed == nil {
				changed = map[string]int{}
			}
			changed[option.Name] = value
		}
	}
	return changed
}

func (c *Cluster) guestDetail(sid ha.SID) GuestDetail {
	g := c.cfs.guests[sid]
	limit, used := c.cfs.staticStats[sid], c.cfs.dynamicStats[sid]
	d := GuestDetail{
		SID: sid, Wanted: g.State, Node: g.Node, Lock: g.lock, Fail: g.failures, Group: g.Group,
		Failback: g.Failback, AutoRebalance: g.AutoRebalance, MaxRestart: g.MaxRestart, MaxRelocate: g.MaxRelocate,
		Options: changedOptions(&g.ServiceConfig),
		CPU:     valueOr(used.cpu, 0), MaxCPU: valueOr(limit.cpu, 0),
		Mem: valueOr(used.mem, 0), MaxMem: valueOr(limit.mem, 0),
	}
	if s := c.cfs.manager.ServiceStatus[sid]; s != nil {
		d.State, d.Target, d.Home = s.State, s.Target, s.MaintenanceNode
		d.AwaitsConfirmation = c.cfs.manager.AwaitsConfirmation(sid)
		d.Failed, d.Command = slices.Clone(s.FailedNodes), strings.Join(s.Cmd, " ")
	}
	for _, name := range c.names {
		if c.nodes[name].running[sid] {
			d.Runs = append(d.Runs, name)
		}
	}
	return d
}

// Config returns the files of the affinity rules and of the groups; groups is nil if
// there is no such file.
func (c *Cluster) Config() (rules, groups []byte) {
	return slices.Clone(c.cfs.rules), slices.Clone(c.cfs.groups)
}

// Explain explains why a service is where it is, from the view of a new master.
func (c *Cluster) Explain(sid ha.SID) (*rationale.Explanation, error) {
	c.log.muted = true
	defer func() { c.log.muted = false }()
	name := c.cfs.manager.MasterNode
	if c.nodes[name] == nil {
		name = c.names[0]
	}
	// A node whose file system works, whatever the scenario has done to the others.
	onlooker := &node{name: name, nodeSetup: nodeSetup{power: true, network: true, cfsRW: true, cfsUpdate: true}}
	return rationale.Explain(c.daemons.newEnv(onlooker, daemonCRM, c.now), sid)
}

// NodeNames returns the names of the nodes, sorted.
func (c *Cluster) NodeNames() []string { return slices.Clone(c.names) }
