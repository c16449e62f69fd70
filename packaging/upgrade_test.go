//go:build deb

package packaging

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/e2e/bed"
)

// The environment variables with the commits of some releases, which the Makefile sets, and
// the version that their packages get here.
const (
	lastReleaseVariable     = "PVEHA_LAST_RELEASE"
	oldestReleaseVariable   = "PVEHA_OLDEST_RELEASE"
	unsealedReleaseVariable = "PVEHA_UNSEALED_RELEASE" // the last one without pve-ha-seal.service
	releaseVersion          = "0.8.0"
)

// buildRelease builds the package of a release from the history of this repository.
func buildRelease(t *testing.T, commit string) []byte {
	t.Helper()
	source, out := t.TempDir(), t.TempDir()
	cmd := exec.CommandContext(t.Context(), "sh", "-ec",
		`git clone -q .. "$1"; cd "$1"; git checkout -q "$2"; packaging/build.sh "$3"`, "sh", source, commit, architecture())
	cmd.Env = append(os.Environ(), "OUT="+out, "VERSION="+releaseVersion)
	said, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", said)
	deb, err := os.ReadFile(filepath.Join(out, filepath.Base(nativeFile(releaseVersion))))
	require.NoError(t, err)
	return deb
}

func TestRollingUpgrade(t *testing.T) {
	rollingUpgrade(t, os.Getenv(lastReleaseVariable), func(c *cluster, old string, upgraded []string, _ bool) {
		c.movesWithOption(upgraded[0], old)
	})
}

// All nodes are upgraded from the last release, one after the other, and then downgraded again.
func TestRollingUpgradeAndBack(t *testing.T) {
	deb := buildRelease(t, os.Getenv(lastReleaseVariable))
	t.Parallel()
	nodes := []string{"n1", "n2", "n3"}
	c := newCluster(t, nodes, map[string]string{"vm:100": "n1", "vm:101": "n2", "ct:200": "n3"})
	for _, n := range nodes {
		require.NoError(t, os.WriteFile(c.Node(n).Disk("/root/last.deb"), deb, 0o600))
	}
	w := watch(c)
	for _, step := range []struct{ file, version string }{
		{"/root/last.deb", releaseVersion}, {nativeFile(secondNative), secondNative}, {"/root/last.deb", releaseVersion},
	} {
		for _, n := range nodes {
			require.Contains(t, c.run(n, "dpkg", "-i", step.file), "the go stack runs on this node\n")
			c.settle()
			for _, unit := range []string{"pve-ha-crm", "pve-ha-lrm"} {
				require.Contains(t, c.shell(n, "/proc/$(systemctl show -p MainPID --value "+unit+")/exe --version"), step.version)
			}
		}
		c.awaitProtection()
	}
	w.end()
	require.Empty(t, w.problems)
	_, foreign := c.foreignLocks()
	require.Empty(t, foreign)
	c.judge()
}

// The oldest release knows neither the key "proofs" nor the options of a move.
func TestUpgradeFromTheOldestRelease(t *testing.T) {
	rollingUpgrade(t, os.Getenv(oldestReleaseVariable), func(c *cluster, old string, upgraded []string, newMaster bool) {
		require.Equal(c.t, newMaster, c.activeMaster().TracksProtection())
		if newMaster {
			c.movesAndWaits(old, upgraded[0], upgraded[1])
		} else {
			c.movesWithoutOption(upgraded[0], old)
		}
	})
}

