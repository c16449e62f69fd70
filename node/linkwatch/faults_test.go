package linkwatch

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mdlayher/netlink"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"pveha/internal/ha"
	"pveha/testbed/kit/await"
)

// changingNode is a monitor of [proxmoxNode] with a clock.
type changingNode struct {
	*Monitor
	devices map[int]link
	now     time.Time
	due     time.Time
}

func newChangingNode(interfaces string) *changingNode {
	n := &changingNode{Monitor: NewMonitor(MonitorConfig{Bridges: true, Interfaces: interfaces}), devices: proxmoxNode(), now: time.Unix(1000, 0)}
	n.after(0)
	return n
}

// after evaluates the devices some time later, and returns the links that have a fault.
func (n *changingNode) after(pause time.Duration) faults {
	n.now = n.now.Add(pause)
	n.setDevices(n.devices)
	n.due = n.update(n.now)
	found := faultsOf(n.Monitor)
	maps.DeleteFunc(found, func(_, fault string) bool { return fault == "" })
	return found
}

func (n *changingNode) change(index int, edit func(*link)) {
	l := n.devices[index]
	edit(&l)
	n.devices[index] = l
}

func detach(l *link) { l.master = 0 }

func TestLinkFaults(t *testing.T) {
	t.Run("detached guest is reported when that lasts", func(t *testing.T) {
		for index, want := range map[int]faults{
			5: {"100/net0": "tap100i0 is on no bridge"},
			6: {"200/net0": "veth200i0 is on no bridge"},
			7: {"101/net0": "fwpr101p0 is on no bridge"},
		} {
			n := newChangingNode("")
			n.change(index, detach)
			require.Empty(t, n.after(time.Second))
			require.Equal(t, n.now.Add(changeTime), n.due)
			require.Equal(t, want, n.after(changeTime))
			n.devices = proxmoxNode()
			require.Empty(t, n.after(time.Second))
			require.Zero(t, n.due)
		}
	})

	t.Run("starting guest has time to be connected", func(t *testing.T) {
		n := newChangingNode("")
		n.devices[30] = link{Index: 30, Name: "tap300i1", Kind: "tun"}
		require.Empty(t, n.after(0))
		require.Empty(t, n.after(firstPlugTime-time.Second))
		require.Equal(t, faults{"300/net1": "tap300i1 is on no bridge"}, n.after(time.Second))
	})

	t.Run("alarm outlasts a bridge that is made again", func(t *testing.T) {
		n := newChangingNode("")
		bridge := n.devices[4]
		delete(n.devices, 4)
		n.change(5, detach)
		require.Contains(t, n.after(time.Second), "vmbr0")
		n.devices[4] = bridge
		require.Equal(t, faults{"100/net0": "tap100i0 is on no bridge"}, n.after(time.Second))
	})

	t.Run("bridge of a tag is reported for its own faults", func(t *testing.T) {
		n := newChangingNode("")
		n.change(12, func(l *link) { l.Up, l.disabled = false, true })
		require.NotContains(t, n.after(0), "vmbr0v6")
		require.Equal(t, "bond0.6 is down", n.after(changeTime)["vmbr0v6"])

		n.devices = proxmoxNode("bond0")
		n.after(time.Second)
		found := n.after(changeTime)
		require.Contains(t, found, "vmbr0")
		require.NotContains(t, found, "vmbr0v6")
	})

	t.Run("bridge lacks the port that its configuration names", func(t *testing.T) {
		dir := t.TempDir()
		write := func(name, text string) {
			require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
			require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
		}
		write("interfaces", "iface vmbr0 inet static\n\tbridge-ports bond0 eno9\n\nsource interfaces.d/*\nsource interfaces\n")
		n := newChangingNode(filepath.Join(dir, "interfaces"))
		for stanza, want := range map[string]faults{
			"bridge-ports enp4s0":           {"nat": "nat lacks its port enp4s0"},
			"bridge_ports \\\n\tenp4s0 # x": {"nat": "nat lacks its port enp4s0"},
			"bridge-ports none":             {},
			"#bridge-ports enp4s0":          {},
			"bridge-ports regex enp.*":      {},
			"bridge-ports tap100i1":         {},
		} {
			write("interfaces.d/sdn", "auto nat\niface nat inet manual\n\t"+stanza+"\n")
			require.Equal(t, want, n.after(rereadTime), stanza)
			require.Equal(t, len(want) == 0, n.due.IsZero(), "an edit of the file may end the fault")
		}

		write("interfaces", "iface vmbr0 inet static\n\tbridge-ports none\n")
		n.after(time.Minute)
		n.change(3, detach)
		require.NotContains(t, n.after(time.Minute), "vmbr0", "the port was removed on purpose")
	})

	t.Run("bond without monitoring depends on its active slave", func(t *testing.T) {
		const adaptive = 6
		for name, test := range map[string]struct {
			message    []byte
			dead, want string
		}{
			"the active slave": {bondMessage(t, activeBackup, 0, 0), "eno1", "eno1 has no carrier, and bond0 does not fail over without miimon"},
			"the other slave":  {bondMessage(t, activeBackup, 0, 0), "eno2", ""},
			"miimon":           {bondMessage(t, activeBackup, 100, 0), "eno1", ""},
			"the ARP monitor":  {bondMessage(t, activeBackup, 0, 500), "eno1", ""},
			"another mode":     {bondMessage(t, adaptive, 0, 0), "eno1", ""},
		} {
			bond, err := parseLink(test.message)
			require.NoError(t, err)
			n := newChangingNode("")
			n.devices = proxmoxNode(test.dead)
			n.change(3, func(l *link) { l.fixedSlave = bond.fixedSlave })
			require.Equal(t, test.want, n.after(time.Second)["vmbr0"], name)
		}
	})
}

