//go:build e2e && real

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/node/notify"
	"pveha/testbed/e2e/bed"
)

// mailbox is the file on each node that collects its notifications.
const mailbox = "/var/notified"

// attended is a cluster whose nodes boot again after a reset, and whose administrator confirms that a node
// is off as soon as a notification asks for that. It keeps a timeline.
type attended struct {
	*cluster
	began                 time.Time
	resets, confirmations int
	failover              time.Duration        // how long loseForGood has waited for the guests
	booted                map[string]time.Time // by node
	unplugged             map[string]bool
	mailRead              map[string]int // bytes, by node

	timeline []milestone
}

type milestone struct {
	at   time.Time
	what string
}

// newAttended gives each node a guest, and makes the first node the master.
func newAttended(c *cluster) *attended {
	for _, n := range c.Nodes() {
		program := n.Disk(notify.DefaultProgram)
		require.NoError(c.t, os.MkdirAll(filepath.Dir(program), 0o755))
		require.NoError(c.t, os.WriteFile(program, []byte("#!/bin/sh\ncat >>"+mailbox+"\n"), 0o755))
		require.NoError(c.t, os.WriteFile(n.Disk(mailbox), nil, 0o644))
	}
	others := c.Nodes()[1:]
	for _, n := range others {
		c.run(n.Name, "systemctl", "stop", "pve-ha-crm")
	}
	c.populate()
	for _, n := range others {
		c.run(n.Name, "systemctl", "start", "pve-ha-crm")
	}
	time.Sleep(recovery)
	return &attended{cluster: c, booted: map[string]time.Time{}, unplugged: map[string]bool{}, mailRead: map[string]int{}}
}

// begin starts the timeline. What has happened so far only sets the scene.
func (c *attended) begin() { c.began = time.Now() }

func (c *attended) mark(what string) { c.markAt(time.Now(), what) }

func (c *attended) markAt(at time.Time, what string) {
	c.timeline = append(c.timeline, milestone{at, what})
}

// report logs the timeline, with the starts of guests and the first quorum of each node.
func (c *attended) report() {
	notes, err := c.Ledger.Notes()
	require.NoError(c.t, err)
	for _, note := range notes {
		if note.What == "started" {
			c.markAt(note.At, note.Guest+" runs on "+note.Node)
		}
	}
	for _, n := range c.Nodes() {
		joined, err := n.Said("pmxcfs", "node has quorum", c.began)
		require.NoError(c.t, err)
		c.markAt(joined, n.Name+" has quorum")
	}
	slices.SortFunc(c.timeline, func(a, b milestone) int { return a.at.Compare(b.at) })
	var lines []string
	for _, m := range c.timeline {
		if m.at.After(c.began) {
			lines = append(lines, fmt.Sprintf("%.0f s %s", m.at.Sub(c.began).Seconds(), m.what))
		}
	}
	c.measured("%s; %d resets, %d confirmations", strings.Join(lines, ", "), c.resets, c.confirmations)
}

// attendUntil looks after the cluster until a condition holds. No guest may run twice meanwhile.
func (c *attended) attendUntil(what string, holds func() bool) {
	c.eventually(what, func() (bool, error) {
		c.judge()
		for _, n := range c.Nodes() {
			c.bootAfterReset(n)
			c.readMail(n)
		}
		return holds(), nil
	})
}

func (c *attended) attendFor(d time.Duration) {
	end := time.Now().Add(d)
	c.attendUntil("the end of a pause", func() bool { return time.Now().After(end) })
}

func (c *attended) awaitGuests() {
	c.attendUntil("all guests run", func() bool {
		return !slices.ContainsFunc(c.guests, func(guest string) bool { return c.place(guest) == "" })
	})
}

func (c *attended) bootAfterReset(n *bed.Node) {
	fired := n.WatchdogFired()
	if n.On() || c.unplugged[n.Name] || !fired.After(c.booted[n.Name]) {
		return
	}
	c.booted[n.Name] = time.Now()
	c.resets++
	c.markAt(fired, n.Name+" is reset")
	require.NoError(c.t, c.Boot(n.Name))
}

func (c *attended) readMail(n *bed.Node) {
	mail, err := os.ReadFile(n.Disk(mailbox))
	require.NoError(c.t, err)
	unread := string(mail[c.mailRead[n.Name]:])
	c.mailRead[n.Name] = len(mail)
	for _, absent := range c.Nodes() {
		if !c.unplugged[absent.Name] || !strings.Contains(unread, "'"+ha.ConfirmCommand(absent.Name)+"'") {
			continue
		}
		c.confirmations++
		c.mark(absent.Name + " is confirmed")
		c.run(n.Name, "ha-manager", "fence", "confirm", absent.Name, "--yes")
	}
}

