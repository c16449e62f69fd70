package bed

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// BMC is a management controller of a node: ipmi_sim of the package openipmi, whose chassis
// power switches the container. It has its own cable to the switch, so it answers while its
// node is off or cut off.
type BMC struct {
	Address string
	Port    int
	// Ignores makes it accept commands and do nothing.
	Ignores atomic.Bool
	// Offs counts the commands to switch off.
	Offs atomic.Int32

	node      *Node       // nil for a machine outside the cluster
	isOff     atomic.Bool // of such a machine
	simulator *exec.Cmd
	chassis   net.Listener
}

// How to reach every BMC.
const (
	BMCAddress = "10.99.0.100" // except for one from AddBMCWithAddress
	BMCUser    = "fence"
	BMCKey     = "81ff270a5c2224c3a90188207e60d14b" // Kg, with bytes that a shell treats specially
)

const (
	firstBMCPort = 6230
	ipmiPort     = 623
	// standInChassis is the program that ipmi_sim calls to read and switch the power.
	standInChassis = "chassis"

	bmcConfig = `name "bmc"
set_working_mc 0x20
startlan 1
  addr %s %d
  priv_limit admin
  allowed_auths_admin md5
  guid 0123456789abcdef0123456789abcdef
  bmc_key ` + BMCKey + `
endlan
chassis_control "./` + standInChassis + ` socket"
user 2 true "%s" "%s" admin 60 md5
`
	bmcCommands = `mc_setbmc 0x20
mc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02
mc_enable 0x20
`
)

func (c *Cluster) bmcScope() string { return c.tag + "bmc" }

// AddBMC gives a node a BMC, or one more, and waits until it listens.
func (c *Cluster) AddBMC(node, password string) (*BMC, error) {
	return c.addBMC(&BMC{Address: BMCAddress, Port: firstBMCPort + len(c.bmcs), node: c.Node(node)}, password)
}

// AddForeignBMC is AddBMC for a server outside the cluster, which has the same login.
func (c *Cluster) AddForeignBMC(password string) (*BMC, error) {
	return c.addBMC(&BMC{Address: BMCAddress, Port: firstBMCPort + len(c.bmcs)}, password)
}

// AddBMCWithAddress is AddBMC for a BMC that has its own address and the usual port, like a real one.
func (c *Cluster) AddBMCWithAddress(node, password string) (*BMC, error) {
	address := fmt.Sprintf("10.99.0.%d", 101+len(c.bmcs))
	return c.addBMC(&BMC{Address: address, Port: ipmiPort, node: c.Node(node)}, password)
}

func (c *Cluster) addBMC(b *BMC, password string) (*BMC, error) {
	if len(c.bmcs) == 0 {
		if err := c.plug(c.bmcScope(), c.tag+"vb", BMCAddress); err != nil {
			return nil, err
		}
	}
	if b.Address != BMCAddress {
		if err := ip(fmt.Sprintf("-n %s addr add %s/24 dev eth0", c.bmcScope(), b.Address)); err != nil {
			return nil, err
		}
	}
	dir := c.path("bmc" + strconv.Itoa(len(c.bmcs)))
	err := errors.Join(
		os.Mkdir(dir, 0o700),
		os.WriteFile(filepath.Join(dir, "lan.conf"), fmt.Appendf(nil, bmcConfig, b.Address, b.Port, BMCUser, password), 0o600),
		os.WriteFile(filepath.Join(dir, "commands"), []byte(bmcCommands), 0o600),
		os.Symlink(filepath.Join(c.lab.layer(), standInProgram), filepath.Join(dir, standInChassis)),
	)
	if err != nil {
		return nil, err
	}
	simulator, err := exec.LookPath("ipmi_sim")
	if err != nil {
		return nil, fmt.Errorf("install the package openipmi: %w", err)
	}
	if b.chassis, err = (&net.ListenConfig{}).Listen(context.Background(), "unix", filepath.Join(dir, "socket")); err != nil {
		return nil, err
	}
	b.simulator = exec.Command("ip", "netns", "exec", c.bmcScope(), simulator, "-n", "-p", "-c", "lan.conf", "-f", "commands", "-s", ".")
	b.simulator.Dir, b.simulator.Stderr = dir, os.Stderr
	if err := b.simulator.Start(); err != nil {
		return nil, errors.Join(err, b.chassis.Close())
	}
	c.bmcs = append(c.bmcs, b)
	go b.serve()
	err = c.Eventually(func() (bool, error) {
		sockets, err := os.ReadFile(fmt.Sprintf("/proc/%d/net/udp", b.simulator.Process.Pid))
		return strings.Contains(string(sockets), b.socketName()), err
	})
	return b, err
}

// socketName returns the address and the port as /proc/net/udp shows them.
func (b *BMC) socketName() string {
	return fmt.Sprintf(" %08X:%04X ", binary.NativeEndian.Uint32(net.ParseIP(b.Address).To4()), b.Port)
}

// Unplug makes the BMC unreachable: packets get no answer at all.
func (b *BMC) Unplug() error { return b.simulator.Process.Signal(unix.SIGSTOP) }

func (b *BMC) serve() {
	for {
		conn, err := b.chassis.Accept()
		if err != nil {
			return
		}
		if request, err := bufio.NewReader(conn).ReadString('\n'); err == nil {
			_, _ = io.WriteString(conn, b.answer(strings.TrimSpace(request))) // the simulator may be gone
		}
		_ = conn.Close()
	}
}

// answer handles a request of ipmi_sim. Like a real BMC, it answers before the power has
// changed.
func (b *BMC) answer(request string) string {
	if b.node == nil {
		return b.answerForOutsider(request)
	}
	c := b.node.cluster
	switch {
	case request == "get power" && b.node.On():
		return "power:1\n"
	case request == "get power":
		return "power:0\n"
	case request == "set power 0":
		b.Offs.Add(1)
		if !b.Ignores.Load() {
			go b.node.PowerCut()
		}
	case request == "set power 1" && !b.Ignores.Load():
		go func() {
			if err := c.boot(b.node); err != nil && !c.closing() {
				c.problem(err)
			}
		}()
	}
	return ""
}

func (b *BMC) answerForOutsider(request string) string {
	switch {
	case request == "get power" && b.isOff.Load():
		return "power:0\n"
	case request == "get power":
		return "power:1\n"
	case request == "set power 0":
		b.Offs.Add(1)
		b.isOff.Store(true)
	case request == "set power 1":
		b.isOff.Store(false)
	}
	return ""
}

// runChassis passes a request of ipmi_sim on to its BMC.
func runChassis(socket string, request []string) int {
	conn, err := (&net.Dialer{}).DialContext(context.Background(), "unix", socket)
	if err == nil {
		_, err = io.WriteString(conn, strings.Join(request, " ")+"\n")
	}
	if err == nil {
		_, err = io.Copy(os.Stdout, conn)
	}
	if err != nil {
		return complain("%v", err)
	}
	return 0
}

func (c *Cluster) removeBMCs() error {
	if len(c.bmcs) == 0 {
		return nil
	}
	var problems []error
	for _, b := range c.bmcs {
		problems = append(problems, b.simulator.Process.Kill(), b.chassis.Close())
		_ = b.simulator.Wait() // it was killed
	}
	return errors.Join(append(problems, ip("netns del "+c.bmcScope()))...)
}
