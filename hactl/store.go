package hactl

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"pveha/cfgparse"
	"pveha/cfgparse/hacfg"
	"pveha/hactl/doctor"
	"pveha/internal/ha"
	"pveha/pmxcfsio"
)

// path returns the full path of a file, for messages.
func path(name string) string { return doctor.Here.Root + name }

// read returns the content of a file, nil if it is missing.
func (q *Query) read(ctx context.Context, name string) ([]byte, error) {
	data, err := q.Cluster.Read(ctx, name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read %s: %w", path(name), err)
	}
	return data, nil
}

// warn prints the problems of a file, but only once per call.
func (q *Query) warn(name string, problems []hacfg.Problem) {
	if q.warned[name] {
		return
	}
	q.warned[name] = true
	for i := range problems {
		fmt.Fprint(q.Stdio.Err, problems[i].Warning())
	}
}

// config reads a configuration file and prints its problems.
func config[T any](ctx context.Context, q *Query, name string, parse func(string, []byte) (T, []hacfg.Problem)) (T, error) {
	data, err := q.read(ctx, name)
	if err != nil {
		var none T
		return none, err
	}
	parsed, problems := parse(path(name), data)
	q.warn(name, problems)
	return parsed, nil
}

func (q *Query) resources(ctx context.Context) (*hacfg.Resources, error) {
	return config(ctx, q, pmxcfsio.ResourcesFile, hacfg.ParseResources)
}

func (q *Query) groups(ctx context.Context) (*hacfg.Groups, error) {
	return config(ctx, q, pmxcfsio.GroupsFile, hacfg.ParseGroups)
}

// rules reads the rules. It prints a warning for each rule that is not applied because
// a part of it is not understood.
func (q *Query) rules(ctx context.Context) (*hacfg.Rules, error) {
	told := q.warned[pmxcfsio.RulesFile]
	r, err := config(ctx, q, pmxcfsio.RulesFile, hacfg.ParseRules)
	if err != nil || told {
		return r, err
	}
	for _, p := range r.NotUnderstood() {
		if p.Kind != cfgparse.SkippedSection && p.Kind != cfgparse.BrokenSection { // printed with the problems
			fmt.Fprintln(q.Stdio.Err, newIgnoredRule(&p))
		}
	}
	return r, nil
}

// ignoredRule is a rule that is not applied because a part of it is not understood.
type ignoredRule struct {
	Rule   string `json:"rule"`
	Reason string `json:"reason"`
	File   string `json:"file"`
	Line   int    `json:"line"` // from 1
}

func newIgnoredRule(p *hacfg.Problem) ignoredRule {
	return ignoredRule{Rule: p.Section(), Reason: p.Cause(), File: p.File(), Line: p.Line()}
}

func (r ignoredRule) String() string {
	return fmt.Sprintf("rule '%s' is not applied: %s (%s line %d)", r.Rule, r.Reason, r.File, r.Line)
}

// ignoredRules returns the rules that are not applied because a part of them is not
// understood. It prints no problems.
func (q *Query) ignoredRules(ctx context.Context) ([]ignoredRule, error) {
	data, err := q.read(ctx, pmxcfsio.RulesFile)
	if err != nil {
		return nil, err
	}
	r, _ := hacfg.ParseRules(path(pmxcfsio.RulesFile), data)
	ignored := []ignoredRule{}
	for _, p := range r.NotUnderstood() {
		ignored = append(ignored, newIgnoredRule(&p))
	}
	return ignored, nil
}

// groupsMigrated tells whether all groups have been migrated to rules.
func groupsMigrated(g *hacfg.Groups) bool { return len(g.ByID) == 0 && len(g.Broken) == 0 }

// hasManagedGroups tells whether groups are still in use.
func (q *Query) hasManagedGroups(ctx context.Context) (bool, error) {
	g, err := q.groups(ctx)
	if err != nil {
		return false, err
	}
	return !groupsMigrated(g), nil
}

// services returns the configuration of the resources, with defaults and nodes.
func (q *Query) services(ctx context.Context, r *hacfg.Resources) (map[ha.SID]ha.ServiceConfig, error) {
	guests, err := q.Cluster.Guests(ctx)
	if err != nil {
		return nil, fmt.Errorf("cannot list the guests: %w", err)
	}
	services := make(map[ha.SID]ha.ServiceConfig, len(r.ByID))
	for sid, resource := range r.ByID {
		service := resource.Service()
		service.Node = guests[sid.Name()].Node
		services[sid] = service
	}
	return services, nil
}

// requireQuorum fails without quorum.
func (q *Query) requireQuorum(ctx context.Context) error {
	quorate, err := q.Cluster.Quorate(ctx)
	if err != nil {
		return fmt.Errorf("cannot ask for quorum: %w", err)
	}
	if !quorate {
		return ErrNoQuorum
	}
	return nil
}

// haFolder is where the files of the HA stack are.
const haFolder = "ha"

// begin checks for quorum and creates the folder of the HA files.
func (e *Edit) begin(ctx context.Context) error {
	if err := e.requireQuorum(ctx); err != nil {
		return err
	}
	// If this fails, writing a file to the folder fails too.
	_ = e.Editor.MakeFolder(ctx, haFolder)
	return nil
}

// locked runs body while it holds the lock of the HA domain. prefix is put before error
// messages.
func (e *Edit) locked(ctx context.Context, prefix string, body func(context.Context) error) error {
	waiting := func(text string) { fmt.Fprintln(e.Stdio.Err, text) }
	err := e.Editor.Locked(ctx, waiting, body)
	if err != nil && prefix != "" {
		return fmt.Errorf("%s: %w", prefix, err)
	}
	return err
}

// write replaces a file with a configuration in canonical format.
func (e *Edit) write(ctx context.Context, name string, print func() ([]byte, error)) error {
	data, err := print()
	if err != nil {
		return err
	}
	return e.Editor.Write(ctx, name, data)
}

// checkDigest returns an error if the file has changed since the caller read it. A
// digest of "0" counts as none.
func checkDigest(current string, p params) error {
	seen := p.Get("digest")
	if seen == "0" {
		seen = ""
	}
	return cfgparse.CheckDigest(current, seen)
}

// checkSection rejects invalid values of a new section before the lock is taken.
func checkSection(schema *cfgparse.Schema, typ, id string, values map[string]string) error {
	_, err := schema.Create(typ, id, values)
	return err
}
