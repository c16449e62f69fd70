package bed

import (
	"fmt"
	"os/exec"
	"strings"
)

// AddServiceNetwork connects the nodes and the clients to a second switch, which the cluster does not use. On each
// machine the interface is eth1, with the addresses 10.98.0.N/24 and fd98::N/64. N is the same as on eth0.
func (c *Cluster) AddServiceNetwork(clients ...Client) error {
	bridge := c.tag + "s"
	if err := ip("link add " + bridge + " up type bridge"); err != nil {
		return err
	}
	c.extras = append(c.extras, func() error { return ip("link del " + bridge) })
	var lines []string
	plug := func(namespace string, number int) {
		port := c.servicePort(number)
		lines = append(lines,
			fmt.Sprintf("link add name %s type veth peer name eth1 netns %s", port, namespace),
			fmt.Sprintf("link set %s master %s up", port, bridge),
			fmt.Sprintf("-n %s link set eth1 up", namespace),
			fmt.Sprintf("-n %s addr add 10.98.0.%d/24 dev eth1", namespace, number),
			fmt.Sprintf("-n %s addr add fd98::%d/64 dev eth1 nodad", namespace, number))
	}
	for _, n := range c.nodes {
		plug(n.scope(), n.index)
	}
	for i, client := range clients {
		plug(client.namespace, 200+i)
	}
	for _, line := range lines {
		if err := ip(line); err != nil {
			return err
		}
	}
	return nil
}

func (c *Cluster) servicePort(number int) string { return fmt.Sprintf("%ss%d", c.tag, number) }

// ServiceLink connects or disconnects the cable of eth1 at the switch.
func (n *Node) ServiceLink(up bool) error {
	state := "down"
	if up {
		state = "up"
	}
	return ip("link set " + n.cluster.servicePort(n.index) + " " + state)
}

// IP runs a command of ip(8) in the network of the node.
func (n *Node) IP(command string) error { return ip("-n " + n.scope() + " " + command) }

// IP runs a command of ip(8) on the client, and returns its output.
func (c Client) IP(command string) (string, error) {
	out, err := exec.Command("ip", strings.Fields("-n "+c.namespace+" "+command)...).CombinedOutput()
	return string(out), err
}

// Sysctl changes a setting of the node's network. name is relative to /proc/sys/net.
func (n *Node) Sysctl(name, value string) error {
	write := exec.Command("nsenter", "--net=/run/netns/"+n.scope(), "tee", "/proc/sys/net/"+name)
	write.Stdin = strings.NewReader(value)
	return write.Run()
}
