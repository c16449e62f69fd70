package bed

import (
	"fmt"
	"net"
	"os"

	"pveha/testbed/cfsemu/nsthread"
)

// Network is a further switch, to which every node and server has a cable.
type Network struct {
	cluster *Cluster
	number  int
}

// AddNetwork gives every node and server one more card, without an address. It is for [Setup.Prepare].
func (c *Cluster) AddNetwork() (Network, error) {
	c.networks++
	w := Network{c, c.networks}
	if err := ip("link add " + w.bridge() + " up type bridge"); err != nil {
		return w, err
	}
	c.extras = append(c.extras, func() error { return ip("link del " + w.bridge()) })
	for _, n := range c.machines() {
		if err := ip(fmt.Sprintf("link add name %s up master %s type veth peer name %s netns %s", w.port(n), w.bridge(), w.Card(), n.scope())); err != nil {
			return w, err
		}
	}
	return w, nil
}

// Card returns the name of the interface on the nodes: eth1 for the first network that was added, and so on.
func (w Network) Card() string { return cardName(w.number) }

func cardName(number int) string { return fmt.Sprint("eth", number) }

func (w Network) bridge() string      { return fmt.Sprintf("%sw%d", w.cluster.tag, w.number) }
func (w Network) port(n *Node) string { return fmt.Sprintf("%sp%d", w.bridge(), n.index) }

// Cut makes the switch drop everything from and to a node, whose card keeps its carrier.
func (w Network) Cut(n *Node) error { return ip("link set " + w.port(n) + " nomaster") }

// Mend reverses Cut.
func (w Network) Mend(n *Node) error { return ip("link set " + w.port(n) + " master " + w.bridge()) }

// ListenUDP opens a port in the network of a container.
func (n *Node) ListenUDP(port int) (conn *net.UDPConn, err error) {
	err = n.inNetwork(func() (err error) {
		conn, err = net.ListenUDP("udp4", &net.UDPAddr{Port: port})
		return err
	})
	return conn, err
}

// inNetwork runs an action in the network namespace of the node.
func (n *Node) inNetwork(action func() error) error {
	namespace, err := os.Open("/run/netns/" + n.scope())
	if err != nil {
		return err
	}
	defer namespace.Close()
	return nsthread.Run(namespace, nsthread.Network, action)
}
