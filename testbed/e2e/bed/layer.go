package bed

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// standInProgram is the path of the test binary inside a node, where it has many names.
const standInProgram = "usr/lib/standin"

// ActionProgram is the path where the LRM looks for the program that acts on guests.
const ActionProgram = "/usr/libexec/pveha/guest-action"

// Layer is a directory that is laid over the root of every node. It has everything that is
// not in Debian.
type Layer struct{ dir string }

// NewLayer creates an empty layer.
func NewLayer(dir string) (*Layer, error) {
	if err := os.RemoveAll(dir); err != nil {
		return nil, err
	}
	return &Layer{dir: dir}, os.MkdirAll(dir, 0o755)
}

// Dir returns the directory.
func (l *Layer) Dir() string { return l.dir }

// Write adds a file.
func (l *Layer) Write(name, text string, mode os.FileMode) error {
	path := filepath.Join(l.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, []byte(text), mode)
}

// Link adds a symbolic link.
func (l *Layer) Link(target, name string) error {
	path := filepath.Join(l.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.Symlink(target, path)
}

// Copy adds a program of this machine.
func (l *Layer) Copy(source, name string) error {
	data, err := os.ReadFile(source)
	if err != nil {
		return err
	}
	return l.Write(name, string(data), 0o755)
}

// Machine adds everything that simulates hardware, guests and the rest of Proxmox VE:
// the test binary under several names, and the service of the cluster file system.
func (l *Layer) Machine() error {
	return errors.Join(
		l.base(),
		l.Link("/"+standInProgram, ActionProgram),
		l.Link("/"+standInProgram, "usr/bin/"+standInVM),
		l.Link("/"+standInProgram, "usr/bin/"+standInCT),
		l.Link("/"+standInProgram, "usr/bin/"+standInLXCStart),
		l.Link("/"+standInProgram, "usr/share/lxc/"+standInWrapper),
		l.Link("/"+standInProgram, "usr/sbin/"+standInQM),
		l.Link("/"+standInProgram, "usr/sbin/"+standInPCT),
		l.Link("/"+standInProgram, "usr/sbin/"+standInQmeventd),
		l.Link("/"+standInProgram, "usr/sbin/"+standInMux),
		l.Unit("pve-cluster", clusterUnit),
		l.Unit("qmeventd", qmeventdUnit),
		l.Write("usr/lib/systemd/system/pve-container@.service", containerUnit, 0o644),
	)
}

// base adds what every node has: the test binary, remote hands, and a journal that keeps everything.
func (l *Layer) base() error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	problems := []error{
		l.Copy(self, standInProgram),
		l.Link("/"+standInProgram, "usr/sbin/"+standInHands),
		l.Write("etc/systemd/journald.conf.d/rate.conf",
			"[Journal]\nStorage=volatile\nRateLimitIntervalSec=0\n", 0o644),
		// Mounts must stay until the end of a shutdown, because the daemons need them.
		l.Write("etc/systemd/system/mount.d/keep.conf", "[Unit]\nDefaultDependencies=no\n", 0o644),
		l.Link("/lib/systemd/system/multi-user.target", "etc/systemd/system/default.target"),
		l.Unit("remote-hands", insideUnit),
		l.Unit("copy-journal", journalUnit),
	}
	for _, unit := range needless {
		problems = append(problems, l.Link("/dev/null", "etc/systemd/system/"+unit))
	}
	return errors.Join(problems...)
}

// needless are Debian units that would only take time.
var needless = []string{
	"apt-daily.timer", "apt-daily-upgrade.timer", "dpkg-db-backup.timer", "fstrim.timer", "systemd-tmpfiles-clean.timer",
	"ipmievd.service", "e2scrub_all.timer", "e2scrub_reap.service", "console-getty.service", "getty@tty1.service", "getty-static.service",
	"systemd-pcrphase.service", "systemd-pcrphase-sysinit.service", "systemd-update-utmp-runlevel.service",
	"ssh.service", "ssh.socket", // a test that needs sshd starts it
}