// Halfway through an upgrade from a release a node loses its network. Its guest is
// recovered once, whichever release the master has. The node has the other one, or is the master.
// Before that, move takes guests from one release to the other and back.
func rollingUpgrade(t *testing.T, commit string, move func(c *cluster, old string, upgraded []string, newMaster bool)) {
	deb := buildRelease(t, commit) // before the other tests run, which a busy machine would disturb
	t.Parallel()
	for name, test := range map[string]struct{ newMaster, masterFails bool }{
		"old master":       {},
		"new master":       {newMaster: true},
		"old master fails": {masterFails: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			nodes := []string{"n1", "n2", "n3"}
			c := newCluster(t, nodes, map[string]string{"vm:100": "n1", "vm:101": "n2", "vm:102": "n3"})
			for _, n := range nodes {
				require.NoError(t, os.WriteFile(c.Node(n).Disk("/root/last.deb"), deb, 0o600))
				c.run(n, "dpkg", "-i", "/root/last.deb")
				c.settle()
			}
			old := c.activeMaster().MasterNode
			upgraded := slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return n == old })
			for _, n := range upgraded {
				c.run(n, "dpkg", "-i", nativeFile(secondNative))
				c.settle()
			}
			victim := upgraded[0]
			if test.newMaster || test.masterFails {
				victim = old
			}
			if test.newMaster {
				c.run(old, "systemctl", "stop", "pve-ha-crm")
				c.eventually("an upgraded master", func() (bool, error) {
					status, err := c.status()
					return err == nil && status.MasterNode != old, err
				})
				c.awaitProtection()
				c.run(old, "systemctl", "start", "pve-ha-crm")
			}
			require.Equal(t, test.newMaster, c.activeMaster().MasterNode != old)
			if !test.masterFails {
				move(c, old, upgraded, test.newMaster)
			}
			c.judge()

			c.loses(victim)
			c.run(old, "dpkg", "-i", nativeFile(secondNative))
			c.settle()
			c.awaitProtection()
		})
	}
}

// activeMaster returns the manager status once a master has written it anew, and knows that
// every guest runs.
func (c *cluster) activeMaster() (status *ha.ManagerStatus) {
	c.t.Helper()
	first, err := c.status()
	require.NoError(c.t, err)
	c.eventually("a master", func() (bool, error) {
		if status, err = c.status(); err != nil {
			return false, err
		}
		starting := slices.ContainsFunc(slices.Collect(maps.Values(status.ServiceStatus)), func(s *ha.ServiceStatus) bool { return !s.Running })
		return status.Timestamp > first.Timestamp && !starting, nil
	})
	return status
}

// awaitProtection waits until a master of this release has every service protected.
func (c *cluster) awaitProtection() {
	c.t.Helper()
	c.eventually("guarded services", func() (bool, error) {
		status, err := c.status()
		unprotected := func(guest string) bool { return !status.IsProtected(ha.SID(guest)) }
		return err == nil && !slices.ContainsFunc(slices.Collect(maps.Keys(c.places)), unprotected), err
	})
}

// standInForAPI replaces the program that acts on guests: that of the package needs the API of
// Proxmox VE.
func (c *cluster) standInForAPI() {
	c.t.Helper()
	for _, n := range c.Nodes() {
		c.shell(n.Name, "mkdir -p "+filepath.Dir(bed.ActionProgram)+" && cp --remove-destination /usr/lib/standin "+bed.ActionProgram)
	}
}

// guestOn returns the only guest of a node.
func (c *cluster) guestOn(node string) string {
	c.t.Helper()
	guests := slices.DeleteFunc(slices.Collect(maps.Keys(c.places)), func(guest string) bool { return c.places[guest] != node })
	require.Len(c.t, guests, 1)
	return guests[0]
}

// arrives waits until a guest runs on another node.
func (c *cluster) arrives(guest, node string) {
	c.t.Helper()
	c.places[guest] = node
	c.settle()
	place, err := c.Ledger.Place(guest)
	require.NoError(c.t, err)
	require.Equal(c.t, node, place, guest)
}

// movesWithOption moves the guest of an upgraded node as the web interface does, and back. The option
// must reach the API under both releases.
func (c *cluster) movesWithOption(node, old string) {
	c.t.Helper()
	c.standInForAPI()
	guest := c.guestOn(node)
	for i, target := range []string{old, node} {
		c.migratesSilently(c.places[guest], guest, target, "--with-conntrack-state", "1")
		c.arrives(guest, target)
		require.Len(c.t, c.optionsUsed(), i+1)
	}
	c.awaitProtection()
}

