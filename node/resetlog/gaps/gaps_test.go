package gaps

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/lease"
)

var noon = time.Date(2026, 11, 22, 12, 0, 0, 0, time.UTC)

// trouble returns for how long a refresh takes that begins at now, and its result. The trouble lasts until end.
type trouble func(now, end time.Duration) (took time.Duration, got bool)

// host runs the daemons' lease through one period of trouble.
type host struct {
	timeouts ha.Timeouts
	now, fed time.Duration
	expired  bool
	meter    Meter
	record   Record
}

func (h *host) Monotonic() ha.Instant          { return ha.Instant(h.now / time.Second) }
func (h *host) Sleep(seconds int64)            { h.now += time.Duration(seconds) * time.Second }
func (h *host) Fed() ha.Instant                { return ha.Instant(h.fed / time.Second) }
func (h *host) Negotiate() (ha.Timeouts, bool) { return h.timeouts, true }
func (h *host) Close() error                   { return nil }

func (h *host) SleepUntil(t ha.Instant) bool {
	h.now = max(h.now, time.Duration(t)*time.Second)
	return false
}

func (h *host) OpenWatchdog() (ha.Watchdog, error) {
	h.fed = h.now
	h.meter.Open(h.now)
	return h, nil
}

func (h *host) Update() error {
	h.expired = h.hasExpired()
	h.fed = h.now
	if sample, complete := h.meter.Update(h.now, false); complete {
		h.record.Add(noon, sample)
	}
	return nil
}

func (h *host) hasExpired() bool {
	return h.expired || h.now-h.fed > time.Duration(h.timeouts.Client)*time.Second
}

func run(timeouts ha.Timeouts, meet trouble, begin, end time.Duration) *host {
	h := &host{timeouts: timeouts, now: time.Second}
	l := lease.New(h, lease.Config{Grace: ha.DefaultGrace, Refresh: func() bool {
		began, took, got := h.now, time.Millisecond, true
		if begin <= began && began < end {
			took, got = meet(began, end)
		}
		h.now += took
		h.meter.Refresh(began, h.now, got, timeouts.Client)
		return got
	}})
	for h.now < end+time.Minute {
		next := h.Monotonic().Add(ha.DefaultTimeouts.Period())
		_ = l.Take() // the next round tries again
		l.SleepUntil(next)
	}
	return h
}

// The same trouble meets a node with the default timeouts, which makes the forecast, and one with the fast profile.
func TestForecastAgreesWithAFastNode(t *testing.T) {
	verdicts := map[Verdict]int{}
	for name, meet := range map[string]trouble{
		"hang": func(now, end time.Duration) (time.Duration, bool) { return end - now, true },
		"timeout": func(now, end time.Duration) (time.Duration, bool) {
			return min(end-now, 30*time.Second), end-now < 30*time.Second
		},
		"refusal": func(_, _ time.Duration) (time.Duration, bool) { return 0, false },
		"slow":    func(_, _ time.Duration) (time.Duration, bool) { return 3500 * time.Millisecond, true },
	} {
		for begin := 100 * time.Second; begin < 130*time.Second; begin += 1300 * time.Millisecond {
			for end := begin; end < begin+50*time.Second; end += 700 * time.Millisecond {
				record := run(ha.DefaultTimeouts, meet, begin, end).record
				for _, client := range []ha.Seconds{15, 26, 29, 43} {
					verdict := Predict(client, record).Reset
					verdicts[verdict]++
					wasReset := run(ha.Timeouts{Client: client, Device: 5}, meet, begin, end).hasExpired()
					if verdict != Possibly && wasReset != (verdict == Yes) {
						t.Fatalf("%s from %v to %v, client timeout %d: the verdict %q is wrong", name, begin, end, client, verdict)
					}
				}
			}
		}
	}
	t.Log(verdicts)
	require.Len(t, verdicts, 3)
	require.Equal(t, No, Predict(ha.FastTimeouts.Client, run(ha.DefaultTimeouts, nil, 0, 0).record).Reset, "without trouble")
}

func TestMeter(t *testing.T) {
	const timeout = ha.DefaultClientTimeout
	round := func(m *Meter, second int) Sample {
		now := time.Duration(second) * time.Second
		m.Refresh(now, now, true, timeout)
		sample, _ := m.Update(now, true)
		return sample
	}
	t.Run("time without a watchdog or without the lock is no gap", func(t *testing.T) {
		m := &Meter{}
		m.Open(0)
		m.Close(time.Second)
		m.Open(500 * time.Second)
		m.Refresh(500*time.Second, 500*time.Second, false, timeout)
		require.Equal(t, Sample{Update: 10}, round(m, 510))
	})
	t.Run("update that the client does not send ends no gap", func(t *testing.T) {
		m := &Meter{}
		m.Inherit(0)
		round(m, 4)
		require.Equal(t, Sample{Watched: 40, Refresh: 40, Update: 44, MinStall: 30, MaxStall: 40}, round(m, 44))
	})
	t.Run("gap that ends with the watchdog counts", func(t *testing.T) {
		m := &Meter{}
		m.Inherit(0)
		require.Equal(t, Sample{Watched: 50, Refresh: 50, Update: 50, MaxStall: 50}, m.Close(50*time.Second))
	})
}

func TestRecordIsBounded(t *testing.T) {
	var r Record
	require.Equal(t, Unknown, Predict(29, r).Reset)
	for i := range 2 * keptDays {
		r.Add(noon.AddDate(0, 0, i), Sample{Watched: 100, MaxStall: 25})
		r.AddNearMiss(NearMiss{})
	}
	require.Len(t, r.NearMisses, maxNearMisses)
	require.Equal(t, Forecast{ClientTimeout: 29, Reset: Possibly, Watched: 100 * keptDays, Day: r.Days[keptDays-1]}, Predict(29, r))
}
