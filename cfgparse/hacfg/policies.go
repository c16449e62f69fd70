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
	"pveha/internal/platform"
)

// PolicyType is what a policy asks for.
type PolicyType string

// The types of policies.
const (
	OrderPolicy  PolicyType = "order"  // guests start and stop one after the other
	HealthPolicy PolicyType = "health" // a guest that is dead inside is restarted
	RetryPolicy  PolicyType = "retry"  // a service leaves the state error by itself
	SpreadPolicy PolicyType = "spread" // services run on different nodes where that is possible
)

// ByMaster reports whether the master carries out a type of policy. The LRMs carry out the others.
func (t PolicyType) ByMaster() bool { return t == RetryPolicy || t == SpreadPolicy }

// PolicyTypes are all that this release knows.
var PolicyTypes = []PolicyType{OrderPolicy, HealthPolicy, RetryPolicy, SpreadPolicy}

// The defaults of policies. Times are in seconds.
const (
	DefaultOrderTimeout     = 300
	DefaultSilence          = 120
	DefaultUnitSilence      = 15
	DefaultUnitCrashes      = 3
	DefaultAddressMoveDelay = 1
	leastSilence            = 5
	DefaultMaxRestarts      = 3
	DefaultPause            = 60
	DefaultMaxPause         = 3600
)

// Named is a service in a policy, written "vm:100" or "vm:100@MARK". An editor may leave out "vm:" and "ct:".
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

// Is reports whether it names a service.
func (n Named) Is(sid ha.SID) bool { return n.SID == sid || string(n.SID) == sid.Name() }

// Policy is one section of the policy file, with the defaults filled in. Times are in seconds.
type Policy struct {
	ID   string
	Type PolicyType
	Line int // of its header; 0 for a new one

	// To whom it applies. A usable policy has exactly one of the four.
	Services []Named
	Tag      string
	Pool     string
	All      bool

	Disabled bool
	Comment  string

	// Of an order policy.
	After      []Named
	AwaitAgent bool       // a VM in After is ready when its agent answers, and not when it runs
	Timeout    ha.Seconds // how long one guest is waited for

	// Of a health policy.
	Silence     ha.Seconds
	MaxRestarts int         // within an hour
	Command     string      // runs in a container, or for a unit on its node; the file has it as it is, without any encoding
	TCP, HTTP   string      // for a unit: a port or HOST:PORT, and a URL
	MaxCrashes  *int        // see [Policy.CrashLimit]
	MoveAfter   *ha.Seconds // see [Policy.MoveDelay]
	// Interfaces and Mounts are the network interfaces and the mount points that a unit needs on its node.
	Interfaces, Mounts []string

	// Of a retry policy.
	Pause, MaxPause ha.Seconds
	Tries           int // 0: no limit

	entry *cfgparse.Entry
}

// Policies is the content of the policy file.
type Policies struct {
	Digest string    // SHA-1 of the file, hexadecimal
	List   []*Policy // in the order of the file
	Source string    // as in Resources
	// Skipped has the sections that are no policies, such as those of a newer release.
	Skipped []Problem
}

var namedPattern = regexp.MustCompile(`^(?:(?:[a-z]+:[^@\s]+|[0-9]+)(?:@[0-9a-f]{8})?|unit:\S+\.[a-z]+)$`)

func checkNamed(item string) error {
	if !namedPattern.MatchString(item) {
		return platform.Errorf("'%s' does not look like a service, such as {vm:100|unit:web.service}", item)
	}
	return nil
}

func checkCommand(command string) error {
	if strings.ContainsRune(command, 0) {
		return errors.New("it has a NUL")
	}
	return nil
}

func policyType(typ PolicyType, own ...cfgparse.Property) cfgparse.SectionType {
	return cfgparse.SectionType{Name: string(typ), Properties: append(own,
		cfgparse.Property{Name: "services", Type: cfgparse.String, Format: forList(checkNamed)},
		patternProperty("tag", tagPattern), patternProperty("pool", poolPattern), flagProperty("all"), flagProperty("disable"),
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
			rangeProperty("silence", leastSilence, 3600), rangeProperty("max-restarts", 1, DefaultMaxRestarts), rangeProperty("max-crashes", 0, 100),
			cfgparse.Property{Name: "tcp", Type: cfgparse.String, Format: checkTCP}, cfgparse.Property{Name: "http", Type: cfgparse.String, Format: checkHTTP},
			rangeProperty("move-after", 0, 3600),
			cfgparse.Property{Name: "interfaces", Type: cfgparse.String, Format: forList(checkInterface), MaxLength: maxComment},
			cfgparse.Property{Name: "mounts", Type: cfgparse.String, Format: forList(checkMountPoint), MaxLength: maxComment},
			cfgparse.Property{Name: "command", Type: cfgparse.String, Format: checkCommand, MaxLength: maxComment}),
		policyType(RetryPolicy,
			rangeProperty("pause", 10, 86400), rangeProperty("max-pause", 10, 86400), rangeProperty("tries", 1, 1000)),
		policyType(SpreadPolicy),
	},
	Reserved:    []string{"policy", "type"},
	CheckHeader: checkConfigHeader,
	Lenient:     true,
	Spelling:    policySpelling,
})

