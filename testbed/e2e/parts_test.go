//go:build e2e

package e2e

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/supervise"
	"pveha/node/notify"
)

// injectedFaults is the directory that daemons read if they were built with the tag "faults".
const injectedFaults = "/run/pve-ha-injected-faults/"

var supervisedDaemons = []string{"pve-ha-crm", "pve-ha-lrm"}

func faultyProgram(name string) string { return filepath.Join(os.Getenv(binVariable), "faults", name) }

// bootFaulty boots a cluster whose daemons accept injected faults, and whose notifications go to a file.
func bootFaulty(t *testing.T) *cluster {
	c := bootCluster(t)
	for _, n := range c.Nodes() {
		require.NoError(t, n.Layer().Write(notify.DefaultProgram, "#!/bin/sh\ncat >>/run/notified\n", 0o755))
		c.run(n.Name, "sh", "-c", "touch /run/notified; mkdir "+injectedFaults)
		c.run(n.Name, "systemctl", "start", "pve-ha-crm", "pve-ha-lrm")
		for _, name := range supervisedDaemons {
			require.NoError(t, os.Remove(n.Disk("usr/sbin/"+name)))
			require.NoError(t, n.Layer().Copy(faultyProgram(name), "usr/sbin/"+name))
			require.NoError(t, n.Layer().Copy("../../packaging/units/"+name+".service.conf", "etc/systemd/system/"+name+".service.d/packaged.conf"))
		}
		c.run(n.Name, "systemctl", "daemon-reload")
		c.run(n.Name, "systemctl", "restart", "pve-ha-crm", "pve-ha-lrm")
	}
	return c
}

func (c *cluster) inject(fault string, nodes ...string) {
	for _, node := range nodes {
		c.run(node, "touch", injectedFaults+fault)
	}
}

// timesNotified counts the notifications of a node whose subject begins with a text.
func (c *cluster) timesNotified(node, subject string) int {
	return strings.Count(c.run(node, "cat", "/run/notified"), `"subject":"`+subject)
}

// awaitOutput waits until a command prints a text, whatever its exit code is.
func (c *cluster) awaitOutput(node, text string, command ...string) {
	c.t.Helper()
	c.eventually(fmt.Sprintf("%v on %s prints %q", command, node, text), func() (bool, error) {
		out, _ := c.Node(node).Run(command...)
		return strings.Contains(out, text), nil
	})
}

func (c *cluster) requireNeverReset(nodes ...string) {
	c.t.Helper()
	for _, node := range nodes {
		c.run(node, "test", "-d", injectedFaults) // a boot empties /run
	}
}

func TestPartFailsAlone(t *testing.T) {
	t.Parallel()
	for _, part := range supervise.Parts() {
		if part.Class() == supervise.Essential {
			continue
		}
		for _, fault := range []string{"panic", "hang"} {
			t.Run(part.String()+"-"+fault, func(t *testing.T) {
				t.Parallel()
				failsAlone(t, part, part.String()+"."+fault)
			})
		}
	}
}

func failsAlone(t *testing.T, part supervise.Part, fault string) {
	c := bootFaulty(t)
	c.inject(fault, names...)
	c.start(spread)
	require.NoError(t, c.Node("n1").Files().Write("ha/go-policies.cfg", []byte("health: alive\n\tall 1\n")))
	for _, n := range c.Nodes() {
		require.NoError(t, n.IP("link add spare type bridge"))
	}
	c.awaitRefreshes()
	c.requireNeverReset(names...)

	victim, cut := c.master(), time.Now()
	c.Node(victim).PowerCut()
	c.elsewhere(guestOn(victim), victim, cut)
	c.settle()

	survivors := []string{other(victim), other(victim, other(victim))}
	affected := survivors
	if part == supervise.ClusterLog || part == supervise.Notifications { // only the master has had anything to send
		affected = []string{c.master()}
	}
	report := fmt.Sprintf("the part '%s' of ", part)
	for _, node := range affected {
		c.awaitOutput(node, report, "cat", "/run/notified")
		c.awaitOutput(node, report, "ha-manager", "doctor")
		c.awaitOutput(node, report, "journalctl", "--boot")
		if part != supervise.History {
			c.awaitOutput(node, report, "ha-manager", "history")
		}
	}
	for _, node := range survivors {
		for _, daemon := range supervisedDaemons {
			require.LessOrEqual(t, c.timesNotified(node, report+daemon), 1)
		}
	}

	c.run(affected[0], "rm", "-f", injectedFaults+part.String()+".panic") // a hang stays, and must not prevent the exit
	c.run(affected[0], "systemctl", "restart", "pve-ha-lrm")
	c.run(affected[0], "systemctl", "restart", "pve-ha-crm")
	c.settle()
	c.requireNeverReset(survivors...)
	for _, node := range survivors {
		require.NotContains(t, c.run(node, "cat", "/run/notified"), "has crashed")
		require.Equal(t, 1, c.starts()[guestOn(node)])
	}
}

