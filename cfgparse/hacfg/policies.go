package hacfg

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"pveha/cfgparse"
	"pveha/internal/ha"
)

// PolicyType is what a policy asks for.
type PolicyType string

// The types of policies.
const (
	OrderPolicy  PolicyType = "order"  // guests start and stop one after the other
	HealthPolicy PolicyType = "health" // a guest that is dead inside is restarted
	RetryPolicy  PolicyType = "retry"  // a service leaves the state error by itself
)

// PolicyTypes are all that this release knows.
var PolicyTypes = []PolicyType{OrderPolicy, HealthPolicy, RetryPolicy}

// The defaults of policies. Times are in seconds.
const (
	DefaultOrderTimeout = 300
	DefaultSilence      = 120
	DefaultMaxRestarts  = 3
	DefaultPause        = 60
	DefaultMaxPause     = 3600
)

// Named is a service in a policy, written "vm:100" or "vm:100@MARK".
type Named struct {
	SID ha.SID
	// Mark is that of the guest which had the ID when it was named. "": any guest with the ID.
	Mark string
}

func (n Named) String() string {
	if n.Mark == "" {
		return string(n.SID)
	}
	return string(n.SID) + "@" + n.Mark
}

// Policy is one section of the policy file, with the defaults filled in. Times are in seconds.
type Policy struct {
	ID   string
	Type PolicyType
	Line int // of its header; 0 for a new one

	// To whom it applies. A usable policy has exactly one of the three.
	Services []Named
	Tag      string // in lower case
	All      bool

	Disabled bool
	Comment  string

	// Of an order policy.
	After      []Named
	AwaitAgent bool     // a VM in After is ready when its agent answers, and not when it runs
	Timeout    ha.Epoch // how long one guest is waited for

	// Of a health policy.
	Silence     ha.Epoch
	MaxRestarts int    // within an hour
	Command     string // runs in a container

	// Of a retry policy.
	Pause, MaxPause ha.Epoch
	Tries           int // 0: no limit

	entry *cfgparse.Entry
}

// Policies is the content of the policy file.
type Policies struct {
	Digest string    // SHA-1 of the file, hexadecimal
	List   []*Policy // in the order of the file
	Source string    // as in Resources
}

var namedPattern = regexp.MustCompile(`^([a-z]+:[^@]+)(?:@([0-9a-f]{8}))?$`)

func checkNamed(item string) error {
	if !namedPattern.MatchString(item) {
		return fmt.Errorf("'%s' does not look like a service, such as vm:100", item)
	}
	return nil
}

func policyType(typ PolicyType, own ...cfgparse.Property) cfgparse.SectionType {
	return cfgparse.SectionType{Name: string(typ), Properties: append(own,
		cfgparse.Property{Name: "services", Type: cfgparse.String, Format: forList(checkNamed)},
		patternProperty("tag", tagPattern), flagProperty("all"), flagProperty("disable"),
		cfgparse.Property{Name: "comment", Type: cfgparse.String, MaxLength: maxComment},
	)}
}

func rangeProperty(name string, least, most float64) cfgparse.Property {
	return cfgparse.Property{Name: name, Type: cfgparse.Integer, Minimum: bound(least), Maximum: bound(most)}
}

var policiesSchema = cfgparse.NewSchema(cfgparse.Schema{
	Types: []cfgparse.SectionType{
		policyType(OrderPolicy,
			cfgparse.Property{Name: "after", Type: cfgparse.String, Format: forList(checkNamed)},
			cfgparse.Property{Name: "ready", Type: cfgparse.String, Enum: []string{"running", "agent"}},
			rangeProperty("timeout", 1, 3600)),
		policyType(HealthPolicy,
			rangeProperty("silence", DefaultSilence, 3600), rangeProperty("max-restarts", 1, DefaultMaxRestarts),
			cfgparse.Property{Name: "command", Type: cfgparse.String, MaxLength: maxComment}),
		policyType(RetryPolicy,
			rangeProperty("pause", 10, 86400), rangeProperty("max-pause", 10, 86400), rangeProperty("tries", 1, 1000)),
	},
	Reserved:    []string{"policy", "type"},
	CheckHeader: checkConfigHeader,
})

// PolicySchema returns the properties of a type of policy, nil for an unknown type.
func PolicySchema(typ PolicyType) *cfgparse.SectionType { return policiesSchema.Type(string(typ)) }

// ParsePolicies reads the policy file. It returns the policies of known types, and every problem.
// file is the file name used in the problems.
func ParsePolicies(file string, raw []byte) (*Policies, []Problem) {
	config, problems := policiesSchema.Read(file, raw)
	p := &Policies{Digest: config.Digest, Source: config.Source}
	for _, entry := range config.Sections {
		p.List = append(p.List, newPolicy(entry))
	}
	return p, problems
}

