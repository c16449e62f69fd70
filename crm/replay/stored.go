package replay

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"pveha/cfgparse"
	"pveha/cfgparse/hacfg"
	"pveha/crm"
	"pveha/crm/fence"
	"pveha/crm/nodestate"
	"pveha/crm/outage"
	"pveha/crm/usage"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/release"
)

// The files of a round. They and the types below are stored data, see package history.
const (
	fileBefore   = "round/before" // the manager status, see [history.StatusText]
	fileAfter    = "round/after"
	fileServices = "round/services"
	fileGuests   = "round/guests"
	fileSettings = "round/settings"
	fileRules    = "round/rules.cfg"
	fileGroups   = "round/groups.cfg"
	fileLRM      = "round/lrm_status/" // and the name of the node
)

// round is the part of [crm.Inputs] that changes with every round.
type round struct {
	// Unplayable is why nothing else was stored.
	Unplayable string `json:"unplayable,omitempty"`
	// Sum is that of all files, as a lost event may have left an older text of one.
	Sum uint32 `json:"sum,omitempty"`

	Now       ha.Epoch            `json:"now,omitempty"`
	Extra     bool                `json:"extra,omitempty"`
	Inherited bool                `json:"inherited,omitempty"`
	Commands  []string            `json:"commands,omitempty"`
	Away      map[string]ha.Epoch `json:"away,omitempty"`
	Uneven    int                 `json:"uneven,omitempty"`
	Recovered map[ha.SID]bool     `json:"recovered,omitempty"`
	Lost      map[string]bool     `json:"lost,omitempty"`
	Dead      map[string]bool     `json:"dead,omitempty"`
	Booting   map[string]bool     `json:"booting,omitempty"`
	Off       map[string]string   `json:"off,omitempty"`
	Failed    map[ha.SID]bool     `json:"failed,omitempty"`
}

var outcomes = []string{fence.Pending: "pending", fence.Confirmed: "confirmed", fence.Failed: "failed"}

// settings is the part that seldom changes.
type settings struct {
	Master           string            `json:"master"`
	Nodes            map[string]member `json:"nodes"`
	Doubt            string            `json:"doubt,omitempty"`
	Scheduler        crm.SchedulerMode `json:"scheduler"`
	RebalanceOnStart bool              `json:"rebalance_on_start,omitempty"`
	AutoRebalance    autoRebalance     `json:"auto_rebalance"`
	Advised          bool              `json:"advised,omitempty"` // the round has a fileAdvice
	Outage           *outage.Plan      `json:"outage,omitempty"`
	Awaits           []string          `json:"awaits,omitempty"`
}

// member is what is known of a node.
type member struct {
	Online  *bool        `json:"online,omitempty"` // nil: it is not in the cluster
	Read    bool         `json:"read,omitempty"`   // the status of its LRM
	Mode    ha.LRMMode   `json:"mode,omitempty"`
	Silent  bool         `json:"silent,omitempty"`
	Load    *load        `json:"load,omitempty"`
	Release *nodeRelease `json:"release,omitempty"`
}

// guest is a [usage.Service].
type guest struct {
	Node    string          `json:"node"`
	State   ha.RequestState `json:"state"`
	Running bool            `json:"running,omitempty"`
	Missing string          `json:"missing,omitempty"`
	Load    *load           `json:"load,omitempty"`
}

// These types are converted from those of the core. So a field that is added there has to be stored.
type (
	service struct {
		Node          string          `json:"node"`
		State         ha.RequestState `json:"state"`
		Group         string          `json:"group,omitempty"`
		Failback      bool            `json:"failback,omitempty"`
		AutoRebalance bool            `json:"auto_rebalance,omitempty"`
		MaxRestart    int             `json:"max_restart"`
		MaxRelocate   int             `json:"max_relocate"`
	}
	load struct {
		CPU    float64 `json:"cpu,omitempty"`
		MaxCPU float64 `json:"maxcpu,omitempty"`
		Mem    uint64  `json:"mem,omitempty"`
		MaxMem uint64  `json:"maxmem,omitempty"`
	}
	autoRebalance struct {
		Enabled   bool         `json:"enabled,omitempty"`
		Threshold float64      `json:"threshold"`
		Hold      int          `json:"hold"`
		Margin    float64      `json:"margin"`
		Method    usage.Method `json:"method"`
	}
	nodeRelease struct {
		Manager   string `json:"manager,omitempty"`
		Daemons   string `json:"daemons,omitempty"`
		MayBeOurs bool   `json:"may_be_ours,omitempty"`
	}
)

