package bed

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"golang.org/x/sys/unix"
)

// Client is a machine at the switch that is no node. It has the addresses 10.99.0.200 and fd00::200.
type Client struct{ namespace string }

// AddClient plugs it in.
func (c *Cluster) AddClient() (Client, error) {
	name := c.tag + "client"
	if err := c.plug(name, c.tag+"vc", "10.99.0.200"); err != nil {
		return Client{}, err
	}
	c.extras = append(c.extras, func() error { return ip("netns del " + name) })
	return Client{name}, ip("-n " + name + " addr add fd00::200/64 dev eth0 nodad")
}

// Dial connects from the client to an address in numbers.
func (c Client) Dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // for good: the thread ends with the goroutine
		var namespace *os.File
		if namespace, err = os.Open("/run/netns/" + c.namespace); err != nil {
			return
		}
		if err = errors.Join(unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET), namespace.Close()); err == nil {
			conn, err = new(net.Dialer).DialContext(ctx, network, address)
		}
	}()
	<-done
	return conn, err
}

// Dial connects from inside the node to an address in numbers. The node's own loopback address
// is reachable even if its cable is disconnected.
func (n *Node) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	return Client{n.scope()}.Dial(ctx, network, address)
}

// Command returns a program from the disk of a node that runs on the client.
func (c Client) Command(ctx context.Context, from *Node, args ...string) *exec.Cmd {
	return exec.CommandContext(ctx, "nsenter", append([]string{"--net=/run/netns/" + c.namespace, "--root=" + from.Disk(""), "--wd=" + from.Disk("")}, args...)...)
}

// addedAddresses returns those that a node has got since its boot.
func addedAddresses(n *Node) []string {
	out, _ := exec.Command("ip", "-n", n.scope(), "-o", "addr", "show", "dev", "eth0", "scope", "global").Output() // none once the node is removed
	var all []string
	for line := range strings.Lines(string(out)) {
		if words := strings.Fields(line); len(words) > 3 && words[3] != n.Address()+"/24" {
			all = append(all, words[3])
		}
	}
	return all
}

// forgetAddresses does what the end of a kernel does. The network of a container outlives it.
func (n *Node) forgetAddresses() {
	if !n.cluster.lab.Plain {
		return
	}
	for _, address := range addedAddresses(n) {
		if err := ip("-n " + n.scope() + " addr del " + address + " dev eth0"); err != nil {
			n.cluster.problem(err)
		}
	}
}

// AddDisk gives all nodes the same empty disk, as /dev/sdb. They share its cache too, so a power cut loses no write.
func (c *Cluster) AddDisk(bytes int64) error {
	image := c.path("disk.img")
	if err := errors.Join(os.WriteFile(image, nil, 0o600), os.Truncate(image, bytes)); err != nil {
		return err
	}
	out, err := exec.Command("losetup", "--find", "--show", image).CombinedOutput()
	if err != nil {
		return fmt.Errorf("losetup: %w: %s", err, out)
	}
	name := strings.TrimSpace(string(out))
	device, err := os.Open(name)
	// The kernel frees a detached device when its last user has closed it, also after a crash of the test.
	if err := errors.Join(err, exec.Command("losetup", "--detach", name).Run()); err != nil {
		return err
	}
	c.extras = append(c.extras, device.Close)
	var info unix.Stat_t
	if err := unix.Fstat(int(device.Fd()), &info); err != nil {
		return err
	}
	unit := fmt.Sprintf("[Service]\nType=oneshot\nExecStart=mknod /dev/sdb b %d %d\n[Install]\nWantedBy=basic.target\n", unix.Major(info.Rdev), unix.Minor(info.Rdev))
	for _, n := range c.nodes {
		if err := os.WriteFile(filepath.Join(n.Disk("etc/systemd/system"), "disk.service"), []byte(unit), 0o644); err != nil {
			return err
		}
		if _, err := n.Run("systemctl", "enable", "--now", "disk.service"); err != nil {
			return err
		}
	}
	return nil
}
