package snapshot

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"

	"pveha/cfgparse"
	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/internal/store"
	"pveha/node/hang"
)

// Source reads the cluster file system. Every [store.Store] implements it.
type Source interface {
	Quorate(ctx context.Context) (bool, error)
	Read(ctx context.Context, name string) ([]byte, error)
	Members(ctx context.Context) (store.Members, error)
	Guests(ctx context.Context) (store.Guests, error)
	KV(ctx context.Context, node, key string) ([]byte, error)
	Usage(ctx context.Context) (map[string]store.UsageRow, error)
}

// Files reads and parses single files and lists of the cluster. It caches nothing, so a command that holds
// a lock sees the current content.
type Files struct {
	Source Source
	// Warnings receives the problems of each configuration file, once.
	Warnings io.Writer

	warned map[string]bool // the files whose problems have been printed
}

// NewFiles returns the reader for one invocation of a command.
func NewFiles(source Source, warnings io.Writer) Files {
	return Files{Source: source, Warnings: warnings, warned: map[string]bool{}}
}

func (files Files) quiet() Files {
	files.Warnings = io.Discard
	return files
}

// Path returns the full path of a file, for messages.
func Path(name string) string { return platform.Text("{/etc/pve/}") + name }

// Read returns the content of a file, nil if it is missing.
func (files Files) Read(ctx context.Context, name string) ([]byte, error) {
	data, err := files.Source.Read(ctx, name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read %s: %w", Path(name), err)
	}
	return data, nil
}

// warn prints the problems of a file, but only once per call.
func (files Files) warn(name string, problems []hacfg.Problem) {
	if files.warned[name] {
		return
	}
	files.warned[name] = true
	for i := range problems {
		fmt.Fprint(files.Warnings, problems[i].Warning())
	}
}

func (files Files) warnOfMissing(name string) {
	fmt.Fprintf(files.Warnings, "unable to read file '%s'\n", Path(name))
}

// ReadConfig reads a configuration file and prints its problems.
func ReadConfig[T any](ctx context.Context, files Files, name string, parse func(string, []byte) (T, []hacfg.Problem)) (T, error) {
	data, err := files.Read(ctx, name)
	if err != nil {
		var none T
		return none, err
	}
	parsed, problems := parse(Path(name), data)
	files.warn(name, problems)
	return parsed, nil
}

// Resources reads resources.cfg.
func (files Files) Resources(ctx context.Context) (*hacfg.Resources, error) {
	return ReadConfig(ctx, files, store.ResourcesFile, hacfg.ParseResources)
}

// Groups reads groups.cfg.
func (files Files) Groups(ctx context.Context) (*hacfg.Groups, error) {
	return ReadConfig(ctx, files, store.GroupsFile, hacfg.ParseGroups)
}

// Rules reads the rules. It prints a warning for each rule that is not applied because
// a part of it is not understood.
func (files Files) Rules(ctx context.Context) (*hacfg.Rules, error) {
	warned := files.warned[store.RulesFile]
	r, err := ReadConfig(ctx, files, store.RulesFile, hacfg.ParseRules)
	if err != nil || warned {
		return r, err
	}
	for _, p := range r.NotUnderstood() {
		if p.Kind != cfgparse.SkippedSection && p.Kind != cfgparse.BrokenSection { // printed with the problems
			fmt.Fprintln(files.Warnings, newIgnoredRule(&p))
		}
	}
	return r, nil
}

// IgnoredRule is a rule that is not applied because a part of it is not understood.
type IgnoredRule struct {
	Rule   string `json:"rule" doc:"ID of the rule."`
	Reason string `json:"reason" doc:"What is not understood."`
	File   string `json:"file" doc:"File of the rule."`
	Line   int    `json:"line" doc:"Line in the file, from 1."`
}

func newIgnoredRule(p *hacfg.Problem) IgnoredRule {
	return IgnoredRule{Rule: p.Section(), Reason: p.Cause(), File: p.File(), Line: p.Line()}
}

func (r IgnoredRule) String() string {
	return fmt.Sprintf("rule '%s' is not applied: %s (%s line %d)", r.Rule, r.Reason, r.File, r.Line)
}

// IgnoredRules returns the rules that are not applied because a part of them is not understood.
func (s *Snapshot) IgnoredRules() []IgnoredRule {
	ignored := []IgnoredRule{}
	for _, p := range s.Rules.NotUnderstood() {
		ignored = append(ignored, newIgnoredRule(&p))
	}
	return ignored
}

// Policies reads the policy file.
func (files Files) Policies(ctx context.Context) (*hacfg.Policies, error) {
	return ReadConfig(ctx, files, store.PoliciesFile, hacfg.ParsePolicies)
}

