//go:build e2e

package storage

import (
	"errors"
	"fmt"
	"strings"

	"pveha/testbed/e2e/bed"
)

// Every machine has three networks:
//
//	eth0  10.99.0.N  in vmbr0: the guests and the address of the node, as after a default installation
//	eth1  10.98.0.N  stands for that of corosync, and never fails; it carries the heartbeats of the guests
//	eth2  10.97.0.N  storage
//
// Each service of the server has its own address, so that a node can lose one alone.
const (
	observerAddress  = "10.98.0.101"
	diskAddress      = "10.97.0.101" // the OSD, the metadata server and tgt
	monitorAddress   = "10.97.0.102"
	nasAddress       = "10.97.0.103"
	migrationNetwork = "10.97.0.0/24"
)

const networkUnit = `[Unit]
Description=Network
Before=pve-cluster.service
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh -e /etc/network/up
`

// addressScript gets the number of the machine. The network of a container outlasts its reboot.
const addressScript = `for card in eth0 eth1 eth2; do ip address flush dev $card; done
ip link delete vmbr0 2>/dev/null || true
ip link add vmbr0 up type bridge
ip link set eth0 master vmbr0 up
ip address add 10.99.0.%[1]d/24 dev vmbr0
ip link set eth1 up
ip address add 10.98.0.%[1]d/24 dev eth1
ip link set eth2 up
ip address add 10.97.0.%[1]d/24 dev eth2
# systemd-nspawn has mounted /sys before it entered the network of the container, and protects /proc/sys.
if [ -e /run/systemd/container ]; then
	mkdir /run/sysfs /run/proc
	mount -t proc proc /run/proc
	mount --bind /run/proc/sys/net /proc/sys/net
	mount -t sysfs sysfs /run/sysfs
	for dir in class/net devices/virtual/net; do mount --bind /run/sysfs/$dir /sys/$dir; done
fi
`

const interfacesFile = `auto lo
iface lo inet loopback

iface eth0 inet manual

auto eth1
iface eth1 inet static
	address 10.98.0.%[1]d/24

auto eth2
iface eth2 inet static
	address 10.97.0.%[1]d/24

auto vmbr0
iface vmbr0 inet static
	address 10.99.0.%[1]d/24
	bridge-ports eth0
	bridge-stp off
	bridge-fd 0
`

// configureNetwork makes a machine set up its networks at boot, and then run further commands.
func configureNetwork(n *bed.Node, commands ...string) error {
	disk := n.Layer()
	return errors.Join(
		disk.Write("etc/network/up", fmt.Sprintf(addressScript, n.Number())+strings.Join(commands, "\n")+"\n", 0o644),
		disk.Write("etc/network/interfaces", fmt.Sprintf(interfacesFile, n.Number()), 0o644),
		disk.Unit("networking", networkUnit),
	)
}

// silence makes a node send everything for one address of the server to a card that does not exist.
func (c *cluster) silence(node, address string) {
	c.t.Helper()
	c.run(node, "ip", "neighbour", "replace", address, "lladdr", "02:00:00:00:de:ad", "dev", "eth2")
}
