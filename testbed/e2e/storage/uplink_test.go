//go:build e2e

package storage

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/testbed/e2e/bed"
)

func TestGuestsLeaveANodeWhoseAddressIsOnTheLostBridge(t *testing.T) {
	t.Parallel()
	vm := &guest{id: 100, storage: librbd, busy: true}
	container := &guest{id: 200, storage: sharedDir, busy: true, container: true}
	bound := &guest{id: 101, storage: local, busy: true}
	c := newCluster(t, setup{storages: []storage{librbd, sharedDir, local}, guests: []*guest{vm, container, bound}})
	c.addPolicy()

	cut := time.Now()
	require.NoError(t, c.Node(victim).Link(false))
	c.measure(cut, c.awaitRestartElsewhere(container), "from the loss of the uplink until the container runs elsewhere")
	c.measure(cut, c.awaitRestartElsewhere(vm), "from the loss of the uplink until the VM runs elsewhere")
	c.awaitNotMoved(bound)
	watch(func() {
		c.requireOneRestartElsewhere(vm)
		c.requireOneRestartElsewhere(container)
		c.requireUntouched(bound)
	})
	c.awaitLife(c.guests...)
	c.settle(c.guests...)
	c.requireNoLateWrite(vm)
	require.EqualValues(t, 1, c.records(vm)[0].Clean, "the VM reached its disk, and must have been shut down")
}

// checkSSH asks guest-action whether the victim could migrate a guest to the spare node.
func (c *cluster) checkSSH(kind, id string) (string, error) {
	return c.Node(victim).Run(bed.ActionProgram, "check-ssh", kind, id, "node="+victim, "target="+spare)
}

// The check must agree with the migration that it predicts.
func TestSSHCheck(t *testing.T) {
	t.Parallel()
	vm := &guest{id: 100, storage: sharedDir, busy: true}
	container := &guest{id: 200, storage: sharedDir, container: true}
	c := newCluster(t, setup{storages: []storage{sharedDir}, guests: []*guest{vm, container}})
	awaitPossible := func() {
		t.Helper()
		for kind, id := range map[string]string{"vm": "100", "ct": "200"} {
			c.eventually("ssh works for the "+kind, func() (bool, error) {
				out, err := c.checkSSH(kind, id)
				if err != nil {
					require.ErrorContains(t, err, "exit status 1", "the check was not made")
					return false, err
				}
				require.Contains(t, out, "done OK\n")
				return true, nil
			})
		}
	}
	requireImpossible := func(why string) {
		t.Helper()
		out, err := c.checkSSH("vm", "100")
		require.ErrorContains(t, err, "exit status 1", why)
		require.Regexp(t, `(?m)^error .*ssh: connect to host`, out, why)
		out, _ = c.Node(victim).Run(bed.ActionProgram, "migrate", "vm", "100", "node="+victim, "target="+spare, "online=1")
		require.Regexp(t, `(?m)^done .*(migration aborted|ssh.* failed)`, out, why)
	}

	for _, datacenter := range []string{"", "migration: secure,network=" + migrationNetwork + "\n"} {
		c.write("datacenter.cfg", datacenter)
		awaitPossible()
		require.NoError(t, c.Node(victim).Link(false))
		requireImpossible("the node's address is cut off, with " + datacenter)
		require.NoError(t, c.Node(victim).Link(true))
		awaitPossible()
	}
	require.NoError(t, c.storageNetwork.Cut(c.Node(victim)))
	requireImpossible("the migration network is cut off")
	require.NoError(t, c.storageNetwork.Mend(c.Node(victim)))
	awaitPossible()

	c.run(spare, "ha-manager", "migrate", vm.sid(), spare)
	c.run(spare, "ha-manager", "migrate", container.sid(), spare)
	c.awaitRestartElsewhere(container)
	c.eventually("the VM was migrated live", func() (bool, error) {
		runs, _ := vm.history()
		return len(runs) > 1, nil
	})
	c.settle(c.guests...)
	c.awaitLife(c.guests...)
	runs, _ := vm.history()
	require.Equal(t, []run{{1, victim}, {1, spare}}, runs)
}