// movesWithoutOption moves the guest of an upgraded node as the web interface does, and back. The
// master is of the oldest release, although the packages of its node know the option.
func (c *cluster) movesWithoutOption(node, master string) {
	c.t.Helper()
	c.standInForAPI()
	guest := c.guestOn(node)
	out := c.run(node, "ha-manager", "migrate", guest, master, "--with-conntrack-state", "1")
	require.Contains(c.t, out, "with-conntrack-state", "the option that was left out")
	c.arrives(guest, master)
	require.Empty(c.t, c.optionsUsed())
	journal := c.journal(master, "pve-ha-crm")
	require.Contains(c.t, journal, "got crm command: migrate "+guest+" "+master+"\n")
	require.NotContains(c.t, journal, "unable to parse")
	c.migratesSilently(node, guest, node)
	c.arrives(guest, node)
}

// waitsForLock is printed by ha-manager, as by the Perl command, when it has to wait for the lock of the configuration.
// The master takes that lock in its rounds.
const waitsForLock = "trying to acquire cfs lock 'domain-ha' ..."

// migratesSilently requests a migration on a node, and expects no warning.
func (c *cluster) migratesSilently(node string, args ...string) {
	c.t.Helper()
	out := c.run(node, append([]string{"ha-manager", "migrate"}, args...)...)
	require.Empty(c.t, strings.TrimSpace(strings.ReplaceAll(out, waitsForLock, "")))
}

// movesAndWaits orders a second move with options while the guest still leaves the node that has
// the oldest release. That release cannot read an entry whose command has three parts, and its LRM
// would not protect the guest.
func (c *cluster) movesAndWaits(old, first, second string) {
	c.t.Helper()
	c.standInForAPI()
	guest := c.guestOn(old)
	entry := func(what string, is func(jsonObject) bool) (found jsonObject) {
		c.eventually(what, func() (bool, error) {
			_, services, err := c.rawStatus()
			found = services[guest]
			return err == nil && is(found), err
		})
		return found
	}
	// The first move lasts as long as the lock of an earlier action on the guest is held.
	lock := "/run/pve-ha-lrm/guests/" + strings.ReplaceAll(guest, ":", "-") + ".action"
	c.shell(old, "systemd-run --unit earlier-action flock "+lock+" sleep infinity; while flock -n "+lock+" true; do sleep 0.1; done")
	c.run(second, "ha-manager", "migrate", guest, first, "--with-conntrack-state", "1")
	entry("the first move", func(e jsonObject) bool { return string(e["state"]) == `"migrate"` })
	c.run(second, "ha-manager", "migrate", guest, second, "--with-conntrack-state", "1")
	waiting := entry("the second move", func(e jsonObject) bool { return e["cmd"] != nil })
	listing := c.run(old, "ha-manager", "status")
	c.run(old, "systemctl", "stop", "earlier-action")

	require.Equal(c.t, `["migrate","`+second+`"]`, string(waiting["cmd"]))
	require.Contains(c.t, listing, "service "+guest+" ("+old+", migrate)\n")
	c.arrives(guest, first) // a change of state drops the waiting command
	c.run(first, "ha-manager", "migrate", guest, old, "--with-conntrack-state", "1")
	c.arrives(guest, old)
	c.awaitProtection()
}

// loses cuts a node off until its guests run elsewhere, and then brings it back.
func (c *cluster) loses(node string) {
	c.t.Helper()
	c.standInForAPI()
	require.NoError(c.t, c.Cut(node))
	for guest, place := range c.places {
		c.eventually(guest+" on another node than "+node, func() (bool, error) {
			now, err := c.Ledger.Place(guest)
			c.places[guest] = now
			return now != "" && now != node, err
		})
		starts, err := c.Ledger.Starts(guest)
		require.NoError(c.t, err)
		require.Equal(c.t, map[bool]int{false: 1, true: 2}[place == node], starts, guest)
	}
	require.NotZero(c.t, c.Node(node).WatchdogFired())
	require.NoError(c.t, c.Mend(node))
	require.NoError(c.t, c.Boot(node))
	c.eventually("the return of "+node, func() (bool, error) {
		status, err := c.status()
		return err == nil && status.NodeStatus[node] == ha.NodeOnline, err
	})
	c.settle()
	require.NoError(c.t, c.Ledger.Verify())
}
