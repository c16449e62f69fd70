package hactl

import (
	"context"
	"maps"

	"pveha/hactl/cmdline"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
)

var dryRunOptions = []cmdline.Option{
	{
		Name: "dry-run", Kind: cmdline.Boolean, New: true,
		Help: "Change nothing, but show what would move, start or stop, and what would conflict. Exit status 1 means that there would be a problem.",
	},
	{Name: "json", Kind: cmdline.Boolean, New: true, Needs: "dry-run", Help: "With --dry-run: print JSON, for programs."},
}

// withDryRun gives the option --dry-run to those of the commands that change something.
func withDryRun(commands []cmdline.Command) []cmdline.Command {
	for i, c := range commands {
		change, changes := c.Action.(writer)
		if !changes {
			continue
		}
		commands[i].Options = with(c.Options, dryRunOptions)
		commands[i].Action = writer(func(ctx context.Context, e *Edit, p params) error {
			settings := p.Without("dry-run", "json")
			if !p.Flag("dry-run") {
				return change(ctx, e, settings)
			}
			report, err := e.try(ctx, change, settings)
			if err != nil {
				return err
			}
			return e.printReport(report, p)
		})
	}
	return commands
}

// try makes a change in a draft, with all its checks, and predicts what follows.
func (q *Query) try(ctx context.Context, change writer, p params) (*whatif.Report, error) {
	if err := q.requireQuorum(ctx); err != nil {
		return nil, err
	}
	d := draft{q.Cluster, map[string][]byte{}}
	changed := *q
	changed.Cluster = d
	if err := change(ctx, &Edit{Query: &changed, Editor: d}, p); err != nil {
		return nil, err
	}
	c, err := changed.quietly().wholeConfig(ctx)
	if err != nil {
		return nil, err
	}
	snapshot, err := q.snapshot(ctx)
	if err != nil {
		return nil, err
	}
	return snapshot.Change(c)
}

func (q *Query) wholeConfig(ctx context.Context) (c whatif.Config, err error) {
	resources, err := q.resources(ctx)
	if err != nil {
		return c, err
	}
	if c.Services, err = q.services(ctx, resources); err != nil {
		return c, err
	}
	maps.DeleteFunc(c.Services, func(_ ha.SID, s ha.ServiceConfig) bool { return s.Node == "" })
	if c.Rules, err = q.rules(ctx); err != nil {
		return c, err
	}
	c.Groups, err = q.groups(ctx)
	return c, err
}

// draft is the cluster with changes that stay in memory.
type draft struct {
	Cluster
	files map[string][]byte
}

func (d draft) Read(ctx context.Context, name string) ([]byte, error) {
	if data, written := d.files[name]; written {
		return data, nil
	}
	return d.Cluster.Read(ctx, name)
}

func (d draft) Write(_ context.Context, name string, data []byte) error {
	d.files[name] = data
	return nil
}

func (draft) MakeFolder(context.Context, string) error { return nil }

func (draft) Locked(ctx context.Context, _ func(string), body func(context.Context) error) error {
	return body(ctx)
}
