package admin

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/etcdserverpb"

	"pveha/etcd/internal/etcdstore"
	"pveha/etcd/internal/member"
	"pveha/etcd/internal/settings"
	"pveha/hactl/cmdline"
)

func (m *Machine) leave(ctx context.Context, p cmdline.Params) error {
	s, err := m.Place.Load(m.Host)
	other := p.Has("node") && p.Get("node") != m.Host
	_, noKey := os.Stat(m.Place.Key())
	switch {
	case !other && errors.Is(err, settings.ErrNotJoined) && noKey == nil: // a join has failed
		return m.forget(ctx, settings.New(m.Place))
	case err != nil:
		return err
	case !other && member.IsInitializing(s):
		return m.forget(ctx, s)
	case !other && member.Replaced(s):
		return m.leaveAlone(ctx, s)
	}
	roster, err := member.Ask(ctx, s, s.Endpoints())
	if !other && errors.Is(err, member.ErrLeft) {
		return m.leaveAlone(ctx, s)
	} else if err != nil {
		return err
	}
	defer roster.Close()
	store, err := s.Open()
	if err != nil {
		return err
	}
	defer store.Close()
	if other {
		return m.removeDead(ctx, s, store, roster, p.Get("node"))
	}
	return m.leaveSelf(ctx, s, store, roster)
}

func (m *Machine) leaveSelf(ctx context.Context, s *settings.Settings, store *etcdstore.Store, roster *member.Roster) error {
	members, _, err := store.Machines(ctx)
	if err != nil {
		return err
	}
	var own *etcdserverpb.Member
	if s.Embedded() {
		own = roster.Find(isOf(s))
	}
	// This machine may have been removed while it was dead, and its name given to another.
	enrolled := members.Nodes[s.Node].IP == s.Address.String()
	if enrolled {
		if err := checkIdle(ctx, store, s.Node); err != nil {
			return err
		}
	}
	if err := checkQuorum(ctx, s, roster, own); err != nil {
		return err
	}
	// From here on a signal must not leave the node half stopped. The daemons need the quorum to close their
	// watchdogs, so they stop first, one by one.
	ctx = context.WithoutCancel(ctx)
	if err = m.stop(ctx, lrmUnit, crmUnit, nodeUnit); err == nil && enrolled {
		err = store.Unenroll(ctx, s.Node)
	}
	if err != nil {
		if s.Witness {
			return errors.Join(err, m.Systemctl(ctx, "start", nodeUnit))
		}
		return errors.Join(err, m.Systemctl(ctx, "start", nodeUnit, crmUnit, lrmUnit))
	}
	if rest := slices.DeleteFunc(roster.Endpoints(), func(u string) bool { return u == s.ClientURL() }); own != nil && len(rest) > 0 {
		if err := m.removeMember(ctx, s, rest, isOf(s)); err != nil && !errors.Is(err, member.ErrLeft) {
			return fmt.Errorf("%w\nThe daemons are stopped, and the member still runs: run 'leave' again", err)
		}
	}
	if err := m.erase(ctx, s); err != nil {
		return err
	}
	fmt.Fprintf(m.Out, "Node '%s' has left the cluster '%s'.\n", s.Node, members.Cluster.Name)
	return nil
}

// leaveAlone cleans up a machine that is known to belong to no cluster any more.
func (m *Machine) leaveAlone(ctx context.Context, s *settings.Settings) error {
	if err := m.erase(context.WithoutCancel(ctx), s); err != nil {
		return err
	}
	fmt.Fprintf(m.Out, "Node '%s' was in no cluster any more. Its keys and its database are erased.\n", s.Node)
	return nil
}

func (m *Machine) erase(ctx context.Context, s *settings.Settings) (err error) {
	if err := m.Systemctl(ctx, "disable", "--now", lrmUnit, crmUnit, nodeUnit); err != nil {
		return err
	}
	if m.Systemctl(ctx, "is-active", "--quiet", watchdogUnit) == nil {
		err = m.Systemctl(ctx, "kill", watchdogUnit) // its unit refuses "stop"; without clients it ends in good order
	}
	return errors.Join(err, m.forget(ctx, s), removeAll(string(m.Place.Rescued())))
}