func newPolicy(entry *cfgparse.Entry) *Policy {
	text := func(key string) string {
		value, _ := entry.Get(key)
		return value
	}
	number := func(key string, absent int) int {
		if n, err := strconv.Atoi(text(key)); err == nil {
			return n
		}
		return absent
	}
	return &Policy{
		ID: entry.ID, Type: PolicyType(entry.Type), Line: entry.Line, entry: entry,
		Services: parseNamed(text("services")), Tag: strings.ToLower(text("tag")), All: text("all") == "1",
		Disabled: text("disable") == "1", Comment: text("comment"),
		After: parseNamed(text("after")), AwaitAgent: text("ready") == "agent", Timeout: ha.Epoch(number("timeout", DefaultOrderTimeout)),
		Silence: ha.Epoch(number("silence", DefaultSilence)), MaxRestarts: number("max-restarts", DefaultMaxRestarts), Command: text("command"),
		Pause: ha.Epoch(number("pause", DefaultPause)), MaxPause: ha.Epoch(number("max-pause", DefaultMaxPause)), Tries: number("tries", 0),
	}
}

func parseNamed(list string) (all []Named) {
	for _, item := range cfgparse.SplitList(list) {
		sid, mark, _ := strings.Cut(item, "@")
		all = append(all, Named{SID: ha.SID(sid), Mark: mark})
	}
	return all
}

// Get returns a property as the file has it, and whether it has.
func (p *Policy) Get(key string) (string, bool) { return p.entry.Get(key) }

var errScope = errors.New("it needs exactly one of 'services', 'tag' and 'all'")

// Unusable returns why the policy must not be applied, and the line; nil if it may. A line that is not
// understood may reverse the meaning of the others.
func (p *Policy) Unusable() (line int, why error) {
	if problem := (&Rule{Unknown: p.entry.Unknown}).NotUnderstood(); problem != nil {
		return problem.Line(), errors.New(problem.Cause())
	}
	return p.Line, p.checkScope()
}

func (p *Policy) checkScope() error {
	if given := slices.DeleteFunc([]bool{p.Services != nil, p.Tag != "", p.All}, func(set bool) bool { return !set }); len(given) != 1 {
		return errScope
	}
	return nil
}

// Lookup returns the policy with an ID, or nil.
func (p *Policies) Lookup(id string) *Policy {
	if i := slices.IndexFunc(p.List, func(o *Policy) bool { return o.ID == id }); i >= 0 {
		return p.List[i]
	}
	return nil
}

// Add adds a policy after all others.
func (p *Policies) Add(id string, typ PolicyType, values map[string]string) error {
	if err := checkConfigID(id); err != nil {
		return err
	}
	if p.Lookup(id) != nil {
		return fmt.Errorf("policy '%s' already defined", id)
	}
	entry, err := policiesSchema.Create(string(typ), id, values)
	if err != nil {
		return err
	}
	for _, other := range p.List {
		entry.Ordinal = max(entry.Ordinal, other.entry.Ordinal)
	}
	entry.Ordinal++
	policy := newPolicy(entry)
	if err := policy.checkScope(); err != nil {
		return fmt.Errorf("policy '%s': %w", id, err)
	}
	p.List = append(p.List, policy)
	return nil
}

// Change edits a policy. After an error it is unchanged.
func (p *Policies) Change(id string, change Change) error {
	policy := p.Lookup(id)
	if policy == nil {
		return fmt.Errorf("no such policy '%s'", id)
	}
	entry := *policy.entry
	if err := policiesSchema.Apply(&entry, change); err != nil {
		return err
	}
	edited := newPolicy(&entry)
	if err := edited.checkScope(); err != nil {
		return fmt.Errorf("policy '%s': %w", id, err)
	}
	*policy = *edited
	return nil
}

// Remove removes a policy and reports whether it existed.
func (p *Policies) Remove(id string) bool {
	before := len(p.List)
	p.List = slices.DeleteFunc(p.List, func(o *Policy) bool { return o.ID == id })
	return len(p.List) < before
}

// Write returns the text of the file, see write.
func (p *Policies) Write() ([]byte, error) {
	return write("go-policies.cfg", policiesSchema, p.config(), func(raw []byte) *cfgparse.Config {
		again, _ := ParsePolicies("", raw)
		return again.config()
	})
}

func (p *Policies) config() *cfgparse.Config {
	config := cfgparse.NewConfig()
	config.Source = p.Source
	for _, policy := range p.List {
		config.Sections = append(config.Sections, policy.entry)
	}
	return config
}
