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

func TestFindingWithoutTests(t *testing.T) {
	type (
		counters = diskstate.Counters
		queue    = diskstate.Queue
	)
	const hang, fail = "requests to its disk a hang", "requests to its disk a fail"
	for name, c := range map[string]struct {
		at    func(second uint64) counters
		works bool
		fault string
	}{
		"idle":                   {at: func(uint64) counters { return counters{} }},
		"busy":                   {works: true, at: func(s uint64) counters { return counters{Completed: s, Queue: queue{Pending: 4, Returned: s}} }},
		"a recent success":       {works: true, at: func(s uint64) counters { return counters{Completed: min(s, 70)} }},
		"an old success":         {at: func(s uint64) counters { return counters{Completed: min(s, 5)} }},
		"a request stays":        {fault: hang, at: func(uint64) counters { return counters{Queue: queue{Pending: 1}} }},
		"requests pile up":       {fault: hang, at: func(s uint64) counters { return counters{Queue: queue{Pending: s}} }},
		"a request is new":       {at: func(s uint64) counters { return counters{Queue: queue{Pending: s / 95}} }},
		"only discards":          {at: func(s uint64) counters { return counters{Queue: queue{Pending: 1, Returned: s / 5}} }},
		"a hung flush has ended": {at: func(s uint64) counters { return counters{Queue: queue{Pending: 1 - s/100, Returned: s / 100}} }},
		"one error":              {at: func(s uint64) counters { return counters{Failed: s / 85} }},
		"repeated errors":        {fault: fail, at: func(s uint64) counters { return counters{Failed: s / 5} }},
	} {
		t.Run(name, func(t *testing.T) {
			var disks diskstate.Disks
			now := time.Unix(1e9, 0)
			for second := range uint64(101) {
				now = now.Add(time.Second)
				disks.Observe(now, map[string]counters{"a": c.at(second)})
			}
			require.Equal(t, c.works, disks.Finding().Works)
			require.Equal(t, c.fault, disks.Finding().Fault)
		})
	}
}
