package simulator

import (
	"fmt"
	"maps"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/crm/placement"
	"pveha/crm/usage"
	"pveha/internal/ha"
)

// The files of a scenario directory. Only cmdlist is required.
const (
	fileCommands      = "cmdlist"
	fileHardware      = "hardware_status"
	fileServices      = "service_config"
	fileManagerStatus = "manager_status"
	fileRules         = "rules_config"
	fileGroups        = "groups"
	fileFence         = "fence.cfg"
	fileDatacenter    = "datacenter.cfg"
	fileStaticStats   = "static_service_stats"
	fileDynamicStats  = "dynamic_service_stats"
	prefixGuests      = "service_status_" // followed by the name of the node: guests that run there at the start
)

// Scenario is the initial state of a cluster and a list of commands.
type Scenario struct {
	Name  string
	Steps [][]Command // executed one after the other, some rounds apart or at their own times

	extended bool     // has commands that the Perl stack's simulator does not have
	byEvents bool     // see [FileDaemons]
	lastTime ha.Epoch // of the last step with a time
	nodes    map[string]nodeSetup
	services map[ha.SID]*guest
	manager  *ha.ManagerStatus
	rules    []byte
	groups   []byte // nil: no such file
	policies []byte
	facts    map[string][]byte // what the nodes have, by the name of the file
	running  map[string]map[ha.SID]bool

	scheduling     placement.Scheduling
	shutdownPolicy ha.ShutdownPolicy
	maxWorkers     int // 0: orders are executed within the round
	fencing        hacfg.FencingMode
	fenceDevices   *hacfg.Fence // nil: no such file
	staticStats    map[ha.SID]serviceFigures
	dynamicStats   map[ha.SID]serviceFigures
}

// nodeSetup is a node's entry in hardware_status.
type nodeSetup struct {
	power, network bool
	maxCPU, maxMem *float64 // cores and bytes; nil: missing
	version        string
	shutdown       string // "", "reboot" or "shutdown"
	cfsRW          bool   // the cluster file system can be read and written
	cfsUpdate      bool   // Refresh succeeds
}

// guest is a configured service with its guest.
type guest struct {
	ha.ServiceConfig
	lock     string         // lock in the guest's configuration; "" for none
	failures map[string]int // number of tries that will fail, by action; see fail
	lines    settings       // of the guest's own configuration; replaced, never changed
	disks    string         // the node that has its local disks since a recovery; "": its own
}

// serviceFigures are the statistics of a guest, in cores and bytes.
type serviceFigures struct{ cpu, mem *float64 }

// Defaults for values that a scenario leaves out.
const (
	defaultNodeCPU    = 24.0
	defaultNodeMem    = 131072.0 * mebi
	defaultServiceCPU = 4.0
	defaultServiceMem = 4096.0 * mebi
	defaultUsedCPU    = 2.0
	defaultUsedMem    = 2048.0 * mebi
	defaultVersion    = "9.0.0~2"

	mebi = 1 << 20
)

// Parse parses the files of a scenario directory, given by name.
func Parse(name string, files map[string][]byte) (*Scenario, error) {
	s := &Scenario{
		Name:           name,
		running:        map[string]map[ha.SID]bool{},
		scheduling:     placement.DefaultScheduling(),
		shutdownPolicy: ha.PolicyConditional,
		fencing:        hacfg.FencingWatchdog,
	}
	p := parser{files: files, s: s}
	for _, read := range []func() error{
		p.hardware, p.services, p.managerStatus, p.configs, p.datacenter, p.statistics, p.guests, p.daemons, p.commands,
	} {
		if err := read(); err != nil {
			return nil, err
		}
		if p.err != nil {
			return nil, p.err
		}
	}
	return s, nil
}

// Nodes returns the names of the scenario's nodes, sorted.
func (s *Scenario) Nodes() []string { return slices.Sorted(maps.Keys(s.nodes)) }

