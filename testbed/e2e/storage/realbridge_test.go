//go:build e2e && real

package storage

import (
	"errors"
	"fmt"

	"pveha/testbed/e2e/bed"
)

// The guests of a real cluster have their own network, 10.96.0.0/24 on eth3, which neither corosync nor ssh uses.
const (
	guestBridge          = "vmbr1"
	serverOnGuestNetwork = "ip link set eth3 up && ip address add 10.96.0.1/24 dev eth3"

	// newKernelFile makes a node rename eth3 at its next boot, so that the bridge comes up without its port.
	newKernelFile = "/etc/network/new-kernel"
)

const guestBridgeScript = `ip link delete vmbr1 2>/dev/null || true
ip link add vmbr1 up type bridge
if [ -e ` + newKernelFile + ` ]; then
	ip link set eth3 down
	ip link set eth3 name enp3s0
else
	ip link set eth3 master vmbr1 up
fi`

// adoptRenamedCard is the repair of such a node.
const adoptRenamedCard = `sed -i s/eth3/enp3s0/ /etc/network/interfaces && ip link set enp3s0 master vmbr1 up`

const guestBridgeInterfaces = `
iface eth3 inet manual

auto vmbr1
iface vmbr1 inet manual
	bridge-ports eth3
	bridge-stp off
	bridge-fd 0
`

// configureGuestBridge is configureNetwork for a node that also has the bridge of the guests.
func configureGuestBridge(n *bed.Node) error {
	interfaces := fmt.Sprintf(interfacesFile, n.Number()) + guestBridgeInterfaces
	return errors.Join(
		configureNetwork(n, guestBridgeScript),
		n.Layer().Write("etc/network/interfaces", interfaces, 0o644),
	)
}
