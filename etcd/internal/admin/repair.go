package admin

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"pveha/etcd/internal/etcdstore"
	"pveha/etcd/internal/member"
	"pveha/etcd/internal/settings"
	"pveha/etcd/internal/trust"
	"pveha/hactl/cmdline"
	"pveha/internal/ha"
)

// restore and recover both create a new cluster, with a new certificate authority, from the files of the
// old one. restore reads them from a backup, and recover from the local database.

// probeTimeout is how long the old members have to show that they run.
const probeTimeout = 3 * time.Second

// repair is one run of restore or recover.
type repair struct {
	m   *Machine
	yes bool // the administrator has already confirmed

	s *settings.Settings // of the first node
	b Backup
}

func repairing(run func(r *repair, ctx context.Context, p cmdline.Params) error) action {
	return func(m *Machine, ctx context.Context, p cmdline.Params) error {
		return run(&repair{m: m, yes: p.Flag("yes")}, ctx, p)
	}
}

func (r *repair) restore(ctx context.Context, p cmdline.Params) error {
	old, err := r.m.begun()
	if err != nil {
		return err
	} else if old != nil && !member.IsInitializing(old) {
		return errOtherJoin
	}
	if r.b, err = readBackup(p.Get("file"), r.m.In); err != nil {
		return err
	}
	if r.s, err = r.m.wanted(p, netip.AddrPort{}); err != nil {
		return err
	}
	if err := r.confirmOff(ctx, r.b.Machines); err != nil {
		return err
	}
	return r.found(ctx)
}

func (r *repair) rescuedBackup() string {
	return filepath.Join(string(r.m.Place.Rescued()), "backup.tar.gz")
}

// recover keeps the old settings and files on the disk before it erases anything. So it can be run again, also
// if the watchdog resets the node meanwhile.
func (r *repair) recover(ctx context.Context, _ cmdline.Params) (err error) {
	m := r.m
	r.s, err = m.Place.Joined(m.Host)
	intact := err == nil
	if intact {
		err = r.examine(ctx)
	} else if kept, errKept := m.Place.Rescued().Load(m.Host); errKept == nil {
		r.s, kept.Place = kept, m.Place
		r.b, err = readBackup(r.rescuedBackup(), nil)
	}
	if err != nil {
		return err
	}
	if err := r.confirmOff(ctx, slices.DeleteFunc(slices.Clone(r.b.Machines), func(name string) bool { return name == m.Host })); err != nil {
		return err
	}
	ctx = context.WithoutCancel(ctx)
	if intact {
		if err := r.rescue(ctx); err != nil {
			return errors.Join(err, m.Systemctl(ctx, "start", memberUnit, nodeUnit, crmUnit, lrmUnit))
		}
	}
	if err := r.found(ctx); err != nil {
		return fmt.Errorf("%w\nThe same command can be run again", err)
	}
	return nil
}

// examine makes sure that this is a node whose cluster has no quorum, and reads its database.
func (r *repair) examine(ctx context.Context) error {
	switch {
	case !r.s.Embedded():
		return errors.New("this node uses an existing etcd: repair that with its own tools")
	case r.s.Witness:
		return errors.New("a witness runs no service: run 'pve-ha-etcd backup --local FILE' here, and 'restore' on another machine")
	case member.Barred(r.s) != "":
		return errors.New(member.Barred(r.s))
	}
	roster, err := member.Ask(ctx, r.s, r.s.Endpoints())
	switch {
	case err == nil:
		_ = roster.Close() // it has only read
		return errors.New("the cluster has its quorum: take a dead node out with 'pve-ha-etcd leave NODE'")
	case errors.Is(err, member.ErrLeft):
		return err
	}
	return r.read(ctx)
}

func (r *repair) read(ctx context.Context) error {
	contents, err := member.Stored(ctx, r.s)
	if err == nil {
		r.b, err = describe(r.s, contents)
	}
	return err
}

// rescue stops all units, and stores the backup and then the settings. An LRM with a watchdog-protected
// service cannot exit without quorum; in that case its watchdog resets the node.
func (r *repair) rescue(ctx context.Context) error {
	fmt.Fprint(r.m.Out, "Stopping the daemons. If the watchdog resets this node, run the command again.\n")
	if err := r.m.stop(ctx, lrmUnit, crmUnit, nodeUnit, memberUnit); err != nil {
		return err
	}
	if err := r.read(ctx); err != nil { // the member has written all that it had
		return err
	}
	data, err := r.b.Encode()
	if err == nil {
		err = settings.Write(r.rescuedBackup(), data)
	}
	if err != nil {
		return err
	}
	kept := *r.s
	kept.Place = r.m.Place.Rescued()
	return kept.Save()
}

// confirmOff asks the administrator to confirm that the other machines are off. It refuses the
// confirmation if one of their members answers.
func (r *repair) confirmOff(ctx context.Context, machines []string) error {
	m, s, b := r.m, r.s, r.b
	fresh, err := b.Fresh(s.Node)
	if err != nil {
		return err
	}
	if err := checkGone(ctx, s, b); err != nil {
		return err
	}
	var text bytes.Buffer
	fmt.Fprintf(&text, "No member of the cluster '%s' answers. That does not prove that they are off.\n", b.Cluster)
	if len(fresh.Recovered) > 0 {
		fmt.Fprintf(&text, "These services will be recovered: %s\n", ha.Some(fresh.Recovered, cmdline.MaxListed))
	}
	text.WriteString("\nIf an old machine still runs a service, the service will run twice and destroy\n" +
		"its data. Cut their power first, or see for yourself that they are off. Keep\n" +
		"them off until they are erased: together they could have a quorum again.\n\n")
	if _, err := io.Copy(m.Out, &text); err != nil || r.yes {
		return err
	}
	asking := cmdline.Stdio{In: m.In, Err: m.Err}
	if err := asking.Confirm(ctx, fmt.Sprintf("Have you made sure that the old '%s' are off?", strings.Join(machines, "', '"))); err != nil {
		return err
	}
	return checkGone(ctx, s, b) // a member may have started during the prompt
}

func checkGone(ctx context.Context, s *settings.Settings, b Backup) error {
	probeResults := trust.Authority{Cert: b.Authority}.Probe(ctx, s, b.Endpoints, probeTimeout)
	for _, endpoint := range slices.Sorted(maps.Keys(probeResults)) {
		switch probeResults[endpoint] {
		case trust.Successor:
			return fmt.Errorf("the cluster goes on at %s already: run 'pve-ha-etcd token' there, and 'join' here", endpoint)
		case trust.SameCluster, trust.Unresponsive:
			return fmt.Errorf("the member at %s runs, so its machine is not off", endpoint)
		case trust.Nothing:
		}
	}
	return ctx.Err()
}

// found is init with the files of the backup.
func (r *repair) found(ctx context.Context) error {
	m, s, b := r.m, r.s, r.b
	fresh, err := b.Fresh(s.Node)
	if err != nil {
		return err
	}
	if err := m.found(ctx, s, etcdstore.Cluster{Name: b.Cluster}, fresh.Files, b.Revocations); err != nil {
		return err
	}
	if fresh.Disarmed {
		fmt.Fprint(m.Out, "HA stays disarmed until 'ha-manager crm-command arm-ha'.\n")
	}
	return nil
}