// PoliciesSchema returns the properties of all policies like ResourceSchema.
func PoliciesSchema() *cfgparse.Schema { return policiesSchema }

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
	for _, problem := range problems {
		if problem.Kind == cfgparse.SkippedSection {
			p.Skipped = append(p.Skipped, problem)
		}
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
	pause := number("pause", DefaultPause)
	p := &Policy{
		ID: entry.ID, Type: PolicyType(entry.Type), Line: entry.Line, entry: entry,
		Services: parseNamed(text("services")), Tag: text("tag"), Pool: text("pool"), All: text("all") == "1",
		Disabled: text("disable") == "1", Comment: cfgparse.DecodeText(text("comment")),
		After: parseNamed(text("after")), AwaitAgent: text("ready") == "agent", Timeout: ha.Seconds(number("timeout", DefaultOrderTimeout)),
		TCP: text("tcp"), HTTP: text("http"), MaxRestarts: number("max-restarts", DefaultMaxRestarts), Command: text("command"),
		Pause: ha.Seconds(pause), MaxPause: ha.Seconds(number("max-pause", max(pause, DefaultMaxPause))), Tries: number("tries", 0),
	}
	p.Silence = ha.Seconds(number("silence", DefaultSilence))
	if p.forUnits() {
		p.Silence = ha.Seconds(number("silence", DefaultUnitSilence))
	}
	if n := number("max-crashes", -1); n >= 0 {
		p.MaxCrashes = &n
	}
	if seconds := ha.Seconds(number("move-after", -1)); seconds >= 0 {
		p.MoveAfter = &seconds
	}
	p.Interfaces = cfgparse.SplitList(text("interfaces"))
	p.Mounts = cfgparse.SplitList(text("mounts"))
	return p
}

func parseNamed(list string) (all []Named) {
	for _, item := range cfgparse.SplitList(list) {
		sid, mark, _ := strings.Cut(item, "@")
		if ha.SID(item).Type() == ha.UnitType { // it has no mark, and may be an instance: web@1.service
			sid, mark = item, ""
		}
		all = append(all, Named{SID: ha.SID(sid), Mark: mark})
	}
	return all
}

// Get returns a property as the file has it, and whether it has.
func (p *Policy) Get(key string) (string, bool) { return p.entry.Get(key) }

// Setting is a property with the value that applies.
type Setting struct{ Key, Value string }

func (s Setting) String() string { return s.Key + " " + s.Value }

// Scope returns the property that says to whom the policy applies, without marks. An unusable policy
// may have none, or several.
func (p *Policy) Scope() (scope []Setting) {
	if p.Services != nil {
		scope = append(scope, Setting{"services", joinNamed(p.Services, false)})
	}
	if p.Tag != "" {
		scope = append(scope, Setting{"tag", p.Tag})
	}
	if p.Pool != "" {
		scope = append(scope, Setting{"pool", p.Pool})
	}
	if p.All {
		scope = append(scope, Setting{"all", "1"})
	}
	return scope
}

// Settings returns the properties of the policy's type, with their defaults and without marks. Those
// that have no value are left out.
func (p *Policy) Settings() (all []Setting) {
	number := func(key string, n ha.Seconds) Setting { return Setting{key, strconv.FormatInt(int64(n), 10)} }
	switch p.Type {
	case OrderPolicy:
		all = []Setting{{"after", joinNamed(p.After, false)}, {"ready", "running"}, number("timeout", p.Timeout)}
		if p.AwaitAgent {
			all[1].Value = "agent"
		}
	case HealthPolicy:
		all = []Setting{number("silence", p.Silence), {"max-restarts", strconv.Itoa(p.MaxRestarts)}, {"command", p.Command}, {"tcp", p.TCP}, {"http", p.HTTP}}
		if p.MaxCrashes != nil {
			all = append(all, Setting{"max-crashes", strconv.Itoa(*p.MaxCrashes)})
		}
		if p.MoveAfter != nil {
			all = append(all, number("move-after", *p.MoveAfter))
		}
		all = append(all, Setting{"interfaces", strings.Join(p.Interfaces, ",")}, Setting{"mounts", strings.Join(p.Mounts, ",")})
	case RetryPolicy:
		all = []Setting{number("pause", p.Pause), number("max-pause", p.MaxPause)}
		if p.Tries > 0 {
			all = append(all, Setting{"tries", strconv.Itoa(p.Tries)})
		}
	case SpreadPolicy:
	}
	return slices.DeleteFunc(all, func(s Setting) bool { return s.Value == "" })
}

func joinNamed(list []Named, withMarks bool) string {
	items := make([]string, len(list))
	for i, n := range list {
		if !withMarks {
			n.Mark = ""
		}
		items[i] = n.String()
	}
	return strings.Join(items, ",")
}

var errScope = errors.New("it needs exactly one of 'services', 'tag', 'pool' and 'all'")

// Unusable returns why the policy must not be applied, and the line; nil if it may. A line that is not
// understood may reverse the meaning of the others.
func (p *Policy) Unusable() (line int, why error) {
	if problem := (&Rule{Unknown: p.entry.Unknown}).NotUnderstood(); problem != nil {
		return problem.Line(), errors.New(problem.Cause())
	}
	return p.Line, p.check()
}

// check is about properties that do not fit together.
func (p *Policy) check() error {
	if given := slices.DeleteFunc([]bool{p.Services != nil, p.Tag != "", p.Pool != "", p.All}, func(set bool) bool { return !set }); len(given) != 1 {
		return errScope
	}
	if p.Silence < DefaultSilence && !p.forUnits() {
		return fmt.Errorf("property 'silence': value must have a minimum value of %d, except in a policy that lists only units or has 'tcp' or 'http'", DefaultSilence)
	}
	if p.MaxPause < p.Pause {
		return fmt.Errorf("'max-pause' of %d s is below 'pause' of %d s", p.MaxPause, p.Pause)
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