// RegisteredTags returns the tags that only an administrator may set.
func (files Files) RegisteredTags(ctx context.Context) ([]string, error) {
	dc, err := ReadConfig(ctx, files.quiet(), store.DatacenterFile, hacfg.ParseDatacenter)
	if err != nil {
		return nil, err
	}
	return dc.RegisteredTags, nil
}

// ManagerStatus reads the status of the manager, empty if there is none.
func (files Files) ManagerStatus(ctx context.Context) (*ha.ManagerStatus, error) {
	data, err := files.Read(ctx, store.ManagerStatusFile)
	if err != nil || len(data) == 0 {
		return &ha.ManagerStatus{}, err
	}
	return orEmpty(ha.ParseManagerStatus(Path(store.ManagerStatusFile), data))
}

// orEmpty treats JSON without any key of a status as an empty status, like the Perl
// command.
func orEmpty[T any](status *T, err error) (*T, error) {
	if errors.Is(err, ha.ErrNoStatus) {
		return new(T), nil
	}
	return status, err
}

// LRMStatus reads the status of a node's LRM. If it is missing, it prints a message and returns the mode
// "unknown".
func (files Files) LRMStatus(ctx context.Context, node string) (*ha.LRMStatus, error) {
	data, err := files.ReadLRM(ctx, node)
	switch {
	case err != nil:
		return nil, err
	case data == nil:
		return &ha.LRMStatus{Mode: ha.ModeUnknown}, nil
	case len(data) == 0:
		return &ha.LRMStatus{}, nil
	}
	return orEmpty(ha.ParseLRMStatus(Path(store.LRMStatusFile(node)), data))
}

// ReadLRM reads the status file of a node's LRM. If it is missing, it prints a message and returns nil.
func (files Files) ReadLRM(ctx context.Context, node string) ([]byte, error) {
	name := store.LRMStatusFile(node)
	data, err := files.Source.Read(ctx, name)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, store.ErrBadName): // a node with a bad name has no file
		files.warnOfMissing(name)
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("cannot read %s: %w", Path(name), err)
	}
	return append([]byte{}, data...), nil
}

// PendingCommands returns the commands that the CRM has not read yet.
func (files Files) PendingCommands(ctx context.Context) ([]string, error) {
	data, err := files.Read(ctx, store.CommandsFile)
	return ha.CommandLines(string(data)), err
}

// Members reports for each node of the cluster whether it is in this node's partition. It fails if the store does not
// know that.
func (files Files) Members(ctx context.Context) (map[string]bool, error) {
	members, err := files.Source.Members(ctx)
	online := map[string]bool{}
	if err == nil && members.IsIncomplete() {
		return online, memberlessError{hang.MemberlessFault(members.Node)}
	}
	for node, m := range members.Nodes {
		online[node] = m.Online
	}
	return online, cannot("list the nodes", err)
}

// Nodes returns the names of the cluster's nodes, sorted.
func (files Files) Nodes(ctx context.Context) ([]string, error) {
	members, err := files.Source.Members(ctx)
	return slices.Sorted(maps.Keys(members.Nodes)), cannot("list the nodes", err)
}

// Guests returns all guests of the cluster by ID.
func (files Files) Guests(ctx context.Context) (map[string]store.Guest, error) {
	guests, err := files.Source.Guests(ctx)
	return maps.Collect(guests.All()), cannot(platform.Text("list the {guests}"), err)
}

// Quorate reports whether this node is in the quorate partition.
func (files Files) Quorate(ctx context.Context) (bool, error) {
	quorate, err := files.Source.Quorate(ctx)
	return quorate, cannot("ask for quorum", err)
}

// cannot adds to an error what has failed. It returns nil for nil.
func cannot(what string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("cannot %s: %w", what, err)
}

// Services returns the configuration of the resources, with defaults and nodes.
func (files Files) Services(ctx context.Context, r *hacfg.Resources) (map[ha.SID]ha.ServiceConfig, error) {
	guests, err := files.Guests(ctx)
	if err != nil {
		return nil, err
	}
	return ServicesOf(r, guests), nil
}

// ServicesOf fills in the defaults of each resource, and the node that has its guest.
func ServicesOf(r *hacfg.Resources, guests map[string]store.Guest) map[ha.SID]ha.ServiceConfig {
	services := make(map[ha.SID]ha.ServiceConfig, len(r.ByID))
	for sid, resource := range r.ByID {
		service := resource.Service()
		service.Node = guests[sid.Name()].Node
		services[sid] = service
	}
	return services
}
