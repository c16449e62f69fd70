//go:build e2e

package e2e

import (
	"sync"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pveha/hactl/drain/record"
	"pveha/internal/store"
	"pveha/testbed/cfsemu"
)

// afterEachWrite calls a function whenever a driver has written the record, and before it can do
// anything else. It holds the driver in the call that releases the lock of the record. The function
// runs in a goroutine of its own, until the test ends.
func (c *drainCluster) afterEachWrite(act func(*record.Record)) {
	c.t.Helper()
	hold := cfsemu.Fault{Op: cfsemu.OpRmdir, Path: "priv/lock/" + store.DrainLock, Kind: cfsemu.FaultHang, Count: 1}
	fault, err := c.Files.Inject(hold)
	require.NoError(c.t, err)
	var watcher sync.WaitGroup
	c.t.Cleanup(watcher.Wait)
	watcher.Go(func() {
		for ; c.t.Context().Err() == nil; time.Sleep(10 * time.Millisecond) {
			if c.Files.Hits(fault) == 0 {
				continue
			}
			run, err := c.storedRun(store.DrainFile)
			assert.NoError(c.t, err)
			if run != nil && run.State == record.Running {
				act(run)
			}
			held := fault
			fault, err = c.Files.Inject(hold)
			assert.NoError(c.t, err)
			c.Files.RemoveFault(held)
		}
		c.Files.RemoveFault(fault)
	})
}

// onceIn calls a function after the first write in a phase.
func (c *drainCluster) onceIn(phase record.Phase, act func() error) {
	c.t.Helper()
	var once sync.Once
	c.afterEachWrite(func(run *record.Record) {
		if run.Turn.Phase == phase {
			once.Do(func() { assert.NoError(c.t, act()) })
		}
	})
}
