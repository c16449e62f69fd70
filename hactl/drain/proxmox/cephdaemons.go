package proxmox

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// CephConfig is the configuration of a Ceph that Proxmox VE manages. It also names the administrator's keyring.
const CephConfig = "/etc/pve/ceph.conf"

var cephPrograms = []string{"ceph-osd", "crimson-osd", "ceph-mon", "ceph-mds", "ceph-mgr"}

// RunsCeph reports whether a node has a process of any Ceph daemon.
func (n Nodes) RunsCeph(ctx context.Context, node string) (bool, error) {
	out, err := n.run(ctx, node, []string{"ps", "-e", "-o", "comm="})
	if err != nil {
		return false, fmt.Errorf("cannot list the processes of %s: %w", node, err)
	}
	running := strings.Fields(out)
	if !slices.Contains(running, "ps") {
		return false, fmt.Errorf("%s has answered with %.80q, which is not a list of its processes", node, out)
	}
	return slices.ContainsFunc(cephPrograms, func(name string) bool { return slices.Contains(running, name) }), nil
}