// bondMessage returns RTM_NEWLINK for bond0, with the attributes of bond_fill_info in the kernel's bond_netlink.c.
func bondMessage(t *testing.T, mode uint8, miimon, arpInterval uint32) []byte {
	t.Helper()
	attributes := netlink.NewAttributeEncoder()
	attributes.Nested(unix.IFLA_LINKINFO, func(info *netlink.AttributeEncoder) error {
		info.String(unix.IFLA_INFO_KIND, "bond")
		info.Nested(unix.IFLA_INFO_DATA, func(data *netlink.AttributeEncoder) error {
			data.Uint8(unix.IFLA_BOND_MODE, mode)
			data.Uint32(unix.IFLA_BOND_ACTIVE_SLAVE, 1)
			data.Uint32(unix.IFLA_BOND_MIIMON, miimon)
			data.Uint8(unix.IFLA_BOND_USE_CARRIER, 1)
			data.Uint32(unix.IFLA_BOND_ARP_INTERVAL, arpInterval)
			return nil
		})
		return nil
	})
	encoded, err := attributes.Encode()
	require.NoError(t, err)
	return append(make([]byte, linkHeader), encoded...)
}

// While the reader is held, so many devices go down and up that the kernel drops the later messages.
func TestOldMessagesAreDiscardedAfterAnOverrun(t *testing.T) {
	const count = 300
	fd, run := namespace(t)
	each := func(format string) {
		var script strings.Builder
		for i := range count {
			fmt.Fprintf(&script, format+"\n", i)
		}
		cmd := exec.Command("nsenter", fmt.Sprintf("--net=/proc/%d/fd/%d", os.Getpid(), fd), "ip", "-batch", "-")
		cmd.Stdin = strings.NewReader(script.String())
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	each("link add near%[1]d up type veth peer name far%[1]d")

	var mu sync.Mutex
	var devices map[int]link
	s := subscription{
		netNS:  fd,
		log:    func(e ha.Entry) { t.Error(e.Text) },
		failed: func() {},
		update: func(table *linkTable) {
			mu.Lock()
			defer mu.Unlock()
			devices = maps.Clone(table.links)
		},
	}
	var loop sync.WaitGroup
	loop.Go(func() { s.run(t.Context()) })
	t.Cleanup(loop.Wait)
	awaitDevice := func(name string) (seen topology) {
		await.True(t, name+" is listed", func() bool {
			mu.Lock()
			defer mu.Unlock()
			seen = newTopology(devices, nil)
			return seen.byName[name].Name != ""
		})
		return seen
	}
	awaitDevice("near0")

	func() {
		mu.Lock()
		defer mu.Unlock()
		each("link set near%d down")
		each("link set near%d up")
		run("link add first type bridge")
	}()
	awaitDevice("first")
	run("link add second type bridge")
	seen := awaitDevice("second")
	for i := range count {
		require.False(t, seen.byName[fmt.Sprint("near", i)].disabled, "near%d", i)
	}
}
