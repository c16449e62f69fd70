//go:build e2e

package storage

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/wizard"
)

func TestVMsLeaveANodeWithoutItsStorageNetwork(t *testing.T) {
	t.Parallel()
	c := newCluster(t, setup{
		storages: []storage{librbd, iscsi},
		guests: []*guest{
			{id: 100, storage: librbd, busy: true},
			{id: 101, storage: librbd, noIOThread: true},
			{id: 102, storage: iscsi, busy: true},
			{id: 103, storage: iscsi, noIOThread: true},
		},
	})
	c.addPolicy()
	c.awaitAllClear()

	cut := time.Now()
	require.NoError(t, c.storageNetwork.Cut(c.Node(victim)))
	for _, g := range c.guests {
		c.measure(cut, c.awaitRestartElsewhere(g), "from the cut until %s (%s, busy: %t) runs elsewhere", g.sid(), definitions[g.storage][0], g.busy)
	}
	c.settle(c.guests...)
	require.NotContains(t, c.run(victim, "ps", "-e", "-o", "args"), "/usr/bin/kvm")

	// TCP repeats what is unsent at least every two minutes.
	require.NoError(t, c.storageNetwork.Mend(c.Node(victim)))
	watch(func() {
		for _, g := range c.guests {
			c.requireOneRestartElsewhere(g)
		}
	})
	c.awaitLife(c.guests...)
	for _, g := range c.guests {
		c.requireNoLateWrite(g)
	}
	c.awaitAllClear()
}

// Nothing is known of its disk, and it does not miss it.
func TestIdleVMWithAnIOThreadIsLeftAlone(t *testing.T) {
	t.Parallel()
	c := cephCluster(t)
	busy, idle := c.guests[0], c.guests[1]
	require.NoError(t, c.storageNetwork.Cut(c.Node(victim)))
	c.awaitRestartElsewhere(busy)
	c.awaitNotMoved(idle)
	require.NotContains(t, c.conditions(victim).Disks, idle.sid())
	c.awaitLife(c.guests...)

	require.NoError(t, c.storageNetwork.Mend(c.Node(victim)))
	c.awaitAllClear()
	c.requireNoAction(idle)
}

func TestStandbyNodeWithoutCephIsReported(t *testing.T) {
	t.Parallel()
	const standby = "n2"
	c := cephCluster(t)
	namesBoth := func(text string) bool {
		return strings.Contains(text, standby) && strings.Contains(text, fmt.Sprintf("'%s'", librbd))
	}

	require.NoError(t, c.storageNetwork.Cut(c.Node(standby)))
	c.awaitFailed(standby, librbd)
	c.eventually("the check and doctor warn of the node and its storage", func() (bool, error) {
		time.Sleep(time.Second) // each poll starts two programs
		check, findings := c.ask(spare, "status", "--check"), c.doctor(spare)
		if !strings.HasPrefix(check, "HA WARNING") || !namesBoth(check) {
			return false, errors.New(check)
		}
		if !slices.ContainsFunc(findings, func(f finding) bool { return f.Severity == "warning" && namesBoth(f.Text) }) {
			return false, fmt.Errorf("doctor finds %+v", findings)
		}
		return true, nil
	})

	require.NoError(t, c.storageNetwork.Mend(c.Node(standby)))
	c.awaitAllClear()
	c.requireNoAction(c.guests...)
}

// The other tests rely on this: a second copy of a VM shows in its heartbeats and on its disk.
func TestSecondCopyIsNoticed(t *testing.T) {
	t.Parallel()
	vm := &guest{id: 100, storage: sharedDir, busy: true}
	c := newCluster(t, setup{storages: []storage{sharedDir}, guests: []*guest{vm}})
	c.guests = nil // the checks at the end would fail
	second := []string{"systemd-run", "/usr/bin/kvm", "-id", "100", "-nodefaults", "-display", "none", "-m", "32", "-accel", "tcg"}
	c.run(spare, append(second, wizard.Drive("file=/srv/shared/"+vm.imageName())...)...)
	c.eventually("the heartbeats of both copies alternate", func() (bool, error) {
		runs, _ := vm.history()
		return len(runs) > 2 && runs[1] == run{2, spare} && runs[2] == run{1, victim}, nil
	})
	c.eventually("the first copy has written after the second began", func() (bool, error) {
		records := c.records(vm)
		return records[1].Found != 0 && records[0].Counter > records[1].Found, nil
	})
}
