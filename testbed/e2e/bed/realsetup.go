package bed

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

// pmxcfsLibraries is the directory, inside a node, of the libraries that only pmxcfs needs.
const pmxcfsLibraries = "/opt/pmxcfs"

// withheld is the directory, inside a node, with a file for each service that must not start.
const withheld = "/etc/withheld"

// The order, and how it is stopped and restarted, are those of the package pve-cluster.
const pmxcfsUnit = `[Unit]
Description=Cluster file system
DefaultDependencies=no
Wants=corosync.service
After=systemd-journald.socket
Before=corosync.service shutdown.target
Conflicts=shutdown.target
[Service]
Type=forking
Environment=LD_LIBRARY_PATH=` + pmxcfsLibraries + `
ExecStart=/usr/bin/pmxcfs
PIDFile=/run/pve-cluster.pid
KillMode=mixed
Restart=on-failure
TimeoutStopSec=10
`

// linked finds the name and the path of a library in the output of ldd.
var linked = regexp.MustCompile(`(?m)^\s*(\S+) => (/\S+|not found)`)

// Pmxcfs adds a real pmxcfs of this machine, in the place of the unit that waits for the
// emulated one. The libraries that the nodes lack come with it. Those that the layer already has are
// not replaced, because this machine may have older ones than the program needs.
func (l *Layer) Pmxcfs(program string) error {
	out, err := exec.Command("ldd", program).CombinedOutput()
	if err != nil {
		return fmt.Errorf("ldd %s: %w: %s", program, err, out)
	}
	const afterCorosync = "[Unit]\nAfter=corosync.service\n"
	const afterCRM = "After=pve-ha-crm.service\n" // as in debian/pve-ha-lrm.service of pve-ha-manager
	problems := []error{
		l.Copy(program, "usr/bin/pmxcfs"),
		l.Write("usr/lib/systemd/system/pve-cluster.service", pmxcfsUnit, 0o644),
		l.Write("etc/systemd/system/pve-ha-crm.service.d/order.conf", afterCorosync, 0o644),
		l.Write("etc/systemd/system/pve-ha-lrm.service.d/order.conf", afterCorosync+afterCRM, 0o644),
		l.Write("etc/systemd/system/service.d/withheld.conf", "[Unit]\nConditionPathExists=!"+withheld+"/%N\n", 0o644),
		l.Link("/dev/null", "etc/systemd/system/corosync-qnetd.service"), // it has a host of its own
	}
	for _, library := range linked.FindAllStringSubmatch(string(out), -1) {
		name, path := library[1], library[2]
		switch {
		case hasLibrary(filepath.Join(os.Getenv(rootVariable), "root"), name), hasLibrary(l.Dir(), name):
		case !filepath.IsAbs(path):
			problems = append(problems, fmt.Errorf("%s needs %s, which is not on this machine", program, name))
		default:
			problems = append(problems, l.Copy(path, filepath.Join(pmxcfsLibraries, name)))
		}
	}
	return errors.Join(problems...)
}

func hasLibrary(root, name string) bool {
	found, _ := filepath.Glob(filepath.Join(root, "usr", "lib", "*-linux-gnu", name)) // a bad pattern finds nothing
	return len(found) > 0
}

// corosyncConf returns a configuration with the keys of pvecm create, and with corosync's
// own timeouts unless the setup has others. pmxcfs takes it into its new database.
//
// At their real-time priority, several corosyncs starve a machine that they share.
func corosyncConf(c *Cluster, setup Real) string {
	var b strings.Builder
	b.WriteString("logging {\n  to_syslog: yes\n  to_stderr: no\n}\n\nnodelist {\n")
	for _, n := range c.nodes {
		fmt.Fprintf(&b, "  node {\n    name: %s\n    nodeid: %d\n    quorum_votes: 1\n    ring0_addr: %s\n  }\n", n.Name, n.index, n.Address())
	}
	b.WriteString("}\n\nquorum {\n  provider: corosync_votequorum\n")
	if setup.QDevice {
		b.WriteString(qdeviceConf)
	}
	b.WriteString("}\n\nsystem {\n  sched_rr: no\n  priority: -10\n  move_to_root_cgroup: no\n}\n\ntotem {\n")
	for _, line := range append([]string{
		"cluster_name: e2e", "config_version: 1", "ip_version: ipv4-6", "link_mode: passive", "secauth: on", "version: 2",
	}, setup.Totem...) {
		fmt.Fprintf(&b, "  %s\n", line)
	}
	b.WriteString("  interface {\n    linknumber: 0\n  }\n}\n")
	return b.String()
}