func (m *Machine) removeDead(ctx context.Context, s *settings.Settings, store *etcdstore.Store, roster *member.Roster, node string) error {
	members, _, err := store.Machines(ctx)
	if err != nil {
		return err
	}
	named := func(m *etcdserverpb.Member) bool { return s.Embedded() && m.Name == node && node != "" }
	found, enrolled := members.Nodes[node]
	its := roster.Find(named)
	switch {
	case !members.Quorate():
		return errors.New("this node is not online, so it does not know which nodes are: run the command on another node")
	case found.Online:
		return fmt.Errorf("node '%s' is online: run 'pve-ha-etcd leave' there", node)
	}
	if err := errors.Join(checkIdle(ctx, store, node), checkQuorum(ctx, s, roster, its)); err != nil {
		return err
	}
	invited := false
	if s.Embedded() {
		if invited, err = roster.RevokeInvitation(ctx, node); err != nil {
			return err
		}
	}
	if !enrolled && !invited && its == nil {
		return fmt.Errorf("the cluster has no node '%s'", node)
	}
	if enrolled {
		if err := store.Unenroll(ctx, node); err != nil {
			return err
		}
	}
	if its != nil {
		rest := slices.DeleteFunc(roster.Endpoints(), func(u string) bool { return slices.Contains(its.ClientURLs, u) })
		if err := m.removeMember(ctx, s, rest, named); err != nil {
			return fmt.Errorf("%w\nThe same command can be run again", err)
		}
	}
	fmt.Fprintf(m.Out, "Node '%s' is removed. Erase its disk, which has passwords and keys,\nor run 'pve-ha-etcd leave' there when it is back.\n", node)
	return nil
}

func checkIdle(ctx context.Context, store *etcdstore.Store, node string) error {
	guests, err := store.Guests(ctx)
	if err != nil {
		return err
	}
	var owned []string
	for name, g := range guests.Units {
		if g.Node == node {
			owned = append(owned, string(g.Type)+":"+name)
		}
	}
	if len(owned) > 0 {
		return fmt.Errorf("node '%s' still owns %s\nMove these services to other nodes, or remove them, with ha-manager",
			node, strings.Join(slices.Sorted(slices.Values(owned)), ", "))
	}
	return nil
}

// checkQuorum returns an error if too few members answer to do without one. The last one may leave.
func checkQuorum(ctx context.Context, s *settings.Settings, roster *member.Roster, leaving *etcdserverpb.Member) error {
	if leaving == nil || leaving.IsLearner {
		return nil
	}
	rest := slices.DeleteFunc(roster.Voters(), func(m *etcdserverpb.Member) bool { return m.ID == leaving.ID })
	states := roster.States(ctx, s)
	var silent []string
	for _, m := range rest {
		if state := states[m.ID]; state == nil || state.Leader == 0 {
			silent = append(silent, m.Name)
		}
	}
	if len(silent) > 0 && 2*len(silent) >= len(rest) {
		return fmt.Errorf("the others would have no quorum: first start or remove '%s'", strings.Join(silent, "', '"))
	}
	return nil
}

// removeMember takes a member out of etcd, if it is in it. A leader hands over first, which spares the
// others an election. etcd refuses for five seconds after the connections have changed.
func (m *Machine) removeMember(ctx context.Context, s *settings.Settings, through []string, is func(*etcdserverpb.Member) bool) error {
	return m.retry(ctx, func(ctx context.Context) error {
		roster, err := member.Ask(ctx, s, through)
		if errors.Is(err, member.ErrLeft) {
			return final{err}
		} else if err != nil {
			return err
		}
		defer roster.Close()
		leaving := roster.Find(is)
		if leaving == nil {
			return nil
		}
		roster.TransferLeadership(ctx, s, leaving)
		if _, err := roster.MemberRemove(ctx, leaving.ID); err != nil {
			return fmt.Errorf("cannot remove the member of etcd: %w", err)
		}
		return nil
	})
}
