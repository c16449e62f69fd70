package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"time"

	"pveha/hactl"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/node"
	"pveha/pmxcfsio"
	"pveha/testbed/cfsemu"
	"pveha/testbed/cfsemu/direct"
)

// bed is the cluster on which a recording is replayed, in the same condition in which
// the recording was made. The command uses it like a real cluster, through pmxcfsio.
type bed struct {
	r       *recording
	cluster *cfsemu.Cluster
	clock   *bedClock
	node    *cfsemu.Node // where the command runs
	root    bool         // as root
}

func newBed(r *recording) (*bed, error) {
	clock := &bedClock{ManualClock: cfsemu.NewManualClock(time.Unix(r.Now, 0).UTC())}
	clock.start = clock.Now()
	cluster, err := cfsemu.New(cfsemu.Config{Nodes: clusterNodes, Clock: clock.ManualClock})
	if err != nil {
		return nil, err
	}
	b := &bed{r: r, cluster: cluster, clock: clock, node: cluster.Node(r.Node), root: true}
	if b.node == nil {
		return b, fmt.Errorf("it was made on node %s, which is not in the cluster", r.Node)
	}
	if err := b.fill(); err != nil {
		return b, err
	}
	err = b.prepare()
	return b, err
}

func (b *bed) close() error { return b.cluster.Close() }

// fill writes the files that exist before the command.
func (b *bed) fill() error {
	first := b.cluster.Node(clusterNodes[0])
	write := func(name, data string) error {
		if dir, _, ok := cutLast(name); ok {
			if err := makeAll(first, dir); err != nil {
				return err
			}
		}
		return first.Write(name, []byte(data))
	}
	for id, guest := range clusterGuests {
		dir := guest.Type
		if dir == "qemu" {
			dir = "qemu-server"
		}
		if err := write(fmt.Sprintf("nodes/%s/%s/%s.conf", guest.Node, dir, id), "name: guest\n"); err != nil {
			return err
		}
	}
	files := b.r.filesBefore()
	if b.r.Needs == needsLive {
		b.addLRMs(files)
	}
	for name, data := range files {
		if err := write(name, data); err != nil {
			return fmt.Errorf("cannot make %s: %w", name, err)
		}
	}
	return nil
}

func cutLast(name string) (dir, file string, ok bool) {
	at := strings.LastIndexByte(name, '/')
	if at < 0 {
		return "", name, false
	}
	return name[:at], name[at+1:], true
}

func makeAll(node *cfsemu.Node, dir string) error {
	for at := range len(dir) + 1 {
		if at < len(dir) && dir[at] != '/' {
			continue
		}
		if err := node.Mkdir(dir[:at]); err != nil && !errors.Is(err, syscall.EEXIST) {
			return err
		}
	}
	return nil
}

// addLRMs adds the status of the LRMs, which recordings of a live cluster do not
// contain. Each LRM was active, and wrote its status at the same time as the manager.
func (b *bed) addLRMs(files map[string]string) {
	var manager struct {
		Timestamp int64             `json:"timestamp"`
		Nodes     map[string]string `json:"node_status"`
	}
	if json.Unmarshal([]byte(files[store.ManagerStatusFile]), &manager) != nil || len(b.r.LRM) > 0 {
		return
	}
	for node := range manager.Nodes {
		status := ha.LRMStatus{Mode: ha.ModeActive, State: ha.LRMActive, Timestamp: ha.Epoch(manager.Timestamp)}
		files[store.LRMStatusFile(node)] = string(status.Encode())
	}
}

// holdTime is how long another node holds the lock in one of the conditions.
const holdTime = 3500 * time.Millisecond

const domainLock = "priv/lock/domain-" + store.HADomain

// prepare sets up the condition in which the recording was made.
func (b *bed) prepare() error {
	if b.r.Needs == needsFiles {
		return nil
	}
	setup := b.r.Setup
	other := b.cluster.Node(clusterNodes[1])
	holds := func() error { return makeAll(other, domainLock) }
	switch {
	case strings.HasPrefix(setup, "as user www-data"):
		b.root = false
		return nil
	case strings.Contains(setup, "releases it after 3.5 s"):
		b.clock.after(holdTime, func() { _ = other.Rmdir(domainLock) })
		return holds()
	case strings.HasPrefix(setup, "another node holds"):
		return holds()
	case strings.Contains(setup, "partitioned"):
		return b.cluster.Partition(b.r.Node)
	case strings.HasPrefix(setup, "corosync stopped"):
		return b.cluster.StopCorosync(b.r.Node)
	case strings.HasPrefix(setup, "pmxcfs stopped"):
		return b.cluster.Stop(b.r.Node)
	}
	return fmt.Errorf("it needs a condition that is not known here: %s", setup)
}

// env is the environment of the command.
func (b *bed) env() (hactl.Env, error) {
	ipc := bedIPC{b.node.IPC()}
	fs, err := pmxcfsio.New(pmxcfsio.Config{
		Root: pmxcfsio.DefaultRoot, Mount: direct.Mount{Node: b.node}, IPC: ipc, Clock: b.clock, Journal: "none",
	})
	if err != nil {
		return hactl.Env{}, err
	}
	return hactl.NewEnv(hactl.NodeConfig{FS: node.Pmxcfs{FS: fs}, IPC: ipc, Node: b.r.Node, Root: b.root, Clock: b.clock}), nil
}

// filesAfter reads the files after the command, as its node sees them.
func (b *bed) filesAfter() map[string]string {
	files := map[string]string{}
	for name := range b.r.After {
		if data, err := b.node.Read(name); err == nil {
			files[name] = string(data)
		}
	}
	return files
}

// bedClock is the clock of the cluster. It advances only while the command waits.
type bedClock struct {
	*cfsemu.ManualClock
	start time.Time
	due   time.Duration
	event func()
}

// after schedules an event for when the command has waited that long.
func (c *bedClock) after(d time.Duration, event func()) { c.due, c.event = d, event }

// Boot implements clock.Clock.
func (c *bedClock) Boot() time.Duration { return c.Now().Sub(c.start) + time.Hour }

// Sleep implements both clocks. The time limit for work under a lock is never reached,
// because the work takes no time.
func (c *bedClock) Sleep(ctx context.Context, d time.Duration) error {
	if d >= store.DomainHold {
		<-ctx.Done()
		return ctx.Err()
	}
	c.Advance(d)
	if c.event != nil && c.Now().Sub(c.start) >= c.due {
		c.event()
		c.event = nil
	}
	return ctx.Err()
}

// bedIPC is the IPC of pmxcfs on a node.
type bedIPC struct{ node cfsemu.IPC }

func (i bedIPC) Versions(context.Context) ([]byte, error)    { return i.node.FSVersion() }
func (i bedIPC) ClusterInfo(context.Context) ([]byte, error) { return i.node.ClusterInfo() }
func (i bedIPC) GuestList(context.Context) ([]byte, error)   { return i.node.GuestList() }
func (i bedIPC) Usage(context.Context) ([]byte, error)       { return i.node.RRDDump() }

func (i bedIPC) Status(_ context.Context, node, name string) ([]byte, error) {
	return i.node.Status(node, name)
}

func (i bedIPC) ReadFile(_ context.Context, path string) ([]byte, error) {
	return i.node.Config(path)
}

func (i bedIPC) GuestProperties(_ context.Context, id uint32, properties []string) ([]byte, error) {
	return i.node.GuestProperties(id, properties...)
}
