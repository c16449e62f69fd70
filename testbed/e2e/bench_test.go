//go:build e2e

package e2e

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/testbed/e2e/bed"
)

const (
	// samples is how often a reaction time is measured.
	samples = 10
	// window is how long the daemons are measured after the cluster has settled.
	window    = time.Minute
	quietTime = 20 * time.Second
	// loadGuests is the number of additional guests under load, and loadPause the time
	// between two orders. Each guest gets two orders: to stop and to start.
	loadGuests = 30
	loadPause  = 500 * time.Millisecond
)

// BenchmarkCluster measures the daemons on a cluster that has the machine for itself.
// Run it with -benchtime 1x, like make measure: each figure has its own number of
// samples. The time to load the API and for its clean-up is not included, except in one
// row.
func BenchmarkCluster(b *testing.B) {
	c := newCluster(b, nil)
	require.NoError(b, c.Ledger.Set(bed.SettingLoad, "0"))
	b.Run("idle", func(b *testing.B) { c.cores(b) })
	for guest, node := range spread {
		c.add(guest, node)
	}
	c.settle()
	b.Run("set", c.sets)
	b.Run("crash", c.crashes)
	b.Run("crash loop", c.crashLoop)
	require.NoError(b, c.Ledger.Set(bed.SettingLoad, ""))
	b.Run("crash with a clean-up of a second", c.crashes)
	require.NoError(b, c.Ledger.Set(bed.SettingLoad, "0"))
	b.Run("memory", c.memory)
	b.Run("services at rest", func(b *testing.B) { c.cores(b) })
	for i := range loadGuests {
		c.add(fmt.Sprintf("vm:%d", 300+i), names[i%len(names)])
	}
	c.settle()
	b.Run("load", c.load)
	c.settle()
}

// add adds a guest as a service.
func (c *cluster) add(guest, node string) {
	require.NoError(c.t, c.Node("n1").Files().Write(configOf(node, guest), nil))
	c.run("n1", "ha-manager", "add", guest)
	c.guests = append(c.guests, guest)
}

// next waits for the next event of a kind that a guest records, and returns how long
// after since it happened.
func (c *cluster) next(guest, what string, since time.Time) (took time.Duration) {
	c.eventually(guest+" "+what, func() (bool, error) {
		notes, err := c.Ledger.Notes()
		for _, n := range notes {
			if n.Guest == guest && n.What == what && !n.At.Before(since.Truncate(time.Millisecond)) {
				took = n.At.Sub(since)
				return true, err
			}
		}
		return false, err
	})
	return took
}

// report reports the median and the maximum of the measurements.
func report(b *testing.B, took []time.Duration) {
	slices.Sort(took)
	b.ReportMetric(0, "ns/op") // removes the total time
	b.ReportMetric(float64(took[len(took)/2].Milliseconds()), "ms-median")
	b.ReportMetric(float64(took[len(took)-1].Milliseconds()), "ms-worst")
}

// sets measures the time from a command to its action, for stops and starts of a guest.
func (c *cluster) sets(b *testing.B) {
	var took []time.Duration
	for i := range samples {
		state := []string{"stopped", "started"}[i%2]
		began := time.Now()
		c.run("n2", "ha-manager", "set", "vm:102", "--state", state)
		took = append(took, c.next("vm:102", state, began))
		c.eventually("end of the action", func() (bool, error) {
			s, err := c.state("vm:102")
			return string(s) == state, err
		})
		time.Sleep(1500 * time.Millisecond) // the administrator does not type faster
	}
	report(b, took)
	c.settle()
}

// crashes kills guests in turn. Each kill comes more than one round of the master after
// the last start, because a guest that dies twice in the same round has to wait for the
// next one.
func (c *cluster) crashes(b *testing.B) {
	var took []time.Duration
	for i := range samples {
		if i%len(names) == 0 {
			time.Sleep(12 * time.Second)
		}
		name := names[i%len(names)]
		guest := guestOn(name)
		began := time.Now()
		send("KILL")(c, name, guest)
		took = append(took, c.next(guest, "started", began))
	}
	report(b, took)
	c.settle()
}

// crashLoop kills a guest repeatedly, as soon as it runs.
func (c *cluster) crashLoop(b *testing.B) {
	var took []time.Duration
	for range samples {
		began := time.Now()
		send("KILL")(c, "n1", "vm:100")
		took = append(took, c.next("vm:100", "started", began))
	}
	report(b, took)
	c.settle()
}

// memory reports the resident memory of every daemon.
func (c *cluster) memory(b *testing.B) {
	b.ReportMetric(0, "ns/op")
	for _, daemon := range daemons {
		most := 0
		for _, name := range names {
			status := c.run(name, "cat", "/proc/"+c.pid(name, daemon)+"/status")
			for line := range strings.Lines(status) {
				if f := strings.Fields(line); f[0] == "VmRSS:" {
					kib, err := strconv.Atoi(f[1])
					require.NoError(b, err)
					most = max(most, kib)
				}
			}
		}
		b.ReportMetric(float64(most)/1024, daemon+"-MB")
	}
}

// cores reports the CPU usage of each idle daemon, on the node where it is highest.
func (c *cluster) cores(b *testing.B) {
	time.Sleep(quietTime)
	before, began := c.times(), time.Now()
	time.Sleep(window)
	after, passed := c.times(), time.Since(began)
	b.ReportMetric(0, "ns/op")
	for _, daemon := range daemons {
		most := 0.0
		for _, name := range names {
			most = max(most, float64(after[name+" "+daemon]-before[name+" "+daemon])/float64(passed))
		}
		b.ReportMetric(100*most, daemon+"-%core")
	}
}

// load measures the additional CPU time of all daemons for an order, while guests are
// stopped and started one after the other. Child processes are not included, because
// here they have little in common with the work on a real hypervisor.
func (c *cluster) load(b *testing.B) {
	time.Sleep(quietTime)
	before, began := c.times(), time.Now()
	time.Sleep(window / 2)
	rest := total(before, c.times()).Seconds() / time.Since(began).Seconds()

	before, began = c.times(), time.Now()
	orders := 0
	for _, state := range []string{"stopped", "started"} {
		for i := range loadGuests {
			time.Sleep(time.Until(began.Add(time.Duration(orders) * loadPause)))
			c.run(names[orders%len(names)], "ha-manager", "set", fmt.Sprintf("vm:%d", 300+i), "--state", state)
			orders++
		}
	}
	c.settle()
	took := total(before, c.times()).Seconds() - rest*time.Since(began).Seconds()
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(100*rest, "rest-%core")
	b.ReportMetric(1000*took/float64(orders), "cpu-ms/order")
}

// total returns the CPU time of all daemons between two measurements.
func total(before, after map[string]time.Duration) (sum time.Duration) {
	for daemon := range after {
		sum += after[daemon] - before[daemon]
	}
	return sum
}

// times returns the CPU time of every daemon, including all its threads.
func (c *cluster) times() map[string]time.Duration {
	all := map[string]time.Duration{}
	for _, name := range names {
		for _, daemon := range daemons {
			out := c.run(name, "sh", "-c", "cat /proc/"+c.pid(name, daemon)+"/task/*/schedstat")
			for line := range strings.Lines(out) {
				spent, err := strconv.ParseInt(strings.Fields(line)[0], 10, 64) // in nanoseconds
				require.NoError(c.t, err)
				all[name+" "+daemon] += time.Duration(spent)
			}
		}
	}
	return all
}
