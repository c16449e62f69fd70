package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"path/filepath"
	"time"

	"pveha/etcd/internal/etcdstore"
	"pveha/etcd/internal/member"
	"pveha/etcd/internal/settings"
	"pveha/etcd/internal/trust"
	"pveha/hactl/cmdline"
	"pveha/internal/store"
)

// wanted returns the settings that the options ask for. joinAddr is the address in the token, if there is
// one.
func (m *Machine) wanted(p cmdline.Params, joinAddr netip.AddrPort) (s *settings.Settings, err error) {
	s = settings.New(m.Place)
	if err := s.Set("node", m.Host); err != nil {
		return nil, fmt.Errorf("change the host name: %w", err)
	}
	for _, o := range nodeOptions {
		value := p.Get(o.Name)
		if o.Path && value != "" {
			if value, err = filepath.Abs(value); err != nil {
				return nil, err
			}
		}
		if p.Has(o.Name) {
			if err := s.Set(o.Name, value); err != nil {
				return nil, fmt.Errorf("--%w", err)
			}
		}
	}
	s.Witness = p.Flag("witness")
	switch {
	case s.Address.IsValid():
	case joinAddr.IsValid():
		s.Address, err = addressTowards(joinAddr)
	default:
		s.Address, err = chooseAddress(addresses(), s.Embedded())
	}
	if err == nil {
		err = s.Check()
	}
	return s, err
}

// begun returns the settings of an init or join that has not finished, or nil. A node is refused.
func (m *Machine) begun() (*settings.Settings, error) {
	s, err := m.Place.Load(m.Host)
	switch {
	case errors.Is(err, settings.ErrNotJoined):
		return nil, nil
	case err == nil && !m.Place.Unfinished():
		return nil, errors.New("this machine is in a cluster already: see 'pve-ha-etcd status', or run 'pve-ha-etcd leave'")
	}
	return s, err
}

var errOtherJoin = errors.New("another 'join' has not finished on this machine: run it again, or run 'pve-ha-etcd leave'")

func (m *Machine) init(ctx context.Context, p cmdline.Params) error {
	cluster := etcdstore.Cluster{Name: cmp.Or(p.Get("name"), "ha"), Outside: p.Has("endpoints")}
	if err := etcdstore.CheckName(cluster.Name); err != nil {
		return fmt.Errorf("--name: %w", err)
	}
	old, err := m.begun()
	if err != nil {
		return err
	}
	s, err := m.wanted(p, netip.AddrPort{})
	switch {
	case err != nil:
		return err
	case !s.Embedded():
		return m.useOutside(ctx, old, s, &cluster)
	case old != nil && !member.IsInitializing(old):
		return errOtherJoin
	}
	return m.found(ctx, s, cluster, nil, nil)
}

// found creates a cluster with this machine as its first node and the given initial files. Its
// certificates carry the given revocations.
func (m *Machine) found(ctx context.Context, s *settings.Settings, cluster etcdstore.Cluster, files map[string][]byte, revocations []trust.Revocation) error {
	err := m.startAlone(ctx, s, cluster.Name, revocations)
	if err == nil {
		if err = m.writeInitialFiles(ctx, s, files); err == nil {
			err = m.enroll(ctx, s, &cluster, false)
		}
		if err != nil {
			err = fmt.Errorf("%w\nSee 'journalctl -u pve-ha-member'", err)
		}
	}
	if err != nil {
		return errors.Join(err, m.forget(context.WithoutCancel(ctx), s))
	}
	if err := m.finish(ctx, s); err != nil {
		return err
	}
	fmt.Fprint(m.Out, "For each other machine, run 'pve-ha-etcd token' here,\nand 'pve-ha-etcd join TOKEN' there.\n")
	return nil
}

// startAlone starts the first member.
func (m *Machine) startAlone(ctx context.Context, s *settings.Settings, cluster string, revocations []trust.Revocation) error {
	authority, err := trust.NewAuthority(cluster, revocations...)
	if err != nil {
		return err
	}
	if err := m.forget(ctx, s); err != nil {
		return err
	}
	if err := checkPorts(ctx, s); err != nil {
		return err
	}
	if err := authority.Install(s); err != nil {
		return err
	}
	return m.startMember(ctx, s, member.Alone(s))
}

func (m *Machine) writeInitialFiles(ctx context.Context, s *settings.Settings, files map[string][]byte) error {
	etcd, err := s.Open()
	if err != nil {
		return err
	}
	defer etcd.Close()
	for name, data := range files {
		if err := m.retry(ctx, func(ctx context.Context) error { return etcd.WriteInitial(ctx, name, data) }); err != nil {
			return err
		}
	}
	return nil
}

// begin stores the settings of a node that has not finished joining.
func begin(s *settings.Settings, members string) error {
	if err := settings.Write(s.Place.Joining(), []byte(members)); err != nil {
		return err
	}
	return s.Save()
}

