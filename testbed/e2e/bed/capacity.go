package bed

import (
	"fmt"
	"os"
	"runtime"
	"sync"
	"time"
)

const (
	// slowBoot is how many times longer than on an idle machine a boot may take while
	// the machine is not fully used.
	slowBoot = 2
	// referenceBoots is how many boots are measured for the time on an idle machine. One is
	// not enough: it may have to read the programs from disk, which takes up to three times as long.
	referenceBoots = 2
	// clusterMemory is the memory that must be available for another cluster, in KiB.
	// Three nodes with their disks in memory use a quarter of it.
	clusterMemory = 1 << 20
)

// capacity limits how many clusters run at the same time. It boots one after the other
// and measures the time. The first ones find the machine idle; if a later boot
// takes much longer, the machine is fully used.
type capacity struct {
	mu      sync.Mutex
	changed *sync.Cond
	running int
	limit   int
	least   int // the limit counts only above this
	booting bool
	first   time.Duration // time for the first boot, 0 before it
	boots   int           // the number of measured boots
	idle    time.Duration // time for the fastest reference boot, 0 before the first
}

func newCapacity(least int) *capacity {
	c := &capacity{limit: 1, least: least}
	c.changed = sync.NewCond(&c.mu)
	return c
}

// enter waits until another cluster may boot.
func (c *capacity) enter() {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.booting || c.running >= max(c.limit, c.least) || (c.running > 0 && availableMemory() < clusterMemory) {
		c.changed.Wait()
	}
	c.running++
	c.booting = true
}

// booted records the time for a boot, or 0 if none took place. It returns the number of running clusters.
func (c *capacity) booted(took time.Duration) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if took > 0 {
		c.measure(took)
	}
	if took <= slowBoot*c.idle {
		c.limit = c.running + 1
	} else {
		c.limit = max(c.running, runtime.NumCPU())
	}
	c.booting = false
	c.changed.Broadcast()
	return c.running
}

// measure updates the times against which later boots are compared. The caller holds the lock.
func (c *capacity) measure(took time.Duration) {
	c.boots++
	switch {
	case c.boots == 1:
		c.first = took
		c.idle = took
	case c.boots <= referenceBoots:
		c.idle = min(c.idle, took)
	}
}

// leave records that a cluster has ended.
func (c *capacity) leave() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.running--
	c.changed.Broadcast()
}

// patience returns how long to wait for an event before it is treated as missing. It is
// longer than the longest times of the protocol, which are some minutes, and increases
// on a slow machine.
func (c *capacity) patience() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return 10*time.Minute + 30*c.first
}

// bootLimit returns how long a node may take from power on until systemd is running.
func (c *capacity) bootLimit() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.first == 0 {
		return 5 * time.Minute
	}
	return time.Minute + 20*c.first
}

// availableMemory returns MemAvailable from /proc/meminfo in KiB, or a large value if
// that cannot be read.
func availableMemory() int {
	file, err := os.Open("/proc/meminfo")
	if err != nil {
		return clusterMemory
	}
	defer file.Close()
	for {
		var name, unit string
		var amount int
		if _, err := fmt.Fscanln(file, &name, &amount, &unit); err != nil {
			return clusterMemory
		}
		if name == "MemAvailable:" {
			return amount
		}
	}
}
