//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"runtime"
	"slices"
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

// runTour is "make etcd-demo".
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
	fmt.Println("\nThe address was never seen on two nodes. The containers are gone.")
	return 0
}

func showFailover(g *guide) {
	fmt.Println("Booting three containers with Debian ...")
	c := machines(g)
	fmt.Printf("Following \"%s\" of docs/etcd.md ...\n", webRecipe)
	c.follow(webRecipe, func(format string, args ...any) { fmt.Printf(format, args...) })
	s := c.watch(site)
	node := s.settled()
	fmt.Printf("\n%s# ha-manager status\n%s", node, c.run(node, "ha-manager status"))
	fmt.Printf("\nA client outside the nodes gets its answers from http://%s/, which is on %s.\n", site.address, node)

	target := c.other(node)
	line := "ha-manager relocate " + string(site.sids[0]) + " " + target
	fmt.Printf("\n%s# %s\n", node, line)
	gap := s.outage(func() { s.relocate(target) })
	fmt.Printf("The answers come from %s, after %.1f s without one.\n", target, gap[0].Seconds())

	fmt.Printf("\nPulling the cable of %s. Its watchdog has to reset it first, which takes half a minute ...\n", target)
	gap = s.outage(func() { node = s.lose(target, networkCut) })
	fmt.Printf("The answers come from %s, after %.1f s without one.\n", node, gap[0].Seconds())
	line = "ha-manager history --local --why " + string(site.sids[0])
	fmt.Printf("\n%s# %s\n%s", c.master(), line, c.run(c.master(), line))
}