// Ends reports whether the scenario says when it ends.
func (s *Scenario) Ends() bool {
	if len(s.Steps) == 0 {
		return false
	}
	last := s.Steps[len(s.Steps)-1]
	return len(last) > 0 && last[len(last)-1].Verb == VerbEnd
}

type parser struct {
	files map[string][]byte
	s     *Scenario
	err   error // first invalid value
}

func (p *parser) hardware() error {
	p.s.nodes = map[string]nodeSetup{}
	if _, ok := p.files[fileHardware]; !ok {
		cpu, mem := defaultNodeCPU, defaultNodeMem
		for _, node := range []string{"node1", "node2", "node3"} {
			p.s.nodes[node] = nodeSetup{maxCPU: &cpu, maxMem: &mem, cfsRW: true, cfsUpdate: true}
		}
		return nil
	}
	var raw map[string]struct {
		Power    string                       `json:"power"`
		Network  string                       `json:"network"`
		MaxCPU   lenient                      `json:"maxcpu"`
		MaxMem   lenient                      `json:"maxmem"`
		Version  string                       `json:"pve-manager-version"`
		Shutdown string                       `json:"shutdown"`
		CFS      struct{ RW, Update lenient } `json:"cfs"`
	}
	if err := p.json(fileHardware, &raw); err != nil {
		return err
	}
	if len(raw) == 0 {
		return fmt.Errorf("%s: no node in it", fileHardware)
	}
	for _, node := range slices.Sorted(maps.Keys(raw)) {
		h, of := raw[node], "node "+node+": "
		p.check(fileHardware, oneOf(of+"power", h.Power, "on", "off"))
		p.check(fileHardware, oneOf(of+"network", h.Network, "on", "off"))
		if h.Shutdown != "" {
			p.check(fileHardware, oneOf(of+"shutdown", h.Shutdown, string(VerbReboot), string(VerbShutdown)))
		}
		p.s.nodes[node] = nodeSetup{
			power: h.Power == "on", network: h.Network == "on",
			maxCPU:  p.number(fileHardware, of+"maxcpu", h.MaxCPU),
			maxMem:  p.number(fileHardware, of+"maxmem", h.MaxMem),
			version: h.Version, shutdown: h.Shutdown,
			cfsRW:     p.boolean(fileHardware, of+"cfs rw", h.CFS.RW, true),
			cfsUpdate: p.boolean(fileHardware, of+"cfs update", h.CFS.Update, true),
		}
	}
	return nil
}

func (p *parser) managerStatus() error {
	raw, ok := p.files[fileManagerStatus]
	if !ok {
		p.s.manager = &ha.ManagerStatus{}
		return nil
	}
	var err error
	p.s.manager, err = ha.ParseManagerStatus(fileManagerStatus, raw)
	return err
}

// configs checks the files that have the format of a real cluster. Warnings of their
// parsers are not errors, because the HA stack ignores such lines too.
func (p *parser) configs() error {
	p.s.rules = p.files[fileRules]
	p.s.groups = p.files[fileGroups]
	p.s.policies = p.files[filePolicies]
	p.s.facts = map[string][]byte{fileStorage: p.files[fileStorage], fileReplication: p.files[fileReplication]}
	if raw, ok := p.files[fileFence]; ok {
		devices, err := hacfg.ParseFenceStrictly(fileFence, raw)
		if err != nil {
			devices = &hacfg.Fence{} // the master would use none of them
			_, _, err = hacfg.ParseFence(fileFence, raw)
		}
		p.s.fenceDevices = devices
		return err
	}
	return nil
}

func (p *parser) guests() error {
	for _, node := range p.s.Nodes() {
		p.s.running[node] = map[ha.SID]bool{}
		name := prefixGuests + node
		if _, ok := p.files[name]; !ok {
			continue
		}
		var raw map[ha.SID]lenient
		if err := p.json(name, &raw); err != nil {
			return err
		}
		for _, sid := range slices.Sorted(maps.Keys(raw)) {
			p.s.running[node][sid] = p.boolean(name, string(sid), raw[sid], false)
		}
	}
	return nil
}