func (m *Machine) startMember(ctx context.Context, s *settings.Settings, members string) error {
	if err := begin(s, members); err != nil {
		return err
	}
	return m.Systemctl(ctx, "enable", "--now", memberUnit)
}

// useOutside implements init on an external etcd, or join if no cluster is given.
func (m *Machine) useOutside(ctx context.Context, old, s *settings.Settings, cluster *etcdstore.Cluster) error {
	if old != nil && old.Embedded() {
		return errOtherJoin
	}
	roster, err := member.Ask(ctx, s, s.Outside)
	if err != nil {
		return err
	}
	_ = roster.Close() // it has only read
	if err := begin(s, ""); err != nil {
		return err
	}
	if err := m.enroll(ctx, s, cluster, old != nil); errors.As(err, new(final)) {
		return errors.Join(err, m.reset(ctx))
	} else if err != nil {
		return err
	}
	return m.finish(ctx, s)
}

// enroll registers the node, after creating the cluster if one is given. again means that an earlier
// attempt may already have done so.
func (m *Machine) enroll(ctx context.Context, s *settings.Settings, cluster *etcdstore.Cluster, again bool) error {
	etcd, err := s.Open()
	if err != nil {
		return err
	}
	defer etcd.Close()
	return m.retry(ctx, func(ctx context.Context) (err error) {
		defer func() { again = again || errors.Is(err, store.ErrTimeout) }()
		members, _, err := etcd.Machines(ctx)
		if err != nil {
			return err
		}
		if node, found := members.Nodes[s.Node]; again && found && node.IP == s.Address.String() && !members.Quorate() {
			return nil
		}
		if cluster != nil && (members.Cluster.Name != cluster.Name || len(members.Nodes) > 0) {
			if err = etcd.Found(ctx, *cluster); errors.Is(err, store.ErrExists) {
				return final{fmt.Errorf("%w: use 'join', or another --prefix", err)}
			}
		}
		if err == nil && s.Witness {
			err = etcd.EnrollWitness(ctx, s.Node, s.Address)
		} else if err == nil {
			err = etcd.Enroll(ctx, s.Node, s.Address)
		}
		switch {
		case errors.Is(err, store.ErrExists):
			return final{member.Taken(s.Node)}
		case errors.Is(err, store.ErrAbsent):
			return final{fmt.Errorf("%w: use 'init' on the first node", err)}
		case errors.Is(err, store.ErrDenied):
			return final{err}
		}
		return err
	})
}

// finish starts the attendant, and the daemons once the node is online.
func (m *Machine) finish(ctx context.Context, s *settings.Settings) error {
	enabled := []string{"enable", nodeUnit, crmUnit, lrmUnit}
	started := []string{"start", watchdogUnit, crmUnit, lrmUnit}
	role := "Node"
	if s.Witness {
		enabled, started, role = []string{"enable", nodeUnit}, []string{"start", nodeUnit}, "Witness"
	}
	if err := m.Systemctl(ctx, enabled...); err != nil {
		return err
	}
	if err := settings.Remove(m.Place.Joining()); err != nil {
		return err
	}
	if err := removeAll(string(m.Place.Rescued())); err != nil {
		return err
	}
	etcd, err := s.Open()
	if err != nil {
		return err
	}
	defer etcd.Close()
	var members store.Members
	if err = m.Systemctl(ctx, "start", nodeUnit); err == nil {
		err = m.retry(ctx, func(ctx context.Context) (err error) {
			if members, _, err = etcd.Machines(ctx); err == nil && !members.Quorate() {
				return errors.New("it is not online: see 'journalctl -u pve-ha-node'")
			}
			return err
		})
	}
	if err = errors.Join(err, m.Systemctl(ctx, started...)); err != nil {
		return fmt.Errorf("this node has joined, but does not work yet: %w", err)
	}
	fmt.Fprintf(m.Out, "%s '%s' at %s is in the cluster '%s'.\n", role, s.Node, s.Address, members.Cluster.Name)
	if s.Embedded() && len(members.Nodes) == 2 {
		fmt.Fprint(m.Out, "Two nodes have no quorum when one fails: join a third, or a witness.\n")
	}
	return nil
}

func (m *Machine) token(ctx context.Context, _ cmdline.Params) error {
	s, err := m.Place.Joined(m.Host)
	if err != nil {
		return err
	}
	if !s.Embedded() {
		return errors.New("an existing etcd needs no token: run 'join' with the options that 'init' had")
	}
	if s.Witness {
		return errors.New("a witness does not have the key of the cluster: run this on a node")
	}
	roster, err := member.Ask(ctx, s, []string{s.ClientURL()})
	if err != nil {
		return fmt.Errorf("no machine can join through this node: %w", err)
	}
	_ = roster.Close() // it has only read
	token, err := trust.NewToken(s, time.Now())
	if err == nil {
		_, err = fmt.Fprintln(m.Out, token)
	}
	return err
}
