package bed

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"pveha/internal/ownfile"
)

// Real describes a cluster whose nodes run corosync and pmxcfs themselves. Its lab needs
// a root with the packages corosync, corosync-qdevice and corosync-qnetd, and [Layer.Pmxcfs].
type Real struct {
	Nodes []string
	Totem []string          // more lines for that section of corosync.conf
	Disk  map[string]string // more files on every node
	// Double gives every node a watchdog that takes twice the time that it reports.
	Double bool
	// QDevice gives the cluster one more vote, from a host that stays on.
	QDevice bool
	// Programs is a directory with the product's commands, if they are not those of the lab.
	Programs string
	// SmallDisks are the nodes whose disk [Node.FillDisk] can fill.
	SmallDisks []string
	// StallableDisks are the nodes whose disk [Node.StallDisk] can stall. None of them may be in SmallDisks.
	StallableDisks []string
	// Prepare, if set, is called while all nodes are off. It can add servers, networks and files.
	Prepare func(*Cluster) error
}

// BootReal is [Lab.Boot] for such a cluster. It waits until pmxcfs can be written.
func (l *Lab) BootReal(test string, setup Real, log func(format string, args ...any)) (*Cluster, error) {
	c, err := l.boot(test, setup.Nodes, &realFS{setup: setup}, log)
	if err != nil {
		return nil, err
	}
	// On a real node pvecm updatecerts makes these: PVE/Cluster/Setup.pm, gen_local_dirs.
	for _, n := range c.nodes {
		err := c.Eventually(func() (bool, error) {
			if !n.Files().Quorate() {
				return false, fmt.Errorf("%s has no quorum", n.Name)
			}
			_, err := n.Run("sh", "-c", "cd /etc/pve && mkdir -p priv/lock ha nodes/$0/qemu-server nodes/$0/lxc", n.Name)
			return true, err
		})
		if err != nil {
			log("%s", c.Report())
			return nil, errors.Join(err, c.Close())
		}
	}
	return c, nil
}

// realFS is the real pmxcfs. It needs no news of its nodes, because it runs inside them.
type realFS struct {
	setup Real
	qnetd *qnetd // nil without a QDevice
}

func (r *realFS) create(c *Cluster) error {
	var problems []error
	for _, n := range c.nodes {
		disk := &Layer{dir: n.Disk("")}
		problems = append(problems,
			disk.Write("etc/corosync/corosync.conf", corosyncConf(c, r.setup), 0o644),
			disk.Write("etc/corosync/authkey", strings.Repeat(c.tag, 256), 0o400),
		)
		for name, text := range r.setup.Disk {
			problems = append(problems, disk.Write(name, text, 0o644))
		}
		if r.setup.Double {
			problems = append(problems, n.board.countDouble())
		}
		if r.setup.QDevice {
			problems = append(problems, disk.enable(qdeviceUnit))
		}
		if r.setup.Programs != "" {
			problems = append(problems, n.Install(r.setup.Programs))
		}
	}
	for _, name := range r.setup.SmallDisks {
		problems = append(problems, c.Node(name).mountSmallDisk())
	}
	for _, name := range r.setup.StallableDisks {
		problems = append(problems, c.Node(name).mountStallableDisk())
	}
	if r.setup.QDevice {
		r.qnetd = &qnetd{cluster: c}
		problems = append(problems, r.qnetd.start())
	}
	if r.setup.Prepare != nil {
		problems = append(problems, r.setup.Prepare(c))
	}
	return errors.Join(problems...)
}

func (r *realFS) options() []string {
	// With CAP_IPC_LOCK each corosync would lock all the buffers that it may ever need.
	return []string{"--bind=/dev/fuse", "--capability=CAP_NET_ADMIN", "--drop-capability=CAP_IPC_LOCK"}
}

// start gives the node a boot clock of its own. The daemons wake at its whole seconds,
// and on real machines those do not coincide.
func (r *realFS) start(n *Node, container *exec.Cmd) error {
	offset := time.Second * time.Duration(n.index-1) / time.Duration(len(n.cluster.nodes))
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // for good: the thread ends with this goroutine
		err := unix.Unshare(unix.CLONE_NEWTIME)
		if err == nil {
			err = os.WriteFile(fmt.Sprintf("/proc/%d/timens_offsets", unix.Gettid()), fmt.Appendf(nil, "boottime 0 %d\n", offset), 0)
		}
		if err != nil {
			started <- fmt.Errorf("time namespace: %w", err)
			return
		}
		started <- container.Start()
	}()
	return <-started
}

func (r *realFS) powerOn(*Node) error { return nil }
func (r *realFS) powerLost(*Node)     {}
func (r *realFS) shutDown(*Node)      {}
func (r *realFS) cut(*Node) error     { return nil }
func (r *realFS) mend(*Node) error    { return nil }

func (r *realFS) close() error {
	if r.qnetd == nil {
		return nil
	}
	return r.qnetd.remove()
}

func (r *realFS) pause() time.Duration { return 250 * time.Millisecond }

func (r *realFS) files(n *Node) Files { return mounted(n.Mount()) }

func (r *realFS) describe(n *Node) string {
	out, err := n.Run("sh", "-c", "cat /etc/pve/.members; ls -l --full-time /etc/pve/priv/lock; corosync-quorumtool -s; corosync-cpgtool; true")
	return orError([]byte(out), err) + "\n"
}

// Mount returns the path, outside the node, of the /etc/pve of a real pmxcfs. It is valid
// until the power goes off.
func (n *Node) Mount() string { return fmt.Sprintf("/proc/%d/root/etc/pve", n.Leader()) }

// Withhold keeps services of a node of a [Real] cluster from starting, also at a boot.
func (n *Node) Withhold(services ...string) error {
	var problems []error
	for _, name := range services {
		problems = append(problems, (&Layer{dir: n.Disk(withheld)}).Write(name, "", 0o644))
	}
	return errors.Join(problems...)
}

// Release ends Withhold, and starts the services.
func (n *Node) Release(services ...string) error {
	for _, name := range services {
		if err := os.Remove(n.Disk(filepath.Join(withheld, name))); err != nil {
			return err
		}
	}
	_, err := n.Run(append([]string{"systemctl", "start"}, services...)...)
	return err
}

// mounted is the directory of a real pmxcfs.
type mounted string

// Quorate asks as PVE/Cluster.pm does in check_cfs_quorum.
func (m mounted) Quorate() bool {
	info, err := os.Lstat(filepath.Join(string(m), "local"))
	return err == nil && info.Mode()&0o200 != 0
}

func (m mounted) Read(name string) ([]byte, error) {
	return os.ReadFile(filepath.Join(string(m), name))
}

func (m mounted) Write(name string, data []byte) error {
	path := filepath.Join(string(m), name)
	return ownfile.Replace(path, path+".tmp", data, 0o640)
}