func (p *parser) statistics() error {
	s := p.s
	s.staticStats = map[ha.SID]serviceFigures{}
	if _, ok := p.files[fileStaticStats]; ok {
		if err := p.figures(fileStaticStats, "maxcpu", "maxmem", s.staticStats); err != nil {
			return err
		}
	} else {
		cpu, mem := defaultServiceCPU, defaultServiceMem
		for sid := range s.services {
			s.staticStats[sid] = serviceFigures{cpu: &cpu, mem: &mem}
		}
	}
	s.dynamicStats = map[ha.SID]serviceFigures{}
	if _, ok := p.files[fileDynamicStats]; ok {
		return p.figures(fileDynamicStats, "cpu", "mem", s.dynamicStats)
	}
	cpu, mem := defaultUsedCPU, defaultUsedMem
	for sid := range s.staticStats {
		s.dynamicStats[sid] = serviceFigures{cpu: &cpu, mem: &mem}
	}
	return nil
}

func (p *parser) figures(file, cpu, mem string, into map[ha.SID]serviceFigures) error {
	var raw map[ha.SID]map[string]lenient
	if err := p.json(file, &raw); err != nil {
		return err
	}
	for _, sid := range slices.Sorted(maps.Keys(raw)) {
		of := string(sid) + ": "
		into[sid] = serviceFigures{
			cpu: p.number(file, of+cpu, raw[sid][cpu]),
			mem: p.number(file, of+mem, raw[sid][mem]),
		}
	}
	return nil
}

func (p *parser) datacenter() error {
	if _, ok := p.files[fileDatacenter]; !ok {
		return nil
	}
	var raw struct {
		MaxWorkers lenient `json:"max_workers"`
		Fencing    string  `json:"fencing"`
		HA         struct {
			ShutdownPolicy *string `json:"shutdown_policy"`
		} `json:"ha"`
		CRS struct {
			Mode             *string `json:"ha"`
			RebalanceOnStart lenient `json:"ha-rebalance-on-start"`
			AutoRebalance    lenient `json:"ha-auto-rebalance"`
			Threshold        lenient `json:"ha-auto-rebalance-threshold"`
			Method           *string `json:"ha-auto-rebalance-method"`
			Hold             lenient `json:"ha-auto-rebalance-hold-duration"`
			Margin           lenient `json:"ha-auto-rebalance-margin"`
		} `json:"crs"`
	}
	if err := p.json(fileDatacenter, &raw); err != nil {
		return err
	}
	p.s.maxWorkers = p.count(fileDatacenter, "max_workers", raw.MaxWorkers, 0)
	p.check(fileDatacenter, chooseFencing(&p.s.fencing, raw.Fencing))
	if raw.HA.ShutdownPolicy != nil {
		p.s.shutdownPolicy = ha.ShutdownPolicy(*raw.HA.ShutdownPolicy)
	}
	sched, crs := &p.s.scheduling, raw.CRS
	if crs.Mode != nil && *crs.Mode != "" {
		sched.Mode = placement.SchedulerMode(*crs.Mode)
	}
	auto := &sched.AutoRebalance
	sched.RebalanceOnStart = p.boolean(fileDatacenter, "ha-rebalance-on-start", crs.RebalanceOnStart, false)
	auto.Enabled = p.boolean(fileDatacenter, "ha-auto-rebalance", crs.AutoRebalance, false)
	if n := p.number(fileDatacenter, "ha-auto-rebalance-threshold", crs.Threshold); n != nil {
		auto.Threshold = *n
	}
	if crs.Method != nil {
		auto.Method = usage.Method(*crs.Method)
	}
	auto.Hold = p.count(fileDatacenter, "ha-auto-rebalance-hold-duration", crs.Hold, auto.Hold)
	if n := p.number(fileDatacenter, "ha-auto-rebalance-margin", crs.Margin); n != nil {
		auto.Margin = *n
	}
	return nil
}
