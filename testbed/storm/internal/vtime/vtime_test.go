package vtime_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/testbed/storm/internal/vtime"
)

func never() bool { return false }

// diary records events with their times in seconds.
type diary struct {
	*vtime.Loop
	lines []string
}

func (d *diary) note(format string, args ...any) {
	d.lines = append(d.lines, fmt.Sprintf("%v ", d.Now().Round(time.Second).Seconds())+fmt.Sprintf(format, args...))
}

func TestTimeJumpsToTheNextEvent(t *testing.T) {
	d := &diary{Loop: &vtime.Loop{}}
	var a, b *vtime.Process
	a = d.Start("a", func() {
		for range 2 {
			a.Pause(10 * time.Second)
			d.note("a")
		}
	})
	b = d.Start("b", func() {
		b.Pause(15 * time.Second)
		d.note("b")
	})
	d.At(12*time.Second, func() { d.note("event") })
	d.Run(time.Hour, never)
	require.Equal(t, []string{"10 a", "12 event", "15 b", "20 a"}, d.lines)
	require.Equal(t, time.Hour, d.Now())
	d.Close()
}

func TestScheduler(t *testing.T) {
	t.Run("condition ends a wait", func(t *testing.T) {
		d := &diary{Loop: &vtime.Loop{}}
		open := false
		var p *vtime.Process
		p = d.Start("p", func() {
			d.note("%v", p.Wait(5*time.Second, func() bool { return open }))
			d.note("%v", p.Wait(vtime.Never, func() bool { return open }))
		})
		d.At(8*time.Second, func() { open = true })
		d.Run(time.Hour, never)
		require.Equal(t, []string{"5 false", "8 true"}, d.lines)
		d.Close()
	})

	t.Run("frozen process stands still", func(t *testing.T) {
		d := &diary{Loop: &vtime.Loop{}}
		var p *vtime.Process
		p = d.Start("p", func() {
			for range 3 {
				p.Pause(10 * time.Second)
				d.note("p")
			}
		})
		d.At(15*time.Second, func() { p.Freeze(30 * time.Second) })
		d.Run(time.Hour, never)
		require.Equal(t, []string{"10 p", "45 p", "55 p"}, d.lines)
		d.Close()
	})

	t.Run("killed process does nothing more", func(t *testing.T) {
		d := &diary{Loop: &vtime.Loop{}}
		var p, q *vtime.Process
		p = d.Start("p", func() {
			defer func() { d.note("deferred, dead: %v", p.Dead()) }()
			p.Go(func() {
				p.Pause(time.Minute)
				d.note("never")
			})
			p.Pause(time.Minute)
			d.note("never")
		})
		q = d.Start("q", func() {
			q.Go(func() { q.Kill() })
			d.note("never")
		})
		d.At(time.Second, p.Kill)
		d.Run(time.Hour, never)
		require.Equal(t, []string{"1 deferred, dead: true"}, d.lines)
		require.Nil(t, d.Defect())
		d.Close()
	})

	t.Run("panic is a defect", func(t *testing.T) {
		l := &vtime.Loop{}
		l.Start("p", func() { panic("oops") })
		l.Run(time.Hour, never)
		require.Equal(t, "oops", l.Defect().Value)
		require.Equal(t, "p", l.Defect().Process)
		l.Close()
	})
}

func TestWorkBesideACallerRunsUntilItWaits(t *testing.T) {
	d := &diary{Loop: &vtime.Loop{}}
	var p *vtime.Process
	p = d.Start("p", func() {
		p.Go(func() {
			d.note("work")
			p.Pause(time.Second)
			d.note("more work")
		})
		d.note("caller")
	})
	d.Run(time.Minute, never)
	require.Equal(t, []string{"0 work", "0 caller", "1 more work"}, d.lines)
	d.Close()
}

func TestCloseEndsProcessesThatWait(t *testing.T) {
	l := &vtime.Loop{}
	var p *vtime.Process
	ended := false
	p = l.Start("p", func() {
		defer func() { ended = true }()
		p.Wait(vtime.Never, nil)
	})
	l.Run(time.Minute, never)
	require.False(t, ended)
	l.Close()
	require.True(t, ended)
}

var errCause = errors.New("too late")

func TestClockOfAProcess(t *testing.T) {
	d := &diary{Loop: &vtime.Loop{}}
	outer, cut := context.WithCancel(context.Background())
	var p *vtime.Process
	clock := func(rate float64) vtime.Clock { return vtime.Clock{Process: p, Rate: rate} }
	p = d.Start("p", func() {
		c := clock(1)
		limited, cancel := c.WithTimeout(outer, 10*time.Second, errCause)
		d.note("%v", c.Await(limited, make(chan struct{})))
		shorter, cancelShorter := c.WithTimeout(limited, time.Second, nil)
		d.note("%v", c.Sleep(shorter, time.Second))
		cancelShorter()
		cancel()
		longer, cancel := c.WithTimeout(outer, time.Minute, nil)
		ready := make(chan struct{}, 1)
		d.After(5*time.Second, func() { ready <- struct{}{} })
		d.note("%v", c.Await(longer, ready))
		cancel()
		d.note("%v", longer.Err())
		d.note("%v", clock(2).Sleep(outer, 10*time.Second))
		d.After(time.Second, cut)
		d.note("%v", c.Sleep(outer, time.Minute))
	})
	d.Run(time.Hour, never)
	require.Equal(t, []string{
		"10 too late", "10 too late", "15 <nil>", "15 context canceled", "20 <nil>", "21 context canceled",
	}, d.lines)
	d.Close()
}

func BenchmarkWait(b *testing.B) {
	l := &vtime.Loop{}
	var p *vtime.Process
	p = l.Start("p", func() {
		for {
			p.Pause(time.Second)
		}
	})
	for b.Loop() {
		l.Run(l.Now()+time.Second, never)
	}
	l.Close()
}

func BenchmarkGo(b *testing.B) {
	l := &vtime.Loop{}
	var p *vtime.Process
	p = l.Start("p", func() {
		for b.Loop() {
			p.Go(func() {})
		}
	})
	l.Run(time.Hour, never)
	l.Close()
}
