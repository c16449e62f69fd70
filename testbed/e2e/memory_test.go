//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// memoryUsage is what nodes of 64 GiB use by themselves and what running guests use, in GiB.
type memoryUsage struct{ nodes, guests map[string]int }

// publishUsage sends the lines of each running node with the columns and in the order of pvestatd (pve-manager,
// Service/pvestatd.pm), dated back by age. Every guest has a limit of 128 GiB.
func (c *cluster) publishUsage(u memoryUsage, age time.Duration) {
	now := time.Now().Add(-age).Unix()
	for _, n := range c.Nodes() {
		if !n.On() {
			continue
		}
		send := func(key, row string) {
			_ = c.Files.Node(n.Name).IPC().SetStatus("rrd/"+key, []byte(row+"\x00")) // the node may have just lost its power
		}
		used := u.nodes[n.Name]
		here := slices.DeleteFunc(slices.Clone(c.guests), func(guest string) bool {
			place, _ := c.Ledger.Place(guest) // judge reports a guest that runs twice
			return place != n.Name
		})
		for _, guest := range here {
			used += u.guests[guest]
		}
		send("pve-node-9.0/"+n.Name, fmt.Sprintf("3600::%d:0.5:16:0.05:0:%d:%d", now, 64<<30, used<<30))
		for _, guest := range here {
			send("pve-vm-9.0/"+ha.SID(guest).Name(), fmt.Sprintf("60:guest:running:0:%d:1:0.05:%d:%d", now, 128<<30, u.guests[guest]<<30))
		}
	}
}

// usageCaches is longer than pmxcfs and the master together keep the usage data, which is two seconds each.
const usageCaches = 5 * time.Second

// reportUsage publishes the usage now and every ten seconds, until stop is called or the test ends.
func (c *cluster) reportUsage(u memoryUsage, age time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	done := make(chan struct{})
	c.publishUsage(u, age)
	go func() {
		defer close(done)
		for {
			select {
			case <-time.After(10 * time.Second):
				c.publishUsage(u, age)
			case <-ctx.Done():
				return
			}
		}
	}()
	stop = func() {
		cancel()
		<-done
	}
	c.t.Cleanup(stop)
	time.Sleep(usageCaches)
	return stop
}

// Unless memory decides, the guests of n3 go to n1, which has the fewest.
func TestMemoryOfTheTarget(t *testing.T) {
	t.Parallel()
	c := newCluster(t, map[string]string{"vm:100": "n3", "vm:101": "n2", "vm:102": "n2", "vm:103": "n2", "ct:200": "n3"})
	c.writeFile(configOf("n3", "ct:200"), "hostname: ct200\nmemory: 131072\n")
	before := c.places()
	guests := map[string]int{"ct:200": 1, "vm:100": 24}
	oneIsFull := memoryUsage{map[string]int{"n1": 50, "n2": 2}, guests}
	for _, step := range []struct {
		name  string
		usage memoryUsage
		age   time.Duration
		want  string
	}{
		{"pvestatd is dead", oneIsFull, 2 * time.Minute, "n1"},
		{"no node has room", memoryUsage{map[string]int{"n1": 50, "n2": 45}, guests}, 0, "n1"},
		{"one node has room", oneIsFull, 0, "n2"},
	} {
		stop := c.reportUsage(step.usage, step.age)
		c.emptiesAsPredicted("--maintenance", "n3")
		require.Equal(t, step.want, c.place("vm:100"), step.name)
		require.Equal(t, "n1", c.place("ct:200"), "%s: the limit of a container does not count", step.name)
		c.run("n3", "ha-manager", "crm-command", "node-maintenance", "disable", "n3")
		c.awaitStatus("the return", func(s *ha.ManagerStatus) bool { return c.allInPlace(s) && maps.Equal(before, c.places()) })
		stop()
	}

	c.reportUsage(oneIsFull, 0)
	c.emptiesAsPredicted("--fail", "n3")
	require.Equal(t, "n2", c.place("vm:100"))
	require.Contains(t, strings.Join(strings.Fields(c.run(c.master(), "ha-manager", "history", "--local", "vm:100")), " "), "which had enough free memory")
	c.replaysOwnRounds(t)
}

// By their number, five guests would go to n1, which has room for three.
func TestMemoryForTenGuestsOfALostNode(t *testing.T) {
	t.Parallel()
	places, usage := map[string]string{}, memoryUsage{map[string]int{"n1": 44, "n2": 2}, map[string]int{}}
	for id := 100; id < 110; id++ {
		guest := fmt.Sprint("vm:", id)
		places[guest], usage.guests[guest] = "n3", 6
	}
	c := newCluster(t, places)
	c.reportUsage(usage, 0)
	c.emptiesAsPredicted("--fail", "n3")
	onN1 := slices.DeleteFunc(slices.Clone(c.guests), func(guest string) bool { return c.place(guest) != "n1" })
	require.Len(t, onN1, 3)
}
