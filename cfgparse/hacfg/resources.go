package hacfg

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"pveha/cfgparse"
	"pveha/internal/ha"
)

// Resource is one section of resources.cfg. Fields are nil or "" if not set; Service
// fills in the defaults.
type Resource struct {
	SID           ha.SID
	Ordinal       int // position in the file, from 1; 0 for a new section, which comes last
	State         ha.RequestState
	Group         string
	Failback      *bool
	AutoRebalance *bool
	MaxRestart    *int
	MaxRelocate   *int
	Comment       string

	// Unknown has a problem for each line of the section that is not understood. The
	// affected setting has its default, as in the Perl stack, and Write keeps the line.
	Unknown []Problem

	huge map[string]string // text of counts that do not fit into an int, by property
}

// resourceOptions is the table of the boolean and numeric options of a resource. The parser, ha-manager,
// doctor and the simulator all derive their handling from it. A new option needs an entry here, and a
// field in [Resource], in [ha.ServiceConfig] and in the ServiceReport of "ha-manager status --json".
var resourceOptions = []ResourceOption{
	{
		Name:    "failback",
		Default: 1,
		Label:   "Go back to a preferred node when it returns",
		Help: "Automatically migrate HA resource to the node with the highest priority according to their" +
			" node affinity  rules, if a node with a higher priority than the current node comes online.",
		flag: &optionFields[bool]{
			inFile:    func(r *Resource) **bool { return &r.Failback },
			inService: func(s *ha.ServiceConfig) *bool { return &s.Failback },
		},
	},
	{
		Name:    "auto-rebalance",
		Default: 1,
		Label:   "May be moved by automatic rebalancing",
		Help:    "HA resource may be migrated during automatic rebalancing.",
		flag: &optionFields[bool]{
			inFile:    func(r *Resource) **bool { return &r.AutoRebalance },
			inService: func(s *ha.ServiceConfig) *bool { return &s.AutoRebalance },
		},
	},
	{
		Name:    "max_restart",
		Default: ha.DefaultMaxRestart,
		Label:   "Restarts on a node",
		Help: "Maximal number of tries to restart the resource on a node after its start failed." +
			" When reached, the HA manager will try to relocate the resource to an eligible node.",
		count: &optionFields[int]{
			inFile:    func(r *Resource) **int { return &r.MaxRestart },
			inService: func(s *ha.ServiceConfig) *int { return &s.MaxRestart },
		},
	},
	{
		Name:    "max_relocate",
		Default: ha.DefaultMaxRelocate,
		Label:   "Tries elsewhere",
		Help:    "Maximal number of resource relocate tries when a resource fails to start.",
		count: &optionFields[int]{
			inFile:    func(r *Resource) **int { return &r.MaxRelocate },
			inService: func(s *ha.ServiceConfig) *int { return &s.MaxRelocate },
		},
	},
}

// Service returns the resource in the form that the daemons use, with the defaults
// filled in and the old name of the state started replaced. Node stays empty, because
// the file does not contain it.
func (r *Resource) Service() ha.ServiceConfig {
	service := ha.ServiceConfig{State: r.State, Group: r.Group}
	if service.State == "" || service.State == ha.RequestEnabled {
		service.State = ha.RequestStarted
	}
	for _, option := range resourceOptions {
		value, _ := option.Lookup(r)
		option.Set(&service, value)
	}
	return service
}

// Resources is the content of resources.cfg.
type Resources struct {
	Digest string // SHA-1 of the file, hexadecimal
	ByID   map[ha.SID]*Resource

	// Source is the text of the file if it has more than the canonical format can
	// express; then Write keeps that. Otherwise it is "".
	Source string
}

// resourceTypeError is an invalid resource type.
type resourceTypeError string

func (e resourceTypeError) Error() string { return "no such resource type '" + string(e) + "'" }

