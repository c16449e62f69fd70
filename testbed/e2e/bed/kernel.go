package bed

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// A node can run Debian's kernel in a virtual machine, for the drivers that a container cannot load. It is
// emulated, so that it needs no KVM. Its disk is that of a container, read over 9p, and what it writes there stays in
// its memory. Besides the cards of a container it has one that leads only to the test process, see [relay].

const (
	vmOutsideAddress = "192.0.2.1"
	vmInsideAddress  = "192.0.2.2"
	// vmOwnCard is the name of that card, on both sides.
	vmOwnCard = "board0"
)

// vmInit is the first process. It gets the name that the kernel gives to the last card.
const vmInit = `#!/busybox sh
set -e
/busybox mkdir -p /bin /lower /changes /new
/busybox --install -s /bin
for module in /modules/*; do insmod $module; done
share() { mkdir -p $2; mount -t 9p -o trans=virtio,msize=512000,$3 $1 $2; }
share disk /lower ro,cache=loose
mount -t tmpfs changes /changes
mkdir /changes/upper /changes/work
mount -t overlay -o lowerdir=/lower,upperdir=/changes/upper,workdir=/changes/work disk /new
share shared /new` + sharedInside + ` cache=none
share board /new/srv/outside cache=none
mkdir -p /new` + boardInside + `
ln -s /srv/outside/log /new` + boardInside + `/log
ip link set %s name ` + vmOwnCard + `
ip address add ` + vmInsideAddress + `/30 dev ` + vmOwnCard + `
ip link set ` + vmOwnCard + ` up
exec switch_root /new /sbin/init
`

// vmModules are what vmInit needs.
var vmModules = []string{"virtio_pci", "virtio_net", "virtio_rng", "9pnet_virtio", "9p", "overlay", "fuse"}

// virtualMachine is the hardware of such a node.
type virtualMachine struct {
	node  *Node
	relay *relay
	wired bool
}

// virtualize turns a container that has never run into a virtual machine.
func (n *Node) virtualize() error {
	n.vm = &virtualMachine{node: n, relay: newRelay(n)}
	return errors.Join(
		n.Layer().StandIn(standInRelay),
		n.Layer().Write("usr/lib/systemd/system/pve-cluster.service", relayUnit, 0o644),
	)
}

// cards returns the number of cards that lead to a switch.
func (v *virtualMachine) cards() int { return v.node.cluster.networks + 1 }

// wire connects a tap device to each card of the container, and starts the relay.
func (v *virtualMachine) wire() error {
	commands := []string{
		"address flush dev eth0",
		"tuntap add " + vmOwnCard + " mode tap",
		"address add " + vmOutsideAddress + "/30 dev " + vmOwnCard,
		"link set " + vmOwnCard + " up",
	}
	for i := range v.cards() {
		commands = append(commands,
			fmt.Sprintf("link add cable%d up type bridge", i),
			fmt.Sprintf("tuntap add tap%d mode tap", i),
			fmt.Sprintf("link set tap%d master cable%[1]d up", i),
			fmt.Sprintf("link set eth%d master cable%[1]d up", i))
	}
	for _, command := range commands {
		if err := v.node.IP(command); err != nil {
			return err
		}
	}
	return v.relay.listen()
}

