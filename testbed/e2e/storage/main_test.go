//go:build e2e

package storage

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"pveha/pmxcfsio/ipcc"
	"pveha/testbed/e2e/bed"
)

// The Makefile sets these environment variables.
const (
	productVariable = "PVEHA_PRODUCT" // a checkout of the product, with its commands in bin
	pveVariable     = "PVEHA_PVE"     // the root of a real Proxmox VE; empty for the stand-ins
)

var lab = bed.Lab{Target: "storage-test", Variables: []string{productVariable}, AtOnce: 4, Furnish: furnish}

// standIns are the programs that the test binary is on the nodes, besides those of the bed.
var standIns = map[string]func(args []string) error{
	"set-status":     setStatus,
	containerMonitor: startContainer,
	containerInit:    runContainer,
}

func TestMain(m *testing.M) {
	if program := standIns[filepath.Base(os.Args[0])]; program != nil {
		if err := program(os.Args[1:]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	lab.Main(m.Run)
}

// setStatus gives pmxcfs each line "KEY VALUE" of its input, for the stand-in of pvestatd.
func setStatus([]string) error {
	pmxcfs := ipcc.New(ipcc.Config{})
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		key, value, _ := strings.Cut(lines.Text(), " ")
		if err := pmxcfs.SetStatus(context.Background(), key, []byte(value)); err != nil {
			fmt.Fprintln(os.Stderr, "status update error:", err)
		}
	}
	return lines.Err()
}

// unwanted are the units of Debian's packages that the nodes and the server do without.
var unwanted = []string{
	"ceph.target", "ceph-fuse.target", "ceph-mds.target", "ceph-mgr.target", "ceph-mon.target", "ceph-osd.target", "rbdmap.service",
	"tgt.service", "nfs-client.target", "nfs-ganesha.service", "rpcbind.service", "rpcbind.socket",
	"nvmefc-boot-connections.service", "nvmf-autoconnect.service", "smartmontools.service",
	"blk-availability.service", "lvm2-monitor.service", "systemd-udev-trigger.service",
	"ldconfig.service", "logrotate.timer", "systemd-logind.service", "xfs_scrub_all.timer",
}

// furnish adds what all machines have.
func furnish(machine *bed.Layer) error {
	product := os.Getenv(productVariable)
	notify := filepath.Join(product, "node", "notify", "helper", "notify")
	if _, err := os.Stat(notify); err != nil { // a checkout of 0.19
		notify = filepath.Join(product, "internal", "node", "notify", "helper", "notify")
	}
	problems := []error{
		machine.Daemons(filepath.Join(product, "bin")),
		os.Remove(filepath.Join(machine.Dir(), bed.ActionProgram)),
		machine.Copy(filepath.Join(product, "lrm", "agent", "action", "guest-action"), bed.ActionProgram),
		machine.Copy(notify, "usr/libexec/pveha/notify"),
		machine.StandIn("set-status"),
		shell(assembleGuest, filepath.Join(machine.Dir(), "usr", "share", "guest.rom")),
	}
	for _, unit := range unwanted {
		problems = append(problems, machine.Link("/dev/null", "etc/systemd/system/"+unit))
	}
	if root := os.Getenv(pveVariable); root != "" {
		problems = append(problems, shell(copyProxmox, root, machine.Dir()))
	}
	return errors.Join(problems...)
}

const assembleGuest = `as -o "$1" testdata/guest.s && objcopy -O binary "$1"`

// copyProxmox copies the Perl modules, the libraries and some programs of Proxmox VE from $1 to $2. Debian's own
// libraries stay, because its Ceph and its QEMU need them.
const copyProxmox = `cd "$1"
cp -a --parents --remove-destination usr/bin/pvestatd usr/bin/pvecm usr/sbin/qm usr/libexec/qemu-server \
	usr/share/perl5 usr/share/qemu-server usr/share/kvm usr/lib/*-linux-gnu/perl5 "$2"
for library in usr/lib/*-linux-gnu/lib*.so*; do
	[ -e "$PVEHA_E2E_ROOT/root/$library" ] || cp -a --parents "$library" "$2"
done`

// shell runs a script on the machine of the test.
func shell(script string, args ...string) error {
	out, err := exec.Command("sh", append([]string{"-ec", script, "sh"}, args...)...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w: %s", script, err, out)
	}
	return nil
}

// overlay copies a directory of testdata onto the disk of a machine.
func overlay(n *bed.Node, tree string) error {
	return shell(`cp -r --remove-destination "testdata/$1/." "$2"`, tree, n.Disk(""))
}
