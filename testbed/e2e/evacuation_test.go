//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/hactl/timeline"
	"pveha/internal/ha"
	"pveha/testbed/e2e/bed"
)

// The nodes of an evacuation.
const emptied, receiver, bystander = "n1", "n2", "n3"

// inFlight is a migration at the moment of a power cut.
type inFlight struct {
	step bed.Step
	// The QEMUs of the guest then, "" for none, and the node that has its configuration.
	source, target, owner string
	// survives names the nodes whose loss must not cost the guest its memory.
	survives []string
}

// flights has a VM at every step. Of the other four, two move before them and two wait for a worker.
var flights = map[string]inFlight{
	"vm:102": {bed.StepLocked, "running", "", emptied, []string{receiver}},
	"vm:103": {bed.StepTransfer, "running", "inmigrate", emptied, []string{receiver}},
	"vm:104": {bed.StepTransferred, "postmigrate", "paused", emptied, nil},
	"vm:105": {bed.StepMoved, "postmigrate", "paused", receiver, []string{emptied}},
	"vm:106": {bed.StepResumed, "postmigrate", "running", receiver, []string{emptied}},
	"vm:107": {bed.StepEnded, "", "running", receiver, []string{emptied}},
}

// A node with ten VMs is emptied, and it or the target loses its power in the middle. All ten run
// again, once, with no command from the administrator.
func TestEvacuationLosesANode(t *testing.T) {
	t.Parallel()
	for name, e := range map[string]struct{ victim, master string }{
		"the source":           {emptied, bystander},
		"the target":           {receiver, bystander},
		"the source as master": {emptied, emptied},
		"the target as master": {receiver, receiver},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := fullNode(t, e.master)
			c.evacuateHalfway()

			cut := time.Now()
			c.Node(e.victim).PowerCut()
			for guest := range flights {
				require.NoError(t, c.Ledger.SetBehaviour(guest, ""))
			}
			c.awaitTidy("all run on the remaining nodes", func(place string) bool { return place != emptied && place != e.victim })
			t.Logf("MEASURED power cut of %s to ten running VMs and no remains: %.1f s", name, time.Since(cut).Seconds())
			starts := c.starts()
			for guest, count := range starts {
				require.LessOrEqual(t, count, 2, "starts of %s", guest)
				if slices.Contains(flights[guest].survives, e.victim) {
					require.Equal(t, 1, count, "starts of %s", guest)
				}
			}
			c.neverShows(bystander, timeline.Error)

			// Nothing is left that would keep a guest from another migration.
			require.NoError(t, c.Boot(e.victim))
			fired := map[string]time.Time{e.victim: c.Node(e.victim).WatchdogFired()} // its board ran out while it was off
			c.run(bystander, "ha-manager", "crm-command", "node-maintenance", "disable", emptied, "--wait", "--timeout", "3m")
			c.awaitTidy("all are back", func(place string) bool { return place == emptied })
			c.settle()
			require.Equal(t, starts, c.starts())
			for _, n := range c.Nodes() {
				require.Equal(t, fired[n.Name], n.WatchdogFired(), "%s was reset", n.Name)
			}
		})
	}
}

// fullNode returns a cluster in which one node has ten VMs, and a rule that sends them all to the receiver.
func fullNode(t *testing.T, master string) *cluster {
	t.Helper()
	c := bootCluster(t, fmt.Sprint("max_workers: ", len(flights)))
	crms := func(verb string) {
		for _, name := range names {
			if name != master {
				c.run(name, "systemctl", verb, "pve-ha-crm")
			}
		}
	}
	places := map[string]string{}
	for i := range 10 {
		places[fmt.Sprintf("vm:%d", 100+i)] = emptied
	}
	crms("stop")
	c.start(places)
	crms("start")
	c.run(master, "ha-manager", "rules", "add", "node-affinity", "home",
		"--resources", strings.Join(c.guests, ","), "--nodes", emptied+":2,"+receiver+":1")
	c.awaitRefreshes()
	require.Equal(t, master, c.master())
	return c
}

// evacuateHalfway begins to empty the node, and returns when the migrations stand as flights has them.
func (c *cluster) evacuateHalfway() {
	for guest, f := range flights {
		require.NoError(c.t, c.Ledger.SetBehaviour(guest, bed.HaltAt(f.step)))
	}
	c.run(bystander, "ha-manager", "crm-command", "node-maintenance", "enable", emptied)
	for guest, f := range flights {
		c.eventually(fmt.Sprintf("%s is at the step %q", guest, f.step), func() (bool, error) { return c.Ledger.Step(guest) == f.step, nil })
	}
	sources, err := c.Node(emptied).QEMUs()
	require.NoError(c.t, err)
	targets, err := c.Node(receiver).QEMUs()
	require.NoError(c.t, err)
	c.t.Logf("QEMUs on the source: %v, on the target: %v", sources, targets)
	for guest, f := range flights {
		require.Equal(c.t, []string{f.source, f.target}, []string{sources[guest], targets[guest]}, "the QEMUs of %s", guest)
		config, err := c.Node(bystander).Files().Read(configOf(f.owner, guest))
		require.NoError(c.t, err)
		require.Contains(c.t, string(config), "lock: migrate\n", guest)
	}
}

// awaitTidy waits until every guest runs on an allowed node, and nothing is left of a migration.
func (c *cluster) awaitTidy(what string, allowed func(place string) bool) {
	c.t.Helper()
	c.eventually(what, func() (bool, error) {
		c.judge()
		status, err := c.status()
		if err != nil {
			return false, err
		}
		for _, guest := range c.guests {
			require.NotEqual(c.t, ha.Error, status.ServiceStatus[ha.SID(guest)].State, guest)
			if place := c.place(guest); !allowed(place) {
				return false, fmt.Errorf("%s runs on %q", guest, place)
			}
			if err := c.astray(status, guest); err != nil {
				return false, err
			}
		}
		return true, c.remains()
	})
}

// remains returns the QEMUs that do not run a guest, and the locks in configurations.
func (c *cluster) remains() error {
	var found []error
	for _, n := range c.Nodes() {
		if !n.On() {
			continue
		}
		qemus, err := n.QEMUs()
		found = append(found, err)
		for _, guest := range slices.Sorted(maps.Keys(qemus)) {
			if qemus[guest] != "running" || c.place(guest) != n.Name {
				found = append(found, fmt.Errorf("%s has a QEMU of %s in the state %s", n.Name, guest, qemus[guest]))
			}
			if config, err := n.Files().Read(configOf(n.Name, guest)); err != nil || strings.Contains(string(config), "lock:") {
				found = append(found, errors.Join(fmt.Errorf("the configuration of %s on %s is %q", guest, n.Name, config), err))
			}
		}
	}
	return errors.Join(found...)
}