// start runs QEMU behind the shell commands in enter.
func (v *virtualMachine) start(enter string, console *os.File) (*machine, error) {
	n := v.node
	images, _ := filepath.Glob(n.Disk("boot/vmlinuz-*")) // the pattern is valid
	if len(images) != 1 {
		return nil, fmt.Errorf("the root of the nodes must have one kernel, and has %q", images)
	}
	if !v.wired {
		v.wired = true
		if err := errors.Join(v.wire(), v.writeInitramfs(strings.TrimPrefix(filepath.Base(images[0]), "vmlinuz-"))); err != nil {
			return nil, err
		}
	}
	args := []string{
		"nsenter", "--net=/run/netns/" + n.scope(), "qemu-system-x86_64", "-nodefaults", "-display", "none", "-no-reboot",
		"-accel", "tcg,tb-size=512", "-smp", "2", "-m", "2048", "-device", "virtio-rng-pci",
		"-kernel", images[0], "-initrd", n.path("initramfs.cpio"), "-serial", "stdio",
		"-append", "quiet console=ttyS0 mitigations=off net.ifnames=0 panic=1 audit=0 apparmor=0 systemd.getty_auto=no",
		"-qmp", "unix:" + v.monitor() + ",server=on,wait=off",
	}
	for tag, dir := range map[string]string{"disk": n.path("root"), "shared": n.cluster.path("shared"), "board": n.path("board")} {
		args = append(args, "-virtfs", fmt.Sprintf("local,path=%s,mount_tag=%s,security_model=none,multidevs=remap", dir, tag))
	}
	for i := range v.cards() + 1 {
		tap := fmt.Sprint("tap", i)
		if i == v.cards() {
			tap = vmOwnCard
		}
		args = append(args,
			"-netdev", fmt.Sprintf("tap,id=%s,ifname=%s,script=no,downscript=no", cardName(i), tap),
			"-device", fmt.Sprintf("virtio-net-pci,netdev=%s,romfile=,speed=1000,duplex=full,mac=02:00:00:00:%02x:%02x", cardName(i), i, n.index))
	}
	// Where the scheduler shares the processors among sessions, each service of a container has one. A whole node
	// needs a larger share than that.
	const priority = `[ ! -e /proc/self/autogroup ] || echo -7 >/proc/self/autogroup; `
	command := exec.Command("sh", append([]string{"-c", enter + priority + `exec "$0" "$@"`}, args...)...)
	command.Stdout, command.Stderr = console, console
	command.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := command.Start(); err != nil {
		return nil, err
	}
	m := &machine{command: command, over: make(chan struct{})}
	m.leader.Store(int32(command.Process.Pid))
	return m, nil
}

// packInitramfs is a shell script with the arguments ROOT, DIRECTORY, the version of the kernel, and modules. The
// modules are numbered in the order in which they have to be loaded.
const packInitramfs = `root=$1 dir=$2 version=$3 number=100
shift 3
mkdir -p "$dir/modules"
cp "$root/bin/busybox" "$dir"
for module in $(chroot "$root" modprobe -S "$version" --show-depends -a "$@" | awk '$1 == "insmod" && !seen[$2]++ {print $2}'); do
	number=$((number + 1))
	cp "$root$module" "$dir/modules/$number-${module##*/}"
done
cd "$dir"
find . | ./busybox cpio -o -H newc >"$dir.cpio"`

func (v *virtualMachine) writeInitramfs(version string) error {
	dir := v.node.path("initramfs")
	if err := (&Layer{dir: dir}).Write("init", fmt.Sprintf(vmInit, cardName(v.cards())), 0o755); err != nil {
		return err
	}
	args := append([]string{"-ec", packInitramfs, "sh", v.node.path("root"), dir, version}, vmModules...)
	if out, err := exec.Command("sh", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("initramfs: %w: %s", err, out)
	}
	return nil
}

func (v *virtualMachine) monitor() string { return v.node.path("qmp") }

// SetCarrier plugs or unplugs the cable of a card of the node that is a virtual machine.
func (n *Node) SetCarrier(w Network, up bool) error {
	conn, err := net.Dial("unix", n.vm.monitor())
	if err != nil {
		return err
	}
	defer conn.Close()
	const commands = `{"execute":"qmp_capabilities"}{"execute":"set_link","id":1,"arguments":{"name":%s,"up":%t}}`
	if _, err := fmt.Fprintf(conn, commands, strconv.Quote(w.Card()), up); err != nil {
		return err
	}
	for in := json.NewDecoder(conn); ; {
		var a monitorAnswer[monitorValues]
		switch err := in.Decode(&a); {
		case err != nil:
			return err
		case a.Error != nil:
			return errors.New(a.Error.Desc)
		case a.ID != nil:
			return nil
		}
	}
}
