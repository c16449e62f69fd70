package hactl

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"pveha/cfgparse"
	"pveha/hactl/cmdline"
	"pveha/hactl/doctor"
	"pveha/hactl/whatif"
	"pveha/pmxcfsio"
)

var doctorCommand = cmdline.Command{
	Words: "doctor", Family: familyOwn, New: true, Action: reader(runDoctor),
	Help: "Check the cluster and this node, and print a line for each finding, the worst first, with what to do. Nothing is changed." +
		" Exit status: 0 healthy, 1 warning, 2 critical, 3 something is not known.",
	Options: []cmdline.Option{
		{Name: "all", Kind: cmdline.Boolean, Help: "Also print the notes, and every finding of a check that has many."},
		jsonOption,
		{
			Name: "skip", Kind: cmdline.String, TypeText: "<check>{,<check>}*", List: true, Check: checkCheck,
			Help: "Leave out these checks, for risks that you accept.",
		},
	},
}

func checkCheck(name string) error {
	if !slices.ContainsFunc(doctor.Checks, func(c doctor.Check) bool { return c.Name == name }) {
		return errors.New("there is no such check: its name is the second word of a finding")
	}
	return nil
}

// doctorExits are the exit statuses of "doctor", which are those of a Nagios plugin.
var doctorExits = map[doctor.Severity]int{doctor.Warning: 1, doctor.Critical: 2, doctor.Unknown: 3}

// runDoctor is the command "doctor".
func runDoctor(ctx context.Context, q *Query, p params) error {
	src := q.sources()
	if q.Machine != nil {
		src.Machine = q.Machine(ctx)
	}
	if q.Snapshot != nil {
		src.Losses = func() ([]*whatif.Report, error) {
			snapshot, err := q.snapshot(ctx)
			if err != nil {
				return nil, err
			}
			return snapshot.Each()
		}
	}
	facts := doctor.Gather(ctx, src)
	if err := ctx.Err(); err != nil {
		return err
	}
	r := facts.Report(cfgparse.SplitList(p.Get("skip")))
	if !p.Flag("json") {
		q.printFindings(r, p.Flag("all"))
	} else if err := q.printJSON(r); err != nil {
		return err
	}
	if r.Result != doctor.Healthy {
		return &exitError{doctorExits[r.Result]}
	}
	return nil
}

func (q *Query) printFindings(r *doctor.Report, all bool) {
	for _, line := range r.Lines(all) {
		if columns := q.columns(); columns > 0 {
			severity, rest, _ := strings.Cut(line, " ")
			fmt.Fprint(q.Stdio.Out, cmdline.Fill(fmt.Sprintf("%-9s", severity), strings.Repeat(" ", 9), rest, columns))
		} else {
			fmt.Fprintln(q.Stdio.Out, line)
		}
	}
	out := q.Stdio.Err // so that each line of the output is a finding
	if r.Result == doctor.Healthy {
		out = q.Stdio.Out
	}
	fmt.Fprintln(out, r.Summary(all))
}

// sources returns where the facts about the files come from.
func (q *Query) sources() doctor.Sources {
	return doctor.Sources{
		Node: q.Host.Node(), Now: q.Clock.Now, Cluster: examined{q.Cluster},
		Agents: q.Agents, Settings: q.Host.WatchdogSettings, Watchdog: q.Watchdog,
	}
}

// examined is a cluster as package doctor reads it.
type examined struct{ Cluster }

func (c examined) KV(ctx context.Context, node, key string) ([]byte, error) {
	return c.Published(ctx, node, key)
}

func (c examined) Members(ctx context.Context) (pmxcfsio.Members, error) {
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return pmxcfsio.Members{}, err
	}
	members := pmxcfsio.Members{Nodes: map[string]pmxcfsio.Member{}}
	for _, node := range nodes {
		online, err := c.Online(ctx, node)
		if err != nil {
			return pmxcfsio.Members{}, err
		}
		members.Nodes[node] = pmxcfsio.Member{Online: online}
	}
	return members, nil
}

func (c examined) Guests(ctx context.Context) (pmxcfsio.Guests, error) {
	all, err := c.Cluster.Guests(ctx)
	guests := pmxcfsio.Guests{ByID: make(map[uint32]pmxcfsio.Guest, len(all)), Units: map[string]pmxcfsio.Guest{}}
	for name, guest := range all {
		place := pmxcfsio.Guest{Node: guest.Node, Type: pmxcfsio.GuestType(guest.Type)}
		if id, err := strconv.ParseUint(name, 10, 32); err == nil {
			guests.ByID[uint32(id)] = place
		} else {
			guests.Units[name] = place
		}
	}
	return guests, err
}