// programs are the product's commands on a node.
var programs = []string{"pve-ha-crm", "pve-ha-lrm", "ha-manager", "pve-ha-exposition"}

// Layer returns the disk of the node, for adding files to this node only.
func (n *Node) Layer() *Layer { return &Layer{dir: n.Disk("")} }

// Install replaces the product's commands by those of a directory. As with dpkg, a running
// daemon keeps its old program.
func (n *Node) Install(bin string) error {
	disk := &Layer{dir: n.Disk("usr/sbin")}
	for _, name := range programs {
		if err := disk.Copy(filepath.Join(bin, name), name+".new"); err != nil {
			return err
		}
		path := filepath.Join(disk.dir, name)
		if err := os.Rename(path+".new", path); err != nil {
			return err
		}
	}
	return nil
}

// Daemons adds the product's commands from a directory, and units with the same directives
// as in the Perl package.
func (l *Layer) Daemons(bin string) error {
	var problems []error
	for _, name := range programs {
		problems = append(problems, l.Copy(filepath.Join(bin, name), "usr/sbin/"+name))
	}
	problems = append(problems,
		l.wantedUnit(filepath.Dir(bin), "drain"),
		l.wantedUnit(filepath.Dir(bin), "seal"),
		l.Unit("watchdog-mux", muxUnit),
		l.Unit("pve-ha-crm", fmt.Sprintf(daemonUnit, "Cluster HA Resource Manager", "pve-ha-crm", "65", "control-group")),
		l.Unit("pve-ha-lrm", fmt.Sprintf(daemonUnit, "Local HA Resource Manager", "pve-ha-lrm", "infinity", "process")),
	)
	return errors.Join(problems...)
}

// wantedUnit adds a packaged unit that the LRM wants, unless the checkout is of a release without it.
func (l *Layer) wantedUnit(checkout, topic string) error {
	name := "pve-ha-" + topic + ".service"
	unit, err := os.ReadFile(filepath.Join(checkout, "packaging", topic, name))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	text := strings.ReplaceAll(string(unit), "/usr/libexec/pveha/", "/usr/sbin/")
	return errors.Join(err,
		l.Write("usr/lib/systemd/system/"+name, text, 0o644),
		l.Write("usr/lib/systemd/system/pve-ha-lrm.service.d/"+topic+".conf", "[Unit]\nWants="+name+"\n", 0o644),
	)
}

// Unit adds a service and enables it.
func (l *Layer) Unit(name, text string) error {
	return errors.Join(l.Write("usr/lib/systemd/system/"+name+".service", text, 0o644), l.enable(name))
}

// enable makes a service start at boot.
func (l *Layer) enable(name string) error {
	file := name + ".service"
	return l.Link("/usr/lib/systemd/system/"+file, "etc/systemd/system/multi-user.target.wants/"+file)
}

// The cluster file system is mounted from outside the node.
// The real pve-cluster.service is ordered after rrdcached, which waits for the remote file systems.
const clusterUnit = `[Unit]
Description=Cluster file system
After=remote-fs.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh -c 'until test -e /etc/pve/local; do sleep 0.1; done'
`

const qmeventdUnit = `[Unit]
Description=PVE Qemu Event Daemon
[Service]
ExecStart=/usr/sbin/qmeventd
KillMode=process
`

const muxUnit = `[Unit]
Description=Watchdog multiplexer
[Service]
ExecStart=/usr/sbin/watchdog-mux
Restart=no
`

const daemonUnit = `[Unit]
Description=%[1]s
Wants=pve-cluster.service watchdog-mux.service
After=pve-cluster.service watchdog-mux.service corosync-qdevice.service
StartLimitIntervalSec=0
[Service]
Type=forking
ExecStart=/usr/sbin/%[2]s start
ExecStop=/usr/sbin/%[2]s stop
PIDFile=/run/%[2]s.pid
TimeoutStopSec=%[3]s
KillMode=%[4]s
ExecReload=/bin/kill -HUP $MAINPID
Restart=on-failure
RestartSec=2
[Install]
WantedBy=multi-user.target
`
