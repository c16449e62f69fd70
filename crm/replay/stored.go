package replay

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"slices"

	"pveha/cfgparse"
	"pveha/cfgparse/hacfg"
	"pveha/crm/decide"
	"pveha/crm/placement"
	"pveha/crm/usage"
	"pveha/internal/ha"
	"pveha/internal/history"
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

// round is the part of [decide.Inputs] that changes with every round.
type round struct {
	// Unplayable is why nothing else was stored.
	Unplayable string `json:"unplayable,omitempty"`
	// Sum is the checksum of all files of the round. It detects a file that is outdated because an
	// event was lost.
	Sum uint32 `json:"sum,omitempty"`

	Now         ha.Epoch                     `json:"now,omitempty"`
	Extra       bool                         `json:"extra,omitempty"`
	Inherited   bool                         `json:"inherited,omitempty"`
	Commands    []string                     `json:"commands,omitempty"`
	Away        map[string]ha.Seconds        `json:"away,omitempty"`
	Uneven      int                          `json:"uneven,omitempty"`
	Recovered   map[ha.SID]bool              `json:"recovered,omitempty"`
	Booting     map[string]bool              `json:"booting,omitempty"`
	Revived     map[ha.SID]bool              `json:"revived,omitempty"`
	Unprotected map[ha.SID]bool              `json:"unprotected,omitempty"`
	Confirmed   map[string]ha.Confirmation   `json:"confirmed,omitempty"`
	Stalled     map[string]bool              `json:"stalled,omitempty"`
	Dormant     map[string]bool              `json:"dormant,omitempty"`
	Impaired    map[ha.SID]decide.Impairment `json:"impaired,omitempty"`

	// Releases before 0.22 withdrew only inherited fencings, hence the key.
	Withdrawable map[string]bool `json:"inherited_fencings,omitempty"`

	SpreadDue  bool             `json:"spread_due,omitempty"` // only if there is a spread policy
	FreeMemory map[string]int64 `json:"free_memory,omitempty"`

	results
	FollowUps []results `json:"follow_ups,omitempty"`
}

// settings is the part of the inputs that seldom changes.
type settings struct {
	Master           string                  `json:"master"`
	Nodes            map[string]member       `json:"nodes"`
	Uncertainty      string                  `json:"doubt,omitempty"`
	Scheduler        placement.SchedulerMode `json:"scheduler"`
	RebalanceOnStart bool                    `json:"rebalance_on_start,omitempty"`
	AutoRebalance    autoRebalance           `json:"auto_rebalance"`
	Advised          bool                    `json:"advised,omitempty"` // the round has a fileAdvice
	Outage           *decide.Waves           `json:"outage,omitempty"`
	Awaits           []string                `json:"awaits,omitempty"`
	Steering         decide.Steering         `json:"steering,omitzero"`
}

// member is what is known of a node.
type member struct {
	Online  *bool        `json:"online,omitempty"` // nil: it is not in the cluster
	Read    bool         `json:"read,omitempty"`   // the status of its LRM could be read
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

// service is the stored form of an [ha.ServiceConfig].
type service ha.ServiceConfig

// UnmarshalJSON gives an option its default if the round was recorded before the option existed.
func (s *service) UnmarshalJSON(data []byte) error {
	*s = service(hacfg.DefaultService())
	s.State, s.Failback, s.AutoRebalance = "", false, false // for these, a missing key means the zero value
	return json.Unmarshal(data, (*ha.ServiceConfig)(s))
}

// These types are converted directly from the types that the master uses. A field that is added
// there fails to compile until it is added here too, and is thus stored.
type (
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
		Manager     string `json:"manager,omitempty"`
		Daemons     string `json:"daemons,omitempty"`
		MayBeNative bool   `json:"may_be_ours,omitempty"`
	}
)

func roundEvent(r round) history.Event {
	text, _ := json.Marshal(r) // it has no value that could fail
	return history.Event{Kind: history.KindRound, Round: text}
}

