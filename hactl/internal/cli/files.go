package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"

	"pveha/cfgparse"
	"pveha/cfgparse/hacfg"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/pmxcfsio"
)

// Path returns the full path of a file, for messages.
func Path(name string) string { return platform.Text("{/etc/pve/}") + name }

// Read returns the content of a file, nil if it is missing.
func (q *Query) Read(ctx context.Context, name string) ([]byte, error) {
	data, err := q.Cluster.Read(ctx, name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read %s: %w", Path(name), err)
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

// ReadConfig reads a configuration file and prints its problems.
func ReadConfig[T any](ctx context.Context, q *Query, name string, parse func(string, []byte) (T, []hacfg.Problem)) (T, error) {
	data, err := q.Read(ctx, name)
	if err != nil {
		var none T
		return none, err
	}
	parsed, problems := parse(Path(name), data)
	q.warn(name, problems)
	return parsed, nil
}

// Resources reads resources.cfg.
func (q *Query) Resources(ctx context.Context) (*hacfg.Resources, error) {
	return ReadConfig(ctx, q, pmxcfsio.ResourcesFile, hacfg.ParseResources)
}

// Groups reads groups.cfg.
func (q *Query) Groups(ctx context.Context) (*hacfg.Groups, error) {
	return ReadConfig(ctx, q, pmxcfsio.GroupsFile, hacfg.ParseGroups)
}

// Rules reads the rules. It prints a warning for each rule that is not applied because
// a part of it is not understood.
func (q *Query) Rules(ctx context.Context) (*hacfg.Rules, error) {
	told := q.warned[pmxcfsio.RulesFile]
	r, err := ReadConfig(ctx, q, pmxcfsio.RulesFile, hacfg.ParseRules)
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

// IgnoredRules returns the rules that are not applied because a part of them is not
// understood. It prints no problems.
func (q *Query) IgnoredRules(ctx context.Context) ([]IgnoredRule, error) {
	data, err := q.Read(ctx, pmxcfsio.RulesFile)
	if err != nil {
		return nil, err
	}
	r, _ := hacfg.ParseRules(Path(pmxcfsio.RulesFile), data)
	ignored := []IgnoredRule{}
	for _, p := range r.NotUnderstood() {
		ignored = append(ignored, newIgnoredRule(&p))
	}
	return ignored, nil
}

// Services returns the configuration of the resources, with defaults and nodes.
func (q *Query) Services(ctx context.Context, r *hacfg.Resources) (map[ha.SID]ha.ServiceConfig, error) {
	guests, err := q.Guests(ctx)
	if err != nil {
		return nil, err
	}
	services := make(map[ha.SID]ha.ServiceConfig, len(r.ByID))
	for sid, resource := range r.ByID {
		service := resource.Service()
		service.Node = guests[sid.Name()].Node
		services[sid] = service
	}
	return services, nil
}

// WholeConfig reads the rules, the groups, and the resources that have a guest.
func (q *Query) WholeConfig(ctx context.Context) (c whatif.Config, err error) {
	resources, err := q.Resources(ctx)
	if err != nil {
		return c, err
	}
	if c.Services, err = q.Services(ctx, resources); err != nil {
		return c, err
	}
	maps.DeleteFunc(c.Services, func(_ ha.SID, s ha.ServiceConfig) bool { return s.Node == "" })
	if c.Rules, err = q.Rules(ctx); err != nil {
		return c, err
	}
	c.Groups, err = q.Groups(ctx)
	return c, err
}

// ParseCommands returns the commands of the lines that can be read.
func ParseCommands(lines []string) (commands []ha.Command) {
	for _, line := range lines {
		if c, err := ha.ParseCommand(line); err == nil {
			commands = append(commands, c)
		}
	}
	return commands
}

// The commands that change policies.

// Policies reads the policy file.
func (q *Query) Policies(ctx context.Context) (*hacfg.Policies, error) {
	return ReadConfig(ctx, q, pmxcfsio.PoliciesFile, hacfg.ParsePolicies)
}

// RegisteredTags returns the tags that only an administrator may set.
func (q *Query) RegisteredTags(ctx context.Context) ([]string, error) {
	dc, err := ReadConfig(ctx, q.Quietly(), pmxcfsio.DatacenterFile, hacfg.ParseDatacenter)
	if err != nil {
		return nil, err
	}
	return dc.RegisteredTags, nil
}

// ManagerStatus reads the status of the manager, empty if there is none.
func (q *Query) ManagerStatus(ctx context.Context) (*ha.ManagerStatus, error) {
	data, err := q.Read(ctx, pmxcfsio.ManagerStatusFile)
	if err != nil || len(data) == 0 {
		return &ha.ManagerStatus{}, err
	}
	return orEmpty(ha.ParseManagerStatus(Path(pmxcfsio.ManagerStatusFile), data))
}

// orEmpty treats JSON without any key of a status as an empty status, like the Perl
// command.
func orEmpty[T any](status *T, err error) (*T, error) {
	if errors.Is(err, ha.ErrNoStatus) {
		return new(T), nil
	}
	return status, err
}

// LRMStatus reads the status of a node's LRM. If it is missing, lrmStatus prints a
// message and returns the mode "unknown".
func (q *Query) LRMStatus(ctx context.Context, node string) (*ha.LRMStatus, error) {
	data, err := q.ReadLRM(ctx, node)
	switch {
	case err != nil:
		return nil, err
	case data == nil:
		return &ha.LRMStatus{Mode: ha.ModeUnknown}, nil
	case len(data) == 0:
		return &ha.LRMStatus{}, nil
	}
	return orEmpty(ha.ParseLRMStatus(Path(pmxcfsio.LRMStatusFile(node)), data))
}

// ReadLRM reads the status file of a node's LRM. If it is missing, readLRM prints a
// message and returns nil.
func (q *Query) ReadLRM(ctx context.Context, node string) ([]byte, error) {
	name := pmxcfsio.LRMStatusFile(node)
	data, err := q.Cluster.Read(ctx, name)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, pmxcfsio.ErrBadName): // a node with a bad name has no file
		fmt.Fprintf(q.Stdio.Err, "unable to read file '%s'\n", Path(name))
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("cannot read %s: %w", Path(name), err)
	}
	return append([]byte{}, data...), nil
}

// PendingCommands returns the commands that the CRM has not read yet.
func (q *Query) PendingCommands(ctx context.Context) ([]string, error) {
	data, err := q.Read(ctx, pmxcfsio.CommandsFile)
	return ha.CommandLines(string(data)), err
}
