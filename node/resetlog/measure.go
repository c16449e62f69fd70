package resetlog

import (
	"fmt"
	"time"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/node/resetlog/gaps"
)

// How much ordinary operation is collected before it is written to /run, and to the disk. The watchdog's updates
// trigger the writes, so there is no timer.
const (
	copyEvery gaps.Seconds = 10 * 60
	saveEvery gaps.Seconds = 6 * 60 * 60
)

// measurement has the gaps that the writer has not been given yet.
type measurement struct {
	meter   gaps.Meter
	pending gaps.Sample
	shown   bool // the writer has been given a sample
}

// RecordRefresh measures an attempt to take or refresh the protected lock. began is by [Config.Monotonic].
func (l *Log) RecordRefresh(began time.Duration, got bool) {
	l.measure(func(m *gaps.Meter, now time.Duration) { m.Refresh(began, now, got, l.clientTimeout()) })
}

// RecordRelease is called when the daemon has given up the protected lock.
func (l *Log) RecordRelease() { l.measure((*gaps.Meter).Release) }

func (l *Log) measureUpdate() {
	l.measure(func(m *gaps.Meter, now time.Duration) {
		if sample, complete := m.Update(now, !l.silence.answered); complete {
			l.addSample(sample)
		}
	})
}

func (l *Log) measureArmed(on bool) {
	l.measure(func(m *gaps.Meter, now time.Duration) {
		if on {
			m.Open(now)
		} else {
			l.addSample(m.Close(now))
		}
	})
}

// measure calls f with mu held. Only a daemon measures, after [Log.Start].
func (l *Log) measure(f func(m *gaps.Meter, now time.Duration)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.started {
		f(&l.measurement.meter, l.config.Monotonic())
	}
}

func (l *Log) clientTimeout() ha.Seconds { return ha.Seconds(l.silence.timeout / time.Second) }

// addSample is called with mu held.
func (l *Log) addSample(sample gaps.Sample) {
	m := &l.measurement
	m.pending.Add(sample)
	isNearMiss := sample.IsNearMiss(l.clientTimeout())
	if isNearMiss {
		l.reportNearMiss(gaps.NearMiss{
			Time: l.config.Now(), Program: programOf(l.config.Daemon),
			Refresh: sample.Refresh, Update: sample.Update, Timeout: l.clientTimeout(),
		})
	}
	isFirstRound := !m.shown && m.pending.Watched >= gaps.Seconds(ha.DefaultTimeouts.Period())
	if isNearMiss || isFirstRound || !sample.IsOrdinary() || m.pending.Watched >= copyEvery {
		l.storeSample()
	}
}

// storeSample passes the pending sample to the writer. The caller holds mu.
func (l *Log) storeSample() {
	sample, now := l.measurement.pending, l.config.Now()
	if sample == (gaps.Sample{}) {
		return
	}
	l.measurement.pending = gaps.Sample{}
	l.measurement.shown = true
	l.enqueue(func() {
		significant := l.ledger.Gaps.Add(now, sample)
		l.ledger.watched += sample.Watched
		l.saveIncidents(significant || l.ledger.watched >= saveEvery)
	})
}

// reportNearMiss is called with mu held. The log line does not wait for the writer, because the disk may still hang.
func (l *Log) reportNearMiss(miss gaps.NearMiss) {
	inBackground(func() {
		l.warn("this node came close to a reset: %s", miss)
		remark := &history.Remark{Subject: history.SubjectNearMiss, Text: fmt.Sprintf("%s came close to a reset: %s", l.config.Node, miss)}
		l.config.Record.Record(history.Event{Kind: history.KindRemark, Node: l.config.Node, Remark: remark})
	})
	l.enqueue(func() {
		l.ledger.Gaps.AddNearMiss(miss)
		l.ledger.unsaved = true // the sample follows
	})
}