// The tests of package supervise show for every essential part that its panic ends the process.
func TestEssentialPartCostsOnlyTheDaemon(t *testing.T) {
	t.Parallel()
	c := bootFaulty(t)
	c.start(spread)
	starts := c.starts()
	c.awaitOutput("n1", "HA OK", "ha-manager", "status", "--check")
	c.inject("store.panic", names...)
	for _, node := range names {
		c.awaitOutput(node, `"reduced":true`, "cat", "/run/pve-ha-lrm.defects")
		c.run(node, "rm", injectedFaults+"store.panic")
	}
	for _, node := range names {
		c.awaitOutput(node, "has crashed and was started again: panic: injected fault in store", "cat", "/run/notified")
		c.awaitOutput(node, "supervise.injectFault", "sh", "-c", "cat /var/lib/pve-ha/crashes/pve-ha-lrm-*.trace")
		c.awaitOutput(node, "pve-ha-lrm has failed repeatedly", "ha-manager", "doctor")
		c.awaitOutput(node, "daemon-part: n1, n2, n3", "ha-manager", "status", "--check")
		c.awaitOutput(node, "daemon-crash-loop: n1, n2, n3", "ha-manager", "status", "--check")
		c.awaitOutput(node, `"daemon-crashed"`, "ha-manager", "metrics", "--json")
		c.awaitOutput(node, "runs without its optional parts", "ha-manager", "history")
	}
	c.awaitRefreshes()
	require.Equal(t, starts, c.starts())

	cut := time.Now()
	c.Node("n3").PowerCut()
	c.elsewhere(guestOn("n3"), "n3", cut)
	c.run("n1", "systemctl", "restart", "pve-ha-lrm")
	c.settle()
	require.NotContains(t, c.run("n1", "cat", "/run/pve-ha-lrm.defects"), "reduced")
	c.requireNeverReset("n1", "n2")
}

func TestRoundsKeepFailing(t *testing.T) {
	t.Parallel()
	c := bootFaulty(t)
	c.start(spread)
	starts, first := c.starts(), c.master()
	c.inject("rounds.panic", first)
	c.eventually("another master", func() (bool, error) { return c.master() != first, nil })
	c.awaitOutput(first, "It leaves the manager lock to another node", "cat", "/run/notified")
	c.awaitOutput(first, "was started again: panic: its rounds keep failing", "cat", "/run/notified")
	c.awaitOutput(first, "daemon-rounds", "ha-manager", "doctor")
	require.Equal(t, starts, c.starts())

	// The fault comes at the end of each round. Masters that all have it take turns, and still recover a node.
	c.inject("rounds.panic", names...)
	victim, cut := other(first, c.master()), time.Now()
	c.Node(victim).PowerCut()
	c.elsewhere(guestOn(victim), victim, cut)
	c.awaitOutput(first, "the rounds of pve-ha-lrm", "cat", "/run/notified")
	require.Equal(t, 2, c.timesNotified(first, "the rounds of pve-ha-crm"), "the first time, and for its optional parts")
	c.requireNeverReset(first, other(first, victim))
	c.judge()
}

func TestOrdinaryDaemonsAcceptNoFaults(t *testing.T) {
	hasHook := func(path string) bool {
		program, err := os.ReadFile(path)
		require.NoError(t, err)
		return bytes.Contains(program, []byte(injectedFaults))
	}
	for _, name := range supervisedDaemons {
		require.True(t, hasHook(faultyProgram(name)))
		require.False(t, hasHook(filepath.Join(os.Getenv(binVariable), name)))
	}
}
