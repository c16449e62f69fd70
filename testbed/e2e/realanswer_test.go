//go:build e2e && real

package e2e

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/doctor"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/e2e/bed"
)

// newProtected boots three nodes, of which n3 has no guest, and waits until they are protected.
func newProtected(t *testing.T) *drainCluster {
	t.Helper()
	setup := drainSetup{nodes: names, inHA: map[string]string{"vm:101": "n1", "vm:102": "n2"}}
	c := setup.applyTo(bootReal(t, bed.Real{Nodes: names, Prepare: installPvesh}))
	c.awaitAnswer("protected", isProtected, names...)
	return c
}

// diagnosis is a part of the output of doctor.
type diagnosis struct {
	Protection doctor.Protection
	Findings   []doctor.Finding
}

func isProtected(d diagnosis) bool { return d.Protection.State == doctor.Protected }

func (d diagnosis) finds(check, node string) bool {
	return slices.ContainsFunc(d.Findings, func(f doctor.Finding) bool { return f.Check == check && slices.Contains(f.Nodes, node) })
}

// awaitAnswer waits until doctor gives an answer on each of the nodes.
func (c *drainCluster) awaitAnswer(what string, wanted func(diagnosis) bool, nodes ...string) {
	c.t.Helper()
	for _, node := range nodes {
		c.eventually(what+" on "+node, func() (bool, error) {
			out := c.run(node, "sh", "-c", "ha-manager doctor --json 2>/dev/null || true")
			var d diagnosis
			if err := json.Unmarshal([]byte(out), &d); err != nil || !wanted(d) {
				return false, fmt.Errorf("doctor says: %s", out)
			}
			c.t.Logf("%s: %s", node, d.Protection.Headline())
			return true, nil
		})
	}
}

func (c *drainCluster) requirePluginAlarm(node string) {
	c.t.Helper()
	out, err := c.manager(node, "status --check")
	require.Error(c.t, err, out)
	require.Regexp(c.t, "HA (WARNING|CRITICAL)", out)
}

func TestRealNoStandbyCRM(t *testing.T) {
	t.Parallel()
	c := newProtected(t)
	master, others := c.master(), []string{c.pick(false, 0), c.pick(false, 1)}
	for _, node := range others {
		c.run(node, "systemctl", "stop", "pve-ha-crm")
	}
	lacksSuccessor := func(d diagnosis) bool {
		return slices.ContainsFunc(d.Protection.Losses, func(l doctor.NodeLoss) bool { return l.Node == master && l.Kind == "no-master" })
	}
	c.awaitAnswer("the loss of the master is not survived", lacksSuccessor, names...)
	c.requirePluginAlarm(master)

	for _, node := range others {
		c.run(node, "systemctl", "start", "pve-ha-crm")
	}
	c.awaitAnswer("protected", isProtected, names...)
}

// The emptiest node has no multiplexer. All nodes must know that, and the guest of a lost node must go elsewhere.
func TestRealEmptyNodeWithoutMultiplexer(t *testing.T) {
	t.Parallel()
	const empty, lost, survivor, guest = "n3", "n2", "n1", "vm:102"
	c := newProtected(t)
	c.run(empty, "systemctl", "stop", "pve-ha-lrm", "pve-ha-crm")
	c.eventually("another master", func() (bool, error) { return c.master() != empty, nil })
	c.run(empty, "sh", "-ec", "systemctl mask --runtime --now watchdog-mux; systemctl start pve-ha-lrm pve-ha-crm")
	c.awaitAnswer("the finding of "+empty, func(d diagnosis) bool { return d.finds("daemon-down", empty) && !isProtected(d) }, names...)
	c.requirePluginAlarm(survivor)

	var status struct {
		Fitness struct{ Report ha.NodeReport }
	}
	require.NoError(t, json.Unmarshal([]byte(c.read(store.LRMStatusFile(empty))), &status))
	isPublished := slices.ContainsFunc(status.Fitness.Report.Findings, func(f ha.NodeFinding) bool { return f.Check == "daemon-down" })
	require.True(t, isPublished, "%+v", status)

	c.Node(lost).PowerCut()
	c.eventually("the recovery", func() (bool, error) { return c.place(guest) == survivor, nil })
}

// The relocation stalls after it has shut the guest down.
func TestRealRelocationDoesNotHideADownGuest(t *testing.T) {
	t.Parallel()
	const guest = "vm:102"
	c := newProtected(t)
	require.NoError(t, c.Ledger.SetBehaviour(guest, bed.HaltAt(bed.StepLocked)))
	c.succeeds("n1", "relocate "+guest+" n1")
	c.eventually("the guest is stopped", func() (bool, error) { return c.place(guest) == "", nil })
	isDown := func(d diagnosis) bool { return slices.Contains(d.Protection.Down, guest) && !isProtected(d) }
	c.awaitAnswer("the guest is down", isDown, names...)
	state, err := c.state(guest)
	require.NoError(t, err)
	require.Equal(t, ha.Relocate, state)
	c.requirePluginAlarm("n1")

	require.NoError(t, c.Ledger.SetBehaviour(guest, ""))
	c.awaitAnswer("protected", isProtected, names...)
	require.Equal(t, "n1", c.place(guest))
}
