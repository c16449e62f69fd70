//go:build e2e

package e2e

import (
	"errors"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/e2e/bed"
)

var names = []string{"node1", "node2", "node3"}

// runner is a test, a benchmark or the tour.
type runner interface {
	bed.T
	Name() string
}

// cluster is three nodes with the fast profile.
type cluster struct {
	*bed.Cluster
	t    runner
	gone map[string]bool // nodes that the test has harmed: they are not asked, and may be reset
}

// bare boots three machines and installs the package.
func bare(t runner) *cluster {
	c := machines(t)
	c.everywhere("dpkg -i " + debInside + " && echo WATCHDOG_PROFILE=fast >>/etc/default/pve-ha-manager")
	return c
}

// bareWithTimeToStop is bare with a client timeout that leaves time for `on-isolation: stop`.
func bareWithTimeToStop(t runner) *cluster {
	c := bare(t)
	c.everywhere("echo WATCHDOG_CLIENT_TIMEOUT=25 >>/etc/default/pve-ha-manager")
	return c
}

// machines boots three. At the end no unit may have run twice, and no node
// that the test has spared may have been reset.
func machines(t runner) *cluster {
	booted, err := lab.Boot(t.Name(), names, t.Logf)
	require.NoError(t, err)
	c := &cluster{Cluster: booted, t: t, gone: map[string]bool{}}
	c.CloseAfter(t)
	t.Cleanup(func() {
		require.NoError(t, c.Problems())
		require.NoError(t, c.Ledger.Verify())
		for _, n := range c.Nodes() {
			_, harmed := c.gone[n.Name]
			require.True(t, harmed || n.WatchdogFired().IsZero(), "%s was reset", n.Name)
		}
	})
	return c
}

// found makes a cluster of the machines. options are those of init and join.
func (c *cluster) found(options string) *cluster {
	c.run(names[0], "pve-ha-etcd init "+options)
	for _, node := range names[1:] {
		c.run(node, "pve-ha-etcd join "+strings.TrimSpace(c.run(names[0], "pve-ha-etcd token"))+" "+options)
	}
	c.eventually("all nodes are online", func() bool { return strings.Count(c.anywhere("pve-ha-etcd status"), " online\n") == len(names) })
	return c
}

// serving returns a cluster in which both units run, web on the master or on another node.
func serving(t runner, onMaster bool) (c *cluster, victim string) {
	c = bare(t).found("")
	victim = c.serve(onMaster)
	return c, victim
}

func (c *cluster) serve(onMaster bool) (victim string) {
	c.run(names[0], "ha-manager add unit:"+db)
	c.protected(db)
	victim = c.master()
	if !onMaster {
		victim = c.other(victim)
	}
	c.run(victim, "ha-manager add unit:"+web)
	require.Equal(c.t, victim, c.protected(web))
	return victim
}

// run runs a line of the shell on a node.
func (c *cluster) run(node, line string) string {
	out, err := c.Node(node).Run("sh", "-ec", line)
	require.NoError(c.t, err)
	return out
}

// refused returns what a line prints that has to fail.
func (c *cluster) refused(node, line string) string {
	out, err := c.Node(node).Run("sh", "-ec", line)
	require.Error(c.t, err, "%s: %s", line, out)
	return out
}

func (c *cluster) everywhere(line string) {
	problems := make([]error, len(names))
	var all sync.WaitGroup
	for i, n := range c.Nodes() {
		all.Go(func() { _, problems[i] = n.Run("sh", "-ec", line) })
	}
	all.Wait()
	require.NoError(c.t, errors.Join(problems...))
}

// anywhere returns what a line prints on a healthy node, even if it fails.
func (c *cluster) anywhere(line string) string {
	out, _ := c.Node(c.other("")).Run("sh", "-ec", line)
	return out
}

// other returns the last healthy node but this one.
func (c *cluster) other(but string) string {
	left := slices.DeleteFunc(slices.Clone(names), func(n string) bool { return n == but || c.gone[n] })
	return left[len(left)-1]
}

func (c *cluster) eventually(what string, holds func() bool) {
	require.NoError(c.t, c.Eventually(func() (bool, error) { return holds(), nil }), what)
}

// put replaces a file of the cluster.
func (c *cluster) put(name, text string) {
	node := c.other("")
	require.NoError(c.t, os.WriteFile(c.Node(node).Disk("root/put"), []byte(text), 0o600))
	c.run(node, "pve-ha-etcd put "+name+" </root/put")
}

