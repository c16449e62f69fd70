package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"go.etcd.io/etcd/api/v3/etcdserverpb"

	"pveha/etcd/internal/member"
	"pveha/etcd/internal/settings"
	"pveha/hactl/cmdline"
)

func (m *Machine) status(ctx context.Context, _ cmdline.Params) error {
	s, err := m.Place.Joined(m.Host)
	if err != nil {
		return err
	}
	if why := member.Barred(s); why != "" {
		fmt.Fprintf(m.Err, "The member on this machine does not run, as %s.\n", why)
	}
	roster, err := member.Ask(ctx, s, s.Endpoints())
	if err != nil && s.Embedded() && !errors.Is(err, member.ErrLeft) && !member.Replaced(s) {
		return fmt.Errorf("%w\n%s", err, settings.QuorumAdvice)
	}
	if err != nil {
		return err
	}
	defer roster.Close()
	store, err := s.Open()
	if err != nil {
		return err
	}
	defer store.Close()
	nodes, witnesses, err := store.Machines(ctx)
	if err != nil {
		return err
	}
	table := new(strings.Builder)
	fmt.Fprintf(table, "cluster %s\n\nNODE\tADDRESS\tSTATE\n", nodes.Cluster.Name)
	for _, name := range slices.Sorted(maps.Keys(nodes.Nodes)) {
		state := "offline"
		if !nodes.Quorate() && name != s.Node {
			state = "unknown"
		} else if nodes.Quorate() && nodes.Nodes[name].Online {
			state = "online"
		}
		if witnesses[name] {
			state += " (witness)"
		}
		fmt.Fprintf(table, "%s\t%s\t%s\n", name, nodes.Nodes[name].IP, state)
	}
	fmt.Fprint(table, "\nMEMBER\tURL\tROLE\tDATABASE\n")
	states := roster.States(ctx, s)
	var alarms []string
	slices.SortFunc(roster.Members, func(a, b *etcdserverpb.Member) int { return strings.Compare(a.Name, b.Name) })
	for _, e := range roster.Members {
		role, size := "no answer", "-"
		if state := states[e.ID]; state != nil {
			role, size = "follower", fmt.Sprintf("%.1f MiB", float64(state.DbSize)/(1<<20))
			switch state.Leader {
			case e.ID:
				role = "leader"
			case 0:
				role = "cut off"
			}
			for _, text := range state.Errors {
				alarms = append(alarms, fmt.Sprintf("%s: %s\n", e.Name, text))
			}
		}
		if e.IsLearner {
			role = "joining"
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\n", cmp.Or(e.Name, "-"), cmp.Or(slices.Concat(e.ClientURLs, e.PeerURLs)...), role, size)
	}
	aligned := tabwriter.NewWriter(m.Out, 0, 0, 2, ' ', 0)
	_, err = aligned.Write([]byte(table.String() + strings.Join(alarms, "")))
	if err := cmp.Or(err, aligned.Flush()); err != nil {
		return err
	}
	if _, enrolled := nodes.Nodes[s.Node]; !enrolled {
		return fmt.Errorf("node '%s' was removed from the cluster: run 'pve-ha-etcd leave'", s.Node)
	}
	return nil
}
