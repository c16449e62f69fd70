package resetlog

import (
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/history"
	"pveha/node/resetlog/gaps"
	"pveha/testbed/kit/await"
	"pveha/testbed/kit/fake"
	"pveha/watchdogmux/expiry"
)

// machine runs one LRM after the other, with a clock that only the test advances.
type machine struct {
	*Log
	t                 *testing.T
	dir, runDir, boot string
	seconds           atomic.Int64
	lines             fake.Journal
	events            chan history.Event
	losesEvents       bool
}

func newMachine(t *testing.T) *machine {
	m := &machine{t: t, dir: t.TempDir(), events: make(chan history.Event, 10)}
	m.reboot()
	return m
}

func (m *machine) monotonic() time.Duration { return time.Duration(m.seconds.Load()) * time.Second }

func (m *machine) reboot() {
	m.runDir = m.t.TempDir()
	m.boot += "i"
	m.restart(nil)
}

// restart starts a daemon. Unless the test has stopped the previous one, that has died.
func (m *machine) restart(notify Notifier) {
	if m.Log != nil {
		m.Wait(await.Limit)
	}
	l := New(Config{
		Dir: m.dir, RunDir: m.runDir, Node: "node1", Daemon: "lrm", Log: m.lines.Log, Monotonic: m.monotonic,
		Now:       func() time.Time { return at("10:00:00").Add(m.monotonic()) },
		LinksDown: func() map[string]time.Time { return nil },
		Record:    func(e history.Event) { m.events <- e },
		RecordThen: func(e history.Event, stored func()) {
			if !m.losesEvents {
				m.events <- e
				stored()
			}
		},
	})
	m.t.Cleanup(func() {
		l.Wait(await.Limit)
		l.silence.stop()
	})
	m.Log = l
	l.record.Boot = m.boot
	l.Start(notify)
	l.Wait(await.Limit)
}

func (m *machine) arm() {
	m.RecordRefresh(m.monotonic(), true)
	m.SetArmed(true)
}

func (m *machine) roundAfter(seconds int64) {
	m.seconds.Add(seconds)
	m.RecordRefresh(m.monotonic(), true)
	m.RecordUpdate(nil)
}

func (m *machine) incidents() Incidents {
	m.Wait(await.Limit)
	all, err := Read(m.dir, m.runDir)
	require.NoError(m.t, err)
	return all.LRM
}

func TestWhichBootsAreUnplanned(t *testing.T) {
	for name, c := range map[string]struct {
		before func(*machine)
		want   int
	}{
		"power cut":                 {(*machine).arm, 1},
		"power cut of an idle node": {func(*machine) {}, 1},
		"shutdown":                  {func(m *machine) { m.arm(); m.SetArmed(false); m.Stop() }, 0},
		"shutdown after a crash":    {func(m *machine) { m.arm(); m.restart(nil); m.Inherit(0); m.SetArmed(false); m.Stop() }, 0},
		"shutdown with a leftover":  {func(m *machine) { m.arm(); m.restart(nil); m.Stop() }, 0},
		"drill": {func(m *machine) {
			m.Stop()
			m.boot = expiry.BootID()
			m.restart(nil)
			_, err := Drill(m.dir, at("10:00:00"))
			require.NoError(m.t, err)
			expire(m.t, m.dir, m.boot, expiry.Died, "ha-manager")
		}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t)
			c.before(m)
			m.reboot()
			m.restart(nil)
			require.Len(t, m.incidents().UnplannedSince(time.Time{}), c.want)
			require.Equal(t, c.want > 0, m.UnplannedBoot().Time != 0)
		})
	}
}

func TestCauseIsKeptUntilTheHistoryHasIt(t *testing.T) {
	m := newMachine(t)
	m.arm()
	expire(t, m.dir, m.boot, expiry.Silent, "pve-ha-lrm")
	m.losesEvents = true
	m.reboot()
	m.arm()
	expire(t, m.dir, m.boot, expiry.Died, "pve-ha-lrm")
	m.losesEvents = false
	m.seconds.Add(300)
	m.reboot()
	m.restart(nil)

	require.Len(t, m.events, 2)
	first, second := (<-m.events).Reset, (<-m.events).Reset
	require.Equal(t, "pve-ha-lrm had stopped updating it", first.Culprit())
	require.Equal(t, moment(at("10:00:00")), first.Booted)
	require.True(t, second.Died)
}

func TestNotificationIsRememberedEvenWithoutTheDisk(t *testing.T) {
	for _, diskFails := range []bool{false, true} {
		m := newMachine(t)
		expire(t, m.dir, m.boot, expiry.Silent, "pve-ha-lrm")
		if diskFails {
			require.NoError(t, os.Mkdir(incidentsFile(m.dir, "lrm")+".tmp", 0o700))
		}
		m.reboot()
		tried := make(chan Boot, 3)
		for _, accepted := range []bool{false, true} {
			m.restart(func(b Boot) bool { tried <- b; return accepted })
			require.Contains(t, await.Receive(t, "the notification", tried).Cause, "the watchdog expired")
		}
		await.True(t, "the mark", func() bool { return m.incidents().Boots[0].Notified })
		m.Stop()
		m.restart(func(b Boot) bool { tried <- b; return true })
		require.Len(t, m.incidents().Boots, 1)
		require.Empty(t, tried)
		_, err := os.Stat(filepath.Join(m.dir, expiry.File))
		require.Equal(t, diskFails, err == nil, "the evidence stays until the incident is on the disk")
	}
}

func TestNearMissAcrossACrashSurvivesAPowerCut(t *testing.T) {
	m := newMachine(t)
	m.arm()
	m.roundAfter(29)
	m.seconds.Add(45)
	m.restart(nil)
	m.Inherit(45 * time.Second)
	m.roundAfter(2)
	m.roundAfter(10)
	const text = "came close to a reset: pve-ha-lrm went 47 s without a lock refresh, and 47 s without a watchdog update (the watchdog expires after 60 s)"
	require.Equal(t, "node1 "+text, await.Receive(t, "the event", m.events).Remark.Text)
	require.Equal(t, []string{"this node " + text}, m.lines.Texts())
	m.reboot()
	require.Len(t, m.incidents().Gaps.NearMisses, 1)
	require.Equal(t, gaps.Yes, gaps.Predict(29, m.incidents().Gaps).Reset)
}

func TestAQuietDayHasFourWritesToTheDisk(t *testing.T) {
	m := newMachine(t)
	m.config.RunDir = "" // in a test, that is on the disk too
	m.arm()
	writes := 0
	for range 25 * 60 {
		for range 6 {
			m.roundAfter(10)
		}
		m.Wait(await.Limit)
		if os.Remove(incidentsFile(m.dir, "lrm")) == nil {
			writes++
		}
	}
	require.Equal(t, 4, writes)
	m.SetArmed(false)
	m.Stop()
	m.reboot()
	require.Equal(t, 25*time.Hour, m.incidents().Gaps.Total().Watched.Duration())
}