// guestProperties are the properties of both resource types.
var guestProperties = append([]cfgparse.Property{
	{Name: "state", Type: cfgparse.String, Enum: []string{
		string(ha.RequestStarted), string(ha.RequestStopped), string(ha.RequestEnabled),
		string(ha.RequestDisabled), string(ha.RequestIgnored),
	}},
	{Name: "group", Type: cfgparse.String, Format: checkConfigID},
	{Name: "comment", Type: cfgparse.String, MaxLength: maxComment},
}, optionProperties()...)

var resourcesSchema = cfgparse.NewSchema(cfgparse.Schema{
	Types: []cfgparse.SectionType{
		{Name: "vm", Properties: guestProperties},
		{Name: "ct", Properties: guestProperties},
	},
	Reserved: []string{"sid", "type"},
	CheckHeader: func(typ, name string) (string, error) {
		if typ != "vm" && typ != "ct" {
			return typ + ":" + name, resourceTypeError(typ)
		}
		return typ + ":" + name, checkVMID(name)
	},
	Header: func(sid string) string {
		_, name, _ := strings.Cut(sid, ":")
		return name
	},
})

// ParseResources reads resources.cfg. It returns the valid resources, and every
// problem. file is the file name used in the problems.
func ParseResources(file string, raw []byte) (*Resources, []Problem) {
	config, problems := resourcesSchema.Read(file, raw)
	resources := &Resources{
		Digest: config.Digest,
		ByID:   make(map[ha.SID]*Resource, len(config.Sections)),
		Source: config.Source,
	}
	for _, entry := range config.Sections {
		resources.ByID[ha.SID(entry.ID)] = newResource(entry)
	}
	return resources, problems
}

func newResource(entry *cfgparse.Entry) *Resource {
	r := &Resource{SID: ha.SID(entry.ID), Ordinal: entry.Ordinal, Unknown: entry.Unknown}
	state, _ := entry.Get("state")
	r.State = ha.RequestState(state)
	r.Group, _ = entry.Get("group")
	r.Comment, _ = entry.Get("comment")
	for _, option := range resourceOptions {
		option.read(r, entry)
	}
	return r
}

// count reads a count. If it does not fit into an int, the result is the largest int,
// and the text is kept.
func (r *Resource) count(entry *cfgparse.Entry, key string) *int {
	text, ok := entry.Get(key)
	if !ok {
		return nil
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		n = math.MaxInt
		if r.huge == nil {
			r.huge = map[string]string{}
		}
		r.huge[key] = text
	}
	return &n
}

// Write returns the text of the file, see write. Resources with the ordinal 0 come
// last.
func (r *Resources) Write() ([]byte, error) {
	return write("resources.cfg", resourcesSchema, r.config(), func(raw []byte) *cfgparse.Config {
		again, _ := ParseResources("", raw)
		return again.config()
	})
}

func (r *Resources) config() *cfgparse.Config {
	config := cfgparse.NewConfig()
	config.Source = r.Source
	config.Sections = make([]*cfgparse.Entry, 0, len(r.ByID))
	for _, sid := range slices.Sorted(maps.Keys(r.ByID)) {
		config.Sections = append(config.Sections, r.ByID[sid].entry(sid))
	}
	return config
}

func (r *Resource) entry(sid ha.SID) *cfgparse.Entry {
	entry := &cfgparse.Entry{Type: sid.Type(), ID: string(sid), Ordinal: r.Ordinal, Unknown: r.Unknown}
	setText(entry, "state", string(r.State))
	setText(entry, "group", r.Group)
	setText(entry, "comment", r.Comment)
	for _, option := range resourceOptions {
		option.write(r, entry)
	}
	return entry
}

func (r *Resource) setCount(entry *cfgparse.Entry, key string, n *int) {
	if n == nil {
		return
	}
	if text, ok := r.huge[key]; ok && *n == math.MaxInt {
		entry.Set(key, text)
		return
	}
	entry.Set(key, strconv.Itoa(*n))
}