// unplug cuts the power of nodes at the same time. Their emulated watchdogs still expire, which is no reset.
func (c *attended) unplug(nodes ...string) {
	var machines []*bed.Node
	for _, node := range nodes {
		c.unplugged[node] = true
		machines = append(machines, c.Node(node))
	}
	blackOut(machines...)
}

// shutDown powers nodes off in order, at the same time.
func (c *attended) shutDown(nodes ...string) {
	for _, node := range nodes {
		c.powerOffSoon(node)
	}
	for _, node := range nodes {
		c.awaitOff(node)
	}
}

func (c *attended) awaitOff(node string) {
	c.unplugged[node] = true
	require.NoError(c.t, c.Node(node).WaitOff(lab.Patience()))
	c.mark(node + " is off")
}

// beginMigration returns while the guest of a node is being transferred. The transfer lasts until finish is called.
func (c *attended) beginMigration(source, target string) (finish func()) {
	guest := c.guestsOn(source)[0]
	require.NoError(c.t, c.Ledger.SetBehaviour(guest, bed.HaltAt(bed.StepTransfer)))
	c.run(source, "ha-manager", "migrate", guest, target)
	c.attendUntil("the transfer of "+guest, func() bool { return c.Ledger.Step(guest) == bed.StepTransfer })
	return func() { require.NoError(c.t, c.Ledger.SetBehaviour(guest, "")) }
}

// powerOn boots nodes at the same time.
func (c *attended) powerOn(nodes ...string) {
	c.mark("power on")
	var all sync.WaitGroup
	for _, node := range nodes {
		c.unplugged[node] = false
		c.booted[node] = time.Now()
		all.Go(func() { assert.NoError(c.t, c.Boot(node)) })
	}
	all.Wait()
}

func (c *attended) crashAndBoot(node string, after time.Duration) {
	c.unplug(node)
	c.attendFor(after)
	c.powerOn(node)
}

// beginReboot returns when the node has shut down and begins to boot.
func (c *attended) beginReboot(node string) {
	n := c.Node(node)
	before := n.Leader()
	c.run(node, "systemd-run", "--on-active=2", "--timer-property=AccuracySec=10ms", "systemctl", "reboot")
	c.attendUntil("the shutdown of "+node, func() bool { return n.Leader() != before })
	c.mark(node + " boots")
}

// loseForGood cuts the power of a node, and begins the timeline when its guest has been recovered.
func (c *attended) loseForGood(node string) {
	c.unplug(node)
	lost := time.Now()
	c.awaitGuests()
	c.failover = time.Since(lost)
	c.attendFor(recovery)
	c.begin()
}

// coldStartWithoutAWait shuts nodes down after loseForGood, and begins the timeline with their boot. Any wait for the
// lost node would take longer than its failover did.
func (c *attended) coldStartWithoutAWait(nodes ...string) {
	c.shutDown(nodes...)
	c.attendFor(recovery)
	c.begin()
	c.powerOn(nodes...)
	booted := time.Now()
	c.awaitGuests()
	assert.Less(c.t, time.Since(booted), c.failover, "the guests have waited for a node that was fenced before")
}

// stopDaemons begins the timeline when the HA daemons of a node have been stopped for a while.
func (c *attended) stopDaemons(node string) {
	c.run(node, "systemctl", "stop", "pve-ha-lrm", "pve-ha-crm")
	c.attendFor(recovery)
	c.begin()
}

// disconnect takes the network of a node down and up several times. A boot does not delay that schedule.
func (c *attended) disconnect(node string, times int, down, up time.Duration) {
	n := c.Node(node)
	var network sync.WaitGroup
	defer network.Wait()
	network.Go(func() {
		cut := time.Now()
		for range times {
			assert.NoError(c.t, n.Drop(bed.Everything, cut))
			assert.NoError(c.t, n.Pass(cut.Add(down)))
			cut = cut.Add(down + up)
		}
	})
	c.attendFor(time.Duration(times) * (down + up))
}

// expectOneVoteAfterReset waits for the reset of the last node, and begins the timeline with what
// "pvecm expected 1" runs.
func (c *attended) expectOneVoteAfterReset(node string) {
	c.attendUntil("the reset of "+node, func() bool { return c.resets > 0 })
	c.attendFor(10 * time.Second)
	c.begin()
	c.run(node, "corosync-quorumtool", "-e", "1")
}

func (c *attended) crashGuestOn(node string) {
	guest := c.guestsOn(node)[0]
	pid := c.process(guest)
	c.run(node, "kill", "-KILL", strconv.Itoa(pid))
	c.attendUntil("the restart of "+guest, func() bool { return c.process(guest) != pid })
}