// status is empty while it cannot be read.
func (c *cluster) status() *ha.ManagerStatus {
	status, err := ha.ParseManagerStatus("", []byte(c.anywhere("pve-ha-etcd cat "+store.ManagerStatusFile)))
	if err != nil {
		return &ha.ManagerStatus{}
	}
	return status
}

func (c *cluster) master() string { return c.status().MasterNode }

var leaderLine = regexp.MustCompile(`(?m)^(\S+) .* leader `)

// leader returns the node whose member leads etcd.
func (c *cluster) leader() (node string) {
	c.eventually("etcd has a leader", func() bool {
		if m := leaderLine.FindStringSubmatch(c.anywhere("pve-ha-etcd status")); m != nil {
			node = m[1]
		}
		return node != ""
	})
	return node
}

// place returns where a unit runs by the ledger, or "".
func (c *cluster) place(unit string) string {
	node, err := c.Ledger.Place(unit)
	require.NoError(c.t, err)
	return node
}

func (c *cluster) starts(unit string) int {
	count, err := c.Ledger.Starts(unit)
	require.NoError(c.t, err)
	return count
}

// protected waits until a unit runs and would be recovered after the self-fencing timeout, and returns its node.
func (c *cluster) protected(unit string) (node string) {
	c.eventually(unit+" runs, and is guarded", func() bool {
		node = c.place(unit)
		if node == "" {
			return false
		}
		sid, status := ha.SID("unit:"+unit), c.status()
		service, listed := status.ServiceStatus[sid]
		lrm, err := ha.ParseLRMStatus("", []byte(c.anywhere("pve-ha-etcd cat "+store.LRMStatusFile(node))))
		return listed && service.Node == node && service.State == ha.Started && status.IsProtected(sid) &&
			status.PublishedTimeouts() != ha.Timeouts{} && err == nil && lrm.PublishedTimeouts() != ha.Timeouts{}
	})
	return node
}

// recovers harms a node, waits until web runs elsewhere, and returns how long that took.
func (c *cluster) recovers(node string, harm func(c *cluster, node string) error) time.Duration {
	c.gone[node] = true
	began := time.Now()
	require.NoError(c.t, harm(c, node))
	c.eventually(web+" runs on another node", func() bool { return c.place(web) != "" && c.place(web) != node })
	took := c.noted(web, "started").Sub(began)
	c.t.Logf("%s runs on %s after %.1f s", web, c.place(web), took.Seconds())
	return took
}

// noted returns when a unit has last noted something in the ledger.
func (c *cluster) noted(unit, what string) (at time.Time) {
	notes, err := c.Ledger.Notes()
	require.NoError(c.t, err)
	for _, n := range notes {
		if n.Guest == unit && n.What == what {
			at = n.At
		}
	}
	return at
}

// logged reports whether the copy of a node's journal has a text.
func (c *cluster) logged(node, text string) bool {
	log, err := c.Node(node).Log()
	require.NoError(c.t, err)
	return strings.Contains(log, text)
}

// loggedAnywhere first lets the copies catch up, which are late on a busy machine.
func (c *cluster) loggedAnywhere(text string) bool {
	mark := "read at " + time.Now().Format(time.RFC3339Nano)
	for _, node := range names {
		if !c.gone[node] {
			c.run(node, "systemd-cat echo "+mark)
			c.eventually("the journal of "+node+" is copied", func() bool { return c.logged(node, mark) })
		}
	}
	return slices.ContainsFunc(names, func(node string) bool { return c.logged(node, text) })
}

// returns boots a node, and moves web to it.
func (c *cluster) returns(node string) {
	require.NoError(c.t, c.Boot(node))
	c.gone[node] = false
	c.eventually(node+" is online", func() bool { return c.status().NodeStatus[node] == ha.NodeOnline })
	c.moves(node)
}

// moves proves that the cluster works, by a move of web.
func (c *cluster) moves(node string) {
	c.run(node, "ha-manager relocate unit:"+web+" "+node)
	c.eventually(web+" is on "+node, func() bool { return c.place(web) == node })
	c.protected(web)
}

func powerCut(c *cluster, node string) error {
	c.Node(node).PowerCut()
	return nil
}

func networkCut(c *cluster, node string) error { return c.Cut(node) }
