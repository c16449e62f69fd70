package bed

import (
	"errors"
	"flag"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

// rootVariable is the environment variable with the directory that root.sh created. The
// Makefile sets it.
const rootVariable = "PVEHA_E2E_ROOT"

// Lab creates the clusters of a test binary.
type Lab struct {
	Target    string             // make target that sets the variables
	Variables []string           // other required environment variables
	Furnish   func(*Layer) error // adds the software under test to a machine
	Plain     bool               // the nodes have nothing of Proxmox VE, and no cluster file system
	AtOnce    int                // so many clusters may run side by side even on a busy machine

	run      string // see isolate
	dir      string // for all clusters
	capacity *capacity
	lateness *lateness

	mu   sync.Mutex
	open map[*Cluster]bool // the clusters that exist
}

// Main is called by TestMain. If the binary was started under the name of a program
// that it simulates, Main runs that program, otherwise the tests.
func (l *Lab) Main(tests func() int) {
	runStandIn()
	flag.Parse()
	for _, name := range append([]string{rootVariable}, l.Variables...) {
		if os.Getenv(name) == "" {
			os.Exit(complain("%s must be set: run make %s", name, l.Target))
		}
	}
	l.run = os.Getenv(runVariable)
	if l.run == "" {
		os.Exit(isolate())
	}
	if err := l.prepare(); err != nil {
		os.Exit(complain("%v", err))
	}
	l.reportBeforeTimeout()
	os.Exit(tests())
}

// reportTime is how long before the limit of the test binary the reports begin.
const reportTime = 2 * time.Minute

// reportBeforeTimeout prints the report of every cluster that is left shortly before
// -timeout, and fails. That limit ends the process without any clean-up of its tests.
// It does not apply to benchmarks.
func (l *Lab) reportBeforeTimeout() {
	limit, err := time.ParseDuration(flag.Lookup("test.timeout").Value.String())
	if err != nil || limit <= reportTime || flag.Lookup("test.bench").Value.String() != "" {
		return
	}
	time.AfterFunc(limit-reportTime, func() {
		l.mu.Lock() // for good: no cluster comes or goes any more
		var reports sync.WaitGroup
		for c := range l.open {
			reports.Go(func() { complain("==== %s has not ended%s", filepath.Base(c.dir), c.Report()) })
		}
		reports.Wait()
		os.Exit(complain("FAIL: the tests have not ended within %s", limit-reportTime))
	})
}

// track records whether a cluster exists.
func (l *Lab) track(c *Cluster, exists bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if exists {
		l.open[c] = true
	} else {
		delete(l.open, c)
	}
}

func (l *Lab) prepare() (err error) {
	if l.dir, err = enter(l.run); err != nil {
		return err
	}
	l.capacity, l.lateness, l.open = newCapacity(l.AtOnce), newLateness(), map[*Cluster]bool{}
	layer, err := NewLayer(l.layer())
	if err != nil {
		return err
	}
	furnish := layer.Machine
	if l.Plain {
		furnish = layer.plainMachine
	}
	if err := furnish(); err != nil {
		return err
	}
	return l.Furnish(layer)
}

func (l *Lab) layer() string { return filepath.Join(l.dir, "layer") }

// root returns the path of a file or directory that root.sh created.
func (l *Lab) root(name string) string { return filepath.Join(os.Getenv(rootVariable), name) }

// Boot creates the cluster of a test and boots its nodes, as soon as the machine has
// room for another one. The caller must close it.
func (l *Lab) Boot(test string, nodes []string, log func(format string, args ...any)) (*Cluster, error) {
	if l.Plain {
		return l.boot(test, nodes, noFiles{}, log)
	}
	return l.boot(test, nodes, &emulated{}, log)
}

func (l *Lab) boot(test string, nodes []string, fs fileSystem, log func(format string, args ...any)) (*Cluster, error) {
	l.capacity.enter()
	c, err := l.newCluster(strings.ReplaceAll(test, "/", "-"), nodes, fs, log)
	if err != nil {
		l.capacity.booted(0)
		return nil, errors.Join(err, c.Close())
	}
	l.track(c, true)
	began := time.Now()
	err = c.PowerOn()
	log("booted in %.1f s, as one of %d clusters", time.Since(began).Seconds(), l.capacity.booted(time.Since(began)))
	if err != nil {
		log("%s", c.Report())
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// Patience returns how long to wait for an event before it is treated as missing. Tests
// do not use it to measure.
func (l *Lab) Patience() time.Duration { return l.capacity.patience() }
