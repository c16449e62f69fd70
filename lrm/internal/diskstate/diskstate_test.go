package diskstate_test

import (
	"maps"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/lrm/internal/diskstate"
)

// behaviour is what happens to the requests to a disk.
type behaviour int

const (
	answers behaviour = iota
	hangs
	fails
	refusesTests // QEMU does not know the command
)

type disk struct {
	behaviour
	busy, cached bool
}

// vm simulates the counters of QEMU.
type vm struct {
	diskstate.Disks
	now      time.Time
	counters map[string]diskstate.Counters
	tests    int
}

func newVM() *vm { return &vm{now: time.Unix(1e9, 0), counters: map[string]diskstate.Counters{}} }

func (v *vm) request(name string, d disk) {
	c := v.counters[name]
	switch d.behaviour {
	case answers:
		c.Completed++
	case fails:
		c.Failed++
	case hangs, refusesTests:
	}
	v.counters[name] = c
}

// run observes the disks once a second.
func (v *vm) run(d time.Duration, disks map[string]disk) diskstate.Finding {
	for end := v.now.Add(d); v.now.Before(end); v.now = v.now.Add(time.Second) {
		for name, d := range disks {
			c := v.counters[name]
			c.Cached = d.cached
			v.counters[name] = c
			if d.busy {
				v.request(name, d)
			}
		}
		v.Observe(v.now, maps.Clone(v.counters))
		for _, name := range v.Untested() {
			if disks[name].behaviour != refusesTests {
				v.Tested(v.now, name)
				v.tests++
				v.request(name, disks[name])
			}
		}
	}
	return v.Finding()
}

func TestFinding(t *testing.T) {
	for name, c := range map[string]struct {
		disks      map[string]disk
		works      bool
		fault      string
		progressed bool
	}{
		"no disks":                {},
		"idle":                    {disks: map[string]disk{"a": {}}, works: true, progressed: true},
		"busy":                    {disks: map[string]disk{"a": {busy: true}}, works: true, progressed: true},
		"idle, and not testable":  {disks: map[string]disk{"a": {behaviour: refusesTests}}},
		"answered from the cache": {disks: map[string]disk{"a": {cached: true}}, progressed: true},
		"idle, and hung":          {disks: map[string]disk{"a": {behaviour: hangs}}, fault: "requests to its disk a hang"},
		"busy, and failing":       {disks: map[string]disk{"a": {behaviour: fails, busy: true}}, fault: "requests to its disk a fail"},
		"hung, beside a blank disk that needs no storage to answer": {
			disks: map[string]disk{"a": {}, "b": {behaviour: hangs}}, fault: "requests to its disk b hang",
		},
		"hung, while the guest works with another disk": {
			disks: map[string]disk{"a": {busy: true}, "b": {behaviour: hangs}}, progressed: true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			v := newVM()
			require.Empty(t, v.run(diskstate.FaultTime, c.disks).Fault, "it is too early")
			found := v.run(time.Minute, c.disks)
			require.Equal(t, c.works, found.Works)
			require.Equal(t, c.fault, found.Fault)
			require.Equal(t, c.progressed, v.Progressed())
		})
	}
}

func TestDiskState(t *testing.T) {
	t.Run("hung disk gets one test and one answer ends the fault", func(t *testing.T) {
		v := newVM()
		began, hung := v.now, map[string]disk{"a": {behaviour: hangs}}
		require.Equal(t, began, v.run(time.Hour, hung).Since)
		require.Equal(t, 1, v.tests)

		v.request("a", disk{})
		require.Equal(t, diskstate.Finding{Works: true}, v.run(time.Second, hung))
		require.True(t, v.run(time.Minute, hung).Since.After(began), "this is another fault")
	})

	t.Run("disk that was plugged in again starts over", func(t *testing.T) {
		v := newVM()
		v.run(time.Minute, map[string]disk{"a": {busy: true}})
		hung := map[string]disk{"a": {behaviour: hangs}}
		require.NotEmpty(t, v.run(time.Minute, hung).Fault)
		clear(v.counters)
		require.Zero(t, v.run(time.Second, hung))
	})
}
