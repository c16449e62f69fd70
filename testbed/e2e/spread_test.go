//go:build e2e

package e2e

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/whatif"
	"pveha/internal/ha"
)

// quietVariable is the environment variable with the seconds for which the master must make no move.
const quietVariable = "PVEHA_E2E_QUIET"

func (c *cluster) writeFile(name, text string) {
	c.t.Helper()
	files, err := c.files()
	require.NoError(c.t, err)
	require.NoError(c.t, files.Write(name, []byte(text)))
}

// places returns the node of each guest.
func (c *cluster) places() map[string]string {
	places := map[string]string{}
	for _, guest := range c.guests {
		places[guest] = c.place(guest)
	}
	return places
}

// shares returns how many of the guests run on each node that has any, the largest number first: "2-1".
func (c *cluster) shares(guests []string) string {
	counts := map[string]int{}
	for _, guest := range guests {
		counts[c.place(guest)]++
	}
	var parts []string
	for _, name := range names {
		if counts[name] > 0 {
			parts = append(parts, strconv.Itoa(counts[name]))
		}
	}
	slices.Sort(parts)
	slices.Reverse(parts)
	return strings.Join(parts, "-")
}

// awaitShares waits until the guests have these shares, and no guest moves.
func (c *cluster) awaitShares(guests []string, want string) {
	c.t.Helper()
	c.awaitStatus("the shares "+want, func(s *ha.ManagerStatus) bool { return c.allInPlace(s) && c.shares(guests) == want })
	c.judge()
}

func (c *cluster) allInPlace(s *ha.ManagerStatus) bool {
	return !slices.ContainsFunc(c.guests, func(guest string) bool { return c.astray(s, guest) != nil })
}

// predict returns the node of each guest after an event, according to "simulate".
func (c *cluster) predict(option, node string) map[string]string {
	c.t.Helper()
	out := c.run(other(node), "sh", "-c", fmt.Sprintf("ha-manager simulate --json %s %s; true", option, node)) // a problem sets the exit status
	var report whatif.Report
	require.NoError(c.t, json.Unmarshal([]byte(out), &report), out)
	places := c.places()
	for _, change := range report.Services {
		places[string(change.SID)] = change.To
	}
	return places
}

// emptiesAsPredicted checks that the guests leave a node for the targets that "simulate" and "explain" name. option is
// that of "simulate".
func (c *cluster) emptiesAsPredicted(option, node string) {
	c.t.Helper()
	first := c.guests[slices.IndexFunc(c.guests, func(guest string) bool { return c.place(guest) == node })]
	predicted, explained := c.predict(option, node), c.run(other(node), "ha-manager", "explain", first)
	if option == "--fail" {
		c.Node(node).PowerCut()
	} else {
		c.run(node, "ha-manager", "crm-command", "node-maintenance", "enable", node)
	}
	c.awaitStatus(node+" is empty", func(s *ha.ManagerStatus) bool {
		return c.allInPlace(s) && !slices.ContainsFunc(c.guests, func(guest string) bool { return s.ServiceStatus[ha.SID(guest)].Node == node })
	})
	c.judge()
	require.Equal(c.t, predicted, c.places())
	require.Contains(c.t, explained, fmt.Sprintf("the loss or maintenance of '%s': to '%s'", node, c.place(first)))
}

// staysQuiet checks that the master begins no move for a while, by the timestamps of its status.
func (c *cluster) staysQuiet() {
	c.t.Helper()
	seconds, err := strconv.Atoi(cmp.Or(os.Getenv(quietVariable), "90"))
	require.NoError(c.t, err, quietVariable)
	status, err := c.status()
	require.NoError(c.t, err)
	before, end := c.places(), status.Timestamp.Add(ha.Seconds(seconds))
	for now := status.Timestamp; now < end; {
		c.awaitStatus("the next round", func(s *ha.ManagerStatus) bool {
			for sid, service := range s.ServiceStatus {
				require.False(c.t, service.State.Moves(), "%s moves", sid)
				require.Empty(c.t, service.FailedMoves, sid)
			}
			isNext := s.Timestamp > now
			now = s.Timestamp
			return isNext
		})
	}
	require.Equal(c.t, before, c.places())
}

// replaysOwnRounds checks the recorded rounds of the master.
func (c *cluster) replaysOwnRounds(t *testing.T) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "master.history")
	c.run(c.master(), "ha-manager", "history", "--local", "--export", "/var/tmp/master.history")
	export, err := os.ReadFile(c.Node(c.master()).Disk("/var/tmp/master.history"))
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(file, export, 0o600))
	replays(t, file)
}