func roundEvent(r round) history.Event {
	text, _ := json.Marshal(r) // it has no value that could fail
	return history.Event{Kind: history.KindRound, Round: text}
}

// store returns the events for a round.
func store(before, after *ha.ManagerStatus, in *crm.Inputs) []history.Event {
	rules, rulesErr := bare(in.Rules.Source, in.Rules.Write)
	groups, groupsErr := bare(in.Groups.Source, in.Groups.Write)
	services, servicesErr := json.Marshal(mapped(in.Services, func(s ha.ServiceConfig) service { return service(s) }))
	guests, guestsErr := json.Marshal(mapped(in.Guests, func(g usage.Service) guest {
		return guest{Node: g.Node, State: g.State, Running: g.Running, Missing: g.Missing, Load: (*load)(g.Stats)}
	}))
	set := settingsOf(in)
	setText, setErr := json.Marshal(set)
	if err := errors.Join(rulesErr, groupsErr, servicesErr, guestsErr, setErr); err != nil {
		return []history.Event{roundEvent(round{Unplayable: err.Error()})}
	}
	files := history.Files{
		fileBefore: history.StatusText(before), fileAfter: history.StatusText(after), fileRules: rules, fileGroups: groups,
		fileServices: history.Lines(services), fileGuests: history.Lines(guests), fileSettings: history.Lines(setText),
	}
	if set.Advised {
		files[fileAdvice] = adviceText(in)
	}
	orders := make(map[string]string, len(before.ServiceStatus))
	for sid, s := range before.ServiceStatus {
		orders[s.UID] = string(sid)
	}
	for node, status := range in.LRMs {
		files[fileLRM+node] = lrmText(status, orders)
	}
	r := round{
		Now: in.Now, Extra: in.Extra, Inherited: in.Inherited, Uneven: in.Uneven, Recovered: in.Recovered, Lost: in.Lost, Dead: in.Dead, Failed: in.Failed,
		Away: maps.Clone(in.Away), Off: mapped(in.Off, func(o fence.Outcome) string { return outcomes[o] }), Sum: sum(files, set), Booting: in.Booting,
	}
	maps.DeleteFunc(r.Away, func(node string, _ ha.Epoch) bool { return in.Members[node].Online })
	for _, line := range ha.CommandLines(in.Commands) {
		if _, err := ha.ParseCommand(line); err == nil { // another decides nothing, and may hold anything
			r.Commands = append(r.Commands, line)
		}
	}
	var events []history.Event
	for _, file := range files.Whole() {
		events = append(events, history.Event{Kind: history.KindFile, File: &file})
	}
	return append(events, roundEvent(r))
}

// bare returns the text of a configuration file without comments.
func bare(source string, write func() ([]byte, error)) (string, error) {
	if source != "" {
		return cfgparse.Bare([]byte(source)), nil
	}
	text, err := write()
	return cfgparse.Bare(text), err
}

func settingsOf(in *crm.Inputs) settings {
	s := settings{
		Master: in.Master, Doubt: in.Doubt, Nodes: map[string]member{}, Advised: advised(in), Outage: in.Outage, Awaits: in.Awaits,
		Scheduler: in.Scheduling.Mode, RebalanceOnStart: in.Scheduling.RebalanceOnStart, AutoRebalance: autoRebalance(in.Scheduling.AutoRebalance),
	}
	for _, node := range slices.AppendSeq(slices.Collect(maps.Keys(in.Members)), maps.Keys(in.Modes)) {
		m := member{Read: in.LRMs[node] != nil, Mode: in.Modes[node], Silent: in.Silent[node]}
		if seen, configured := in.Members[node]; configured {
			m.Online = &seen.Online
		}
		if stats, known := in.Nodes[node]; known {
			m.Load = new(load(stats))
		}
		if packages, known := in.Releases[node]; known {
			m.Release = new(nodeRelease(packages))
		}
		s.Nodes[node] = m
	}
	return s
}

// lrmText returns the status of an LRM without its time, and with the UIDs of [history.StatusText].
// Answers to orders that are over are left out.
func lrmText(status *ha.LRMStatus, orders map[string]string) string {
	s := status.Clone()
	s.Timestamp, s.Results, s.Guards = min(s.Timestamp, 1), map[string]ha.Result{}, s.Guards[:0]
	for uid, result := range status.Results {
		if sid, current := orders[uid]; current {
			s.Results[sid] = result
		}
	}
	for _, uid := range status.Guards {
		if sid, current := orders[uid]; current {
			s.Guards = append(s.Guards, sid)
		}
	}
	slices.Sort(s.Guards)
	return history.Lines(s.Encode())
}

