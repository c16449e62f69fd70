package faults

import (
	"context"
	"fmt"
	"slices"

	"pveha/hactl/drain"
	"pveha/hactl/drain/record"
	"pveha/testbed/storm/cluster"
)

var _ drain.Apt = remoteNodes{}

const packageName = "qemu-server"

func versionOf(u cluster.Update) string { return fmt.Sprint("9.0.", u.Version) }

// pendingPackages is what apt would install. It leaves out a package that is unpacked already.
func pendingPackages(n *cluster.Node) []record.Package {
	if p := n.Packages; p.Listed.Version != p.Installed.Version {
		return []record.Package{{Name: packageName, From: versionOf(p.Installed), To: versionOf(p.Listed)}}
	}
	return nil
}

func (r remoteNodes) Updates(_ context.Context, node string, refresh bool) (drain.Updates, error) {
	n := r.in.ByName[node]
	if err := r.p.SSH(n); err != nil {
		return drain.Updates{}, err
	}
	if refresh {
		n.Packages.Listed = r.in.Repository
	}
	installed := map[string]string{packageName: versionOf(n.Packages.Installed)}
	return drain.Updates{Packages: pendingPackages(n), Installed: installed, NeedsReboot: n.Packages.NeedsReboot}, nil
}

func (r remoteNodes) Upgrade(_ context.Context, node, id string, packages []record.Package) error {
	n := r.in.ByName[node]
	if err := r.p.SSH(n); err != nil || n.Packages.Upgrades[id] != nil {
		return err
	}
	if !slices.Equal(packages, pendingPackages(n)) {
		n.RefuseUpgrade(id)
		return nil
	}
	r.p.Printf("orders the upgrade of %s", node)
	r.in.audit.CheckUpgradeOrder(r.p.Host, n)
	n.Upgrade(id)
	return nil
}

func (r remoteNodes) Progress(_ context.Context, node, id string) (progress drain.UpgradeProgress, err error) {
	n := r.in.ByName[node]
	if err := r.p.SSH(n); err != nil {
		return progress, err
	}
	switch task := n.Packages.Upgrades[id]; {
	case task == nil:
	case task.Running():
		progress.State = drain.UpgradeRunning
	case task.Failure() != "":
		progress.State, progress.Output = drain.UpgradeFailed, []string{task.Failure()}
	default:
		progress.State = drain.UpgradeSucceeded
	}
	return progress, nil
}
