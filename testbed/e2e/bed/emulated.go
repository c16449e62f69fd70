package bed

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"pveha/testbed/cfsemu"
	"pveha/testbed/cfsemu/fusemount"
	"pveha/testbed/cfsemu/ipcserve"
)

// pveInside is the path of the mounts of all nodes inside a node. /etc/pve is a link to
// the node's own mount, because a later mount appears inside a mounted directory but not
// on top of it.
const pveInside = "/srv/pve"

// emulated is the cluster file system of cfsemu. It runs in this process, outside the nodes.
type emulated struct {
	c      *Cluster
	mounts *fusemount.Mounts
	ipc    *ipcserve.Servers
	// databases has the write-ahead log of pmxcfs's database on the disk of each node.
	databases map[string]*os.File
}

// create starts the cluster file system, with a mount and a socket for each node. The
// directory is a mount itself, so that later mounts in it also appear and disappear inside
// the nodes.
func (e *emulated) create(c *Cluster) error {
	e.c, e.databases = c, map[string]*os.File{}
	addresses := map[string]netip.Addr{}
	for _, n := range c.nodes {
		addresses[n.Name] = netip.MustParseAddr(n.Address())
		if err := os.Symlink(filepath.Join(pveInside, n.Name), n.path("root", "etc/pve")); err != nil {
			return err
		}
		// pve-ha-seal.service needs a ring ID. Unlike that of a real corosync, this one never changes.
		if err := n.Layer().Write("var/lib/corosync/ringid_1", "emulated", 0o600); err != nil {
			return err
		}
		if err := e.openDatabase(n); err != nil {
			return err
		}
	}
	files, err := cfsemu.New(cfsemu.Config{
		Nodes: c.names, Name: "e2e", IPs: addresses, Timing: cfsemu.MeasuredTiming(),
		Journal: e.writeDatabase,
	})
	if err != nil {
		return err
	}
	c.Files = files
	dir := c.path("pve")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	if err := unix.Mount(dir, dir, "", unix.MS_BIND, ""); err != nil {
		return fmt.Errorf("mount %s: %w", dir, err)
	}
	if err := unix.Mount("", dir, "", unix.MS_SHARED, ""); err != nil {
		return fmt.Errorf("share %s: %w", dir, err)
	}
	e.mounts, err = fusemount.Mount(files, fusemount.Config{Dir: dir, Cache: fusemount.MeasuredCache})
	if err != nil {
		return err
	}
	namespaces := map[string]string{}
	for _, n := range c.nodes {
		namespaces[n.Name] = "/run/netns/" + n.scope()
	}
	e.ipc, err = ipcserve.Serve(files, ipcserve.Config{NetNS: namespaces})
	return err
}

// writeDatabase writes to the database log on a node's disk, as pmxcfs does for every
// change.
func (e *emulated) writeDatabase(node string) {
	if _, err := e.databases[node].WriteAt([]byte{0}, 0); err != nil && !e.c.closing() {
		e.c.problem(fmt.Errorf("database of %s: %w", node, err))
	}
	if vm := e.c.Node(node).vm; vm != nil {
		vm.relay.noteChange()
	}
}

// openDatabase creates the database log of pmxcfs.
func (e *emulated) openDatabase(n *Node) error {
	dir := n.Disk("var/lib/pve-cluster")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	file, err := os.Create(filepath.Join(dir, "config.db-wal"))
	if err == nil {
		e.databases[n.Name] = file
	}
	return err
}

func (e *emulated) options() []string {
	return []string{"--bind=/dev/shm", "--bind=" + e.c.path("pve") + ":" + pveInside}
}

func (e *emulated) start(_ *Node, container *exec.Cmd) error { return container.Start() }

func (e *emulated) powerOn(n *Node) error {
	if state := e.c.Files.Node(n.Name).State(); state == cfsemu.StateRunning || state == cfsemu.StateStarting {
		return nil
	}
	return e.c.Files.PowerOn(n.Name)
}

func (e *emulated) powerLost(n *Node) {
	if err := e.c.Files.PowerOff(n.Name); err != nil && !e.c.closing() {
		e.c.problem(fmt.Errorf("%s goes off: %w", n.Name, err))
	}
}

// shutDown signs off, as when systemd stops corosync and pmxcfs.
func (e *emulated) shutDown(n *Node) {
	err := e.c.Files.StopCorosync(n.Name)
	if e.c.Files.Node(n.Name).State() == cfsemu.StateRunning {
		err = errors.Join(err, e.c.Files.Stop(n.Name))
	}
	if err != nil && !e.c.closing() {
		e.c.problem(fmt.Errorf("%s shuts down: %w", n.Name, err))
	}
}

func (e *emulated) cut(n *Node) error  { return e.c.Files.Partition(n.Name) }
func (e *emulated) mend(n *Node) error { return e.c.Files.Heal(n.Name) }

func (e *emulated) files(n *Node) Files { return emulatedFiles{e.c.Files.Node(n.Name)} }

type emulatedFiles struct{ *cfsemu.Node }

func (f emulatedFiles) Quorate() bool { return f.State() == cfsemu.StateRunning && f.Node.Quorate() }

func (e *emulated) pause() time.Duration { return 50 * time.Millisecond }

func (e *emulated) describe(n *Node) string {
	files := e.c.Files.Node(n.Name)
	var b strings.Builder
	fmt.Fprintf(&b, "pmxcfs is %s, quorate: %t, online: %v\n", files.State(), files.Quorate(), files.Online())
	locks, _ := files.List("priv/lock") // the lines above have the error
	for _, name := range locks {
		if attr, err := files.Stat("priv/lock/" + name); err == nil {
			fmt.Fprintf(&b, "priv/lock/%s: refreshed at %s\n", name, attr.Mtime.Format(time.TimeOnly))
		}
	}
	return b.String()
}

func (e *emulated) close() error {
	if e.c == nil {
		return nil
	}
	var problems []error
	if e.ipc != nil {
		problems = append(problems, e.ipc.Close())
	}
	if e.mounts != nil {
		problems = append(problems, e.mounts.Close())
	}
	for _, file := range e.databases {
		problems = append(problems, file.Close())
	}
	if err := unix.Unmount(e.c.path("pve"), unix.MNT_DETACH); err != nil && !errors.Is(err, unix.EINVAL) && !errors.Is(err, unix.ENOENT) {
		problems = append(problems, err)
	}
	return errors.Join(problems...)
}