// sum returns the checksum of the files of a round.
func sum(files history.Files, set settings) uint32 {
	names := []string{fileBefore, fileAfter, fileServices, fileGuests, fileSettings, fileRules, fileGroups}
	for _, node := range slices.Sorted(maps.Keys(set.Nodes)) {
		if set.Nodes[node].Read {
			names = append(names, fileLRM+node)
		}
	}
	if set.Advised {
		names = append(names, fileAdvice)
	}
	return files.Sum(names)
}

func mapped[K comparable, From, To any](m map[K]From, convert func(From) To) map[K]To {
	out := make(map[K]To, len(m))
	for key, value := range m {
		out[key] = convert(value)
	}
	return out
}

// recorded is a round that was read back.
type recorded struct {
	before, after *ha.ManagerStatus
	inputs        *crm.Inputs
}

var errIncomplete = errors.New("a part of its inputs is missing in the record")

// restore is the opposite of store.
func restore(text json.RawMessage, files history.Files) (rec recorded, err error) {
	var r round
	var set settings
	switch err := json.Unmarshal(text, &r); {
	case err != nil:
		return rec, err
	case r.Unplayable != "":
		return rec, errors.New(r.Unplayable)
	case json.Unmarshal([]byte(files[fileSettings]), &set) != nil || sum(files, set) != r.Sum:
		return rec, errIncomplete
	}
	var services map[ha.SID]service
	var guests map[ha.SID]guest
	var beforeErr, afterErr error
	rec.before, beforeErr = ha.ParseManagerStatus(fileBefore, []byte(files[fileBefore]))
	rec.after, afterErr = ha.ParseManagerStatus(fileAfter, []byte(files[fileAfter]))
	err = cmp.Or(beforeErr, afterErr, json.Unmarshal([]byte(files[fileServices]), &services), json.Unmarshal([]byte(files[fileGuests]), &guests))
	in := &crm.Inputs{
		Master: set.Master, Now: r.Now, Extra: r.Extra, Inherited: r.Inherited, Away: r.Away, Uneven: r.Uneven, Recovered: r.Recovered,
		Lost: r.Lost, Dead: r.Dead, Booting: r.Booting, Doubt: set.Doubt, Outage: set.Outage, Awaits: set.Awaits, Failed: r.Failed,
		Off:        mapped(r.Off, func(o string) fence.Outcome { return fence.Outcome(max(slices.Index(outcomes, o), 0)) }),
		Scheduling: crm.Scheduling{Mode: set.Scheduler, RebalanceOnStart: set.RebalanceOnStart, AutoRebalance: crm.AutoRebalance(set.AutoRebalance)},
		Services:   mapped(services, func(s service) ha.ServiceConfig { return ha.ServiceConfig(s) }),
		Guests: mapped(guests, func(g guest) usage.Service {
			return usage.Service{Node: g.Node, State: g.State, Running: g.Running, Missing: g.Missing, Stats: (*usage.ServiceStats)(g.Load)}
		}),
	}
	for _, line := range r.Commands {
		in.Commands += line + "\n"
	}
	in.Rules, _ = hacfg.ParseRules(fileRules, []byte(files[fileRules])) // the master has logged the problems
	in.Groups, _ = hacfg.ParseGroups(fileGroups, []byte(files[fileGroups]))
	if set.Advised {
		err = cmp.Or(err, restoreAdvice(in, files[fileAdvice]))
	}
	rec.inputs = in
	return rec, cmp.Or(err, restoreNodes(in, set.Nodes, files))
}

func restoreNodes(in *crm.Inputs, nodes map[string]member, files history.Files) (err error) {
	in.Members, in.LRMs, in.Modes = map[string]nodestate.Member{}, map[string]*ha.LRMStatus{}, map[string]ha.LRMMode{}
	in.Silent = mapped(nodes, func(m member) bool { return m.Silent })
	loads, releases := map[string]usage.NodeStats{}, release.Cluster{}
	for node, m := range nodes {
		in.Modes[node] = m.Mode
		if m.Online != nil {
			in.Members[node] = nodestate.Member{Online: *m.Online}
		}
		if m.Load != nil {
			loads[node], in.Nodes = usage.NodeStats(*m.Load), loads
		}
		if m.Release != nil {
			releases[node], in.Releases = release.Node(*m.Release), releases
		}
		if !m.Read {
			continue
		}
		if in.LRMs[node], err = ha.ParseLRMStatus(fileLRM+node, []byte(files[fileLRM+node])); err != nil {
			return fmt.Errorf("the LRM of node %q: %w", node, err)
		}
	}
	return nil
}