// Store returns the events for a round, which [Play] plays again.
func Store(before, after *ha.ManagerStatus, trace *decide.Trace) []history.Event {
	in := trace.Inputs
	book, advice := in.Rules.Book, adviceText(&trace.Facts)
	rules, rulesErr := bare(book.Rules.Source, book.Rules.Write)
	configured := *book.Groups // omit the groups that a service names but groups.cfg does not define
	configured.ByID = maps.Clone(configured.ByID)
	maps.DeleteFunc(configured.ByID, func(_ string, g *hacfg.Group) bool { return len(g.Nodes) == 0 })
	groups, groupsErr := bare(configured.Source, configured.Write)
	services, servicesErr := json.Marshal(mapped(in.Services, func(s ha.ServiceConfig) service { return service(s) }))
	guests, guestsErr := json.Marshal(mapped(in.Load.Guests, func(g usage.Service) guest {
		return guest{Node: g.Node, State: g.State, Running: g.Running, Missing: g.Missing, Load: (*load)(g.Stats)}
	}))
	set := settingsOf(in, &trace.Facts)
	set.Advised = advice != ""
	setText, setErr := json.Marshal(set)
	if err := errors.Join(rulesErr, groupsErr, servicesErr, guestsErr, setErr); err != nil {
		return []history.Event{roundEvent(round{Unplayable: err.Error()})}
	}
	files := history.Files{
		fileBefore: history.StatusText(before), fileAfter: history.StatusText(after), fileRules: rules, fileGroups: groups,
		fileServices: history.Lines(services), fileGuests: history.Lines(guests), fileSettings: history.Lines(setText),
	}
	if set.Advised {
		files[fileAdvice] = advice
	}
	orders := make(map[string]string, len(before.ServiceStatus))
	for sid, s := range before.ServiceStatus {
		orders[s.UID] = string(sid)
	}
	for node, status := range in.Nodes.Read() {
		files[fileLRM+node] = lrmText(status, orders)
	}
	r := round{
		Now: in.Now, Extra: in.Extra, Inherited: !in.Memory.Established, Uneven: in.Memory.ImbalancedRounds, Recovered: in.Memory.Recovered,
		Revived: in.Revived, Unprotected: in.Unprotected, Confirmed: in.Confirmed, Booting: in.Nodes.Booting,
		Away: maps.Clone(in.Nodes.Away), Stalled: in.Stalled, Dormant: in.Dormant, Impaired: in.Impaired, Sum: sum(files, set),
		Withdrawable: in.Withdrawable, SpreadDue: in.SpreadDue && len(trace.Facts.Spread) > 0, FreeMemory: trace.Facts.Free,
	}
	r.setResults(trace)
	maps.DeleteFunc(r.Away, func(node string, _ ha.Seconds) bool { return in.Nodes.Members[node].Online })
	for _, line := range ha.CommandLines(in.Commands) {
		if _, err := ha.ParseCommand(line); err == nil { // an invalid line has no effect and may contain anything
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

func settingsOf(in *decide.Inputs, facts *decide.Facts) settings {
	s := settings{
		Master: in.Status.MasterNode, Uncertainty: in.SplitBrainRisk, Nodes: map[string]member{}, Outage: facts.Outage, Awaits: facts.Blockers,
		Scheduler: in.Scheduling.Mode, RebalanceOnStart: in.Scheduling.RebalanceOnStart, AutoRebalance: autoRebalance(in.Scheduling.AutoRebalance),
		Steering: facts.Steering(),
	}
	v, read, releases := in.Nodes, in.Nodes.Read(), cmp.Or(facts.Releases, &decide.Releases{}).Nodes
	for _, node := range slices.AppendSeq(slices.Collect(maps.Keys(v.Members)), maps.Keys(v.Modes)) {
		m := member{Read: read[node] != nil, Mode: v.Modes[node], Silent: read[node] != nil && v.Silent(node)}
		if seen, configured := v.Members[node]; configured {
			m.Online = &seen.Online
		}
		if stats, known := in.Load.Nodes[node]; known {
			m.Load = new(load(stats))
		}
		if packages, known := releases[node]; known {
			m.Release = new(nodeRelease(packages))
		}
		s.Nodes[node] = m
	}
	return s
}

// supersededUID stands for the UIDs of all commands that the manager status no longer has. No service has this ID.
const supersededUID = "superseded"

// lrmText returns the status of an LRM with a constant timestamp and with the UIDs that
// [history.StatusText] uses. Answers to superseded commands are omitted, but a list of acknowledgements never
// becomes empty, because the master also decides by whether there are any.
func lrmText(status *ha.LRMStatus, orders map[string]string) string {
	s := status.Clone()
	s.Timestamp, s.Results, s.Guards = min(s.Timestamp, 1), map[string]ha.Result{}, s.Guards[:0]
	s.Conditions.Replicas = nil // they change all the time, and reach a round only through fileAdvice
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
	for sid, uid := range status.Yielded {
		s.Yielded[sid] = cmp.Or(orders[uid], supersededUID)
	}
	if len(s.Guards) == 0 && len(status.Guards) > 0 {
		s.Guards = []string{supersededUID}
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

// only returns the keys whose value is wanted.
func only[K comparable, V any](m map[K]V, wanted func(V) bool) map[K]bool {
	out := mapped(m, wanted)
	maps.DeleteFunc(out, func(_ K, yes bool) bool { return !yes })
	return out
}
