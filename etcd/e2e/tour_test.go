//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"pveha/testbed/e2e/bed"
)

// guide is the runner of the tour.
type guide struct {
	failed   bool
	cleanups []func()
}

func (*guide) Name() string       { return "tour" }
func (g *guide) Failed() bool     { return g.failed }
func (*guide) FailNow()           { runtime.Goexit() }
func (g *guide) Cleanup(f func()) { g.cleanups = append(g.cleanups, f) }

func (g *guide) Errorf(format string, args ...any) {
	g.failed = true
	g.Logf(format, args...)
}

func (g *guide) Logf(format string, args ...any) {
	if g.failed {
		fmt.Fprintf(os.Stderr, format+"\n", args...)
	}
}

// runTour is "make cluster".
func runTour() int {
	g := &guide{}
	step := func(f func()) {
		done := make(chan struct{})
		go func() {
			defer close(done)
			f()
		}()
		<-done
	}
	step(func() { showFailover(g) })
	for _, f := range slices.Backward(g.cleanups) {
		step(f)
	}
	if g.failed {
		return 1
	}
	fmt.Println("\nBy the ledger outside the nodes, nothing ran twice. The containers are gone.")
	return 0
}

func showFailover(g *guide) {
	fmt.Println("Booting three containers, installing the package, founding a cluster ...")
	c := bare(g).found("")
	show := func(node, line string) { fmt.Printf("\n%s# %s\n%s", node, line, c.run(node, line)) }
	ask := func() {
		url := "http://" + c.place(web) + "/"
		c.eventually("the web service answers", func() bool { return strings.HasPrefix(c.anywhere(bed.StandIns+"fetch "+url), "Hello") })
		fmt.Printf("\nGET %s\n%s", url, c.anywhere(bed.StandIns+"fetch "+url))
	}
	show(names[0], "pve-ha-etcd status")
	show(names[1], "ha-manager add unit:"+web)
	node := c.guarded(web)
	show(node, "ha-manager status")
	ask()

	fmt.Printf("\nPulling the cable of %s, which goes on running %s ...\n", node, web)
	began := time.Now()
	took := c.recovers(node, networkCut)
	fmt.Printf("%5.1f s  its watchdog resets %s\n", c.Node(node).WatchdogFired().Sub(began).Seconds(), node)
	fmt.Printf("%5.1f s  %s runs on %s\n", took.Seconds(), web, c.guarded(web))
	ask()
	show(c.master(), "ha-manager history --local --why unit:"+web)
}