func TestSpreadOfThreeOnThree(t *testing.T) {
	t.Parallel()
	c := newCluster(t, map[string]string{"vm:100": "n1", "vm:101": "n2", "ct:200": "n3"})
	c.run("n1", "ha-manager", "policy", "add", "spread", "etcd", "--resources", "100,101,200")
	c.run("n2", "ha-manager", "simulate", "--each")

	c.emptiesAsPredicted("--maintenance", "n3")
	c.run("n3", "ha-manager", "crm-command", "node-maintenance", "disable", "n3")
	c.awaitShares(c.guests, "1-1-1")

	for _, node := range names {
		c.emptiesAsPredicted("--fail", node)
		require.Equal(t, "2-1", c.shares(c.guests))
		require.NoError(t, c.Boot(node))
		c.awaitShares(c.guests, "1-1-1")
		c.settle()
	}
}

// By load alone, both guests of the lost node would go to the node that has no guests outside the policy.
func TestSpreadOfSixOnThree(t *testing.T) {
	t.Parallel()
	members := []string{"vm:100", "vm:101", "vm:102", "vm:103", "vm:104", "vm:105"}
	c := newCluster(t, map[string]string{
		"vm:100": "n1", "vm:101": "n1", "vm:102": "n1", "vm:103": "n2", "vm:104": "n2", "vm:105": "n2",
		"vm:110": "n1", "vm:111": "n1", "vm:112": "n1",
	})
	c.writeFile("user.cfg", "pool:shop::110,111,112::\npool:shop/web::100,101,102,103,104,105::\n")
	c.run("n2", "ha-manager", "policy", "add", "spread", "web", "--pool", "shop/web")
	c.awaitShares(members, "2-2-2")
	c.historyShows(c.master(), "vm:100", "moved vm:100 n1>n3 (spread)")

	c.emptiesAsPredicted("--fail", "n3")
	require.Equal(t, "3-3", c.shares(members))
	require.NoError(t, c.Boot("n3"))
	c.awaitShares(members, "2-2-2")
	c.replaysOwnRounds(t)
}

func TestSpreadThatCannotBeEvenedOut(t *testing.T) {
	t.Parallel()
	c := newCluster(t, map[string]string{"vm:100": "n1", "vm:101": "n1", "vm:102": "n2", "vm:103": "n2"})
	c.writeFile("storage.cfg", "nfs: san\n\tserver 192.0.2.9\n\texport /vms\n\tcontent images\n\tnodes n1\n")
	for _, id := range []string{"100", "101"} {
		c.writeFile(configOf("n1", "vm:"+id), fmt.Sprintf("name: vm%[1]s\nscsi0: san:%[1]s/vm-%[1]s-disk-0.raw,size=8G\n", id))
	}
	c.run("n1", "ha-manager", "rules", "add", "node-affinity", "home", "--resources", "vm:102,vm:103", "--nodes", "n2", "--strict", "1")
	c.run("n1", "ha-manager", "policy", "add", "spread", "stored", "--resources", "100,101")
	c.run("n1", "ha-manager", "policy", "add", "spread", "ruled", "--resources", "102,103")
	c.staysQuiet()
	for guest, why := range map[string]string{"vm:100": "storage 'san' is not enabled there", "vm:102": "the rules do not allow that"} {
		explained := strings.Join(strings.Fields(c.run("n3", "ha-manager", "explain", guest)), " ")
		require.Regexp(t, "is uneven, and stays so for now: "+guest+" cannot go to 'n.': "+why, explained)
	}
}

// The load would be most even with both members on one node, because each other guest is as large as the two together.
func TestSpreadAndBalancingComeToRest(t *testing.T) {
	t.Parallel()
	c := bootCluster(t)
	for _, name := range names { // as pvestatd does
		require.NoError(t, c.Files.Node(name).IPC().SetStatus("kv/static-info", []byte(`{"cpus":8,"memory":8589934592}`)))
	}
	c.start(map[string]string{"vm:100": "n1", "vm:101": "n1", "vm:102": "n1", "vm:103": "n1"})
	for _, guest := range []string{"vm:102", "vm:103"} {
		c.writeFile(configOf("n1", guest), "cores: 2\nmemory: 1024\n")
	}
	members := []string{"vm:100", "vm:101"}
	c.run("n1", "ha-manager", "policy", "add", "spread", "web", "--resources", "100,101")
	c.writeFile("datacenter.cfg", "crs: ha=static,ha-auto-rebalance=1,ha-auto-rebalance-hold-duration=1,ha-auto-rebalance-threshold=0\n")
	c.awaitCRM("auto rebalance - ")
	c.awaitStatus("every node has a guest", func(s *ha.ManagerStatus) bool {
		return c.allInPlace(s) && c.shares(c.guests) == "2-1-1" && c.shares(members) == "1-1" && c.place("vm:102") != c.place("vm:103")
	})
	c.staysQuiet()
}
