package resetlog

import (
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/supervise"
)

// recordBoot passes a boot to the history. again means that an earlier process of the daemon has found it.
func (l *Log) recordBoot(b *Boot, again bool) {
	reset := b.Reset
	if again {
		reset.Booted = moment(b.Time)
	}
	event := history.Event{Kind: history.KindReset, Reset: &reset}
	if l.config.RecordThen == nil {
		l.config.Record.Record(event)
		b.Stored = true
		return
	}
	l.config.RecordThen(event, func() {
		l.markBoot(reset.Boot, func(b *Boot) { b.Stored = true })
	})
}

// announceBoots publishes the last unplanned boot, and notifies of those of which nobody has been told.
func (l *Log) announceBoots(notify Notifier) {
	for _, b := range l.ledger.UnplannedSince(l.config.Now().Add(-MentionFor)) {
		l.lastBoot.Store(&b)
		if b.Notified || notify == nil {
			continue
		}
		supervise.Go(supervise.Notifications, func() {
			if notify(b) {
				l.markBoot(b.Reset.Boot, func(b *Boot) { b.Notified = true })
			}
		})
	}
}

// markBoot has the writer change the entry for the end of a boot.
func (l *Log) markBoot(ended string, mark func(*Boot)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.enqueue(func() {
		for i := range l.ledger.Boots {
			if b := &l.ledger.Boots[i]; b.Reset.Boot == ended {
				mark(b)
			}
		}
		l.saveIncidents(true)
	})
}

// UnplannedBoot returns the last one within [MentionFor], or zero.
func (l *Log) UnplannedBoot() ha.UnplannedBoot {
	b := l.lastBoot.Load()
	if b == nil || l.config.Now().Sub(b.Time) > MentionFor {
		return ha.UnplannedBoot{}
	}
	return b.Summary()
}

// Summary returns the boot as the LRM publishes it.
func (b *Boot) Summary() ha.UnplannedBoot {
	summary := ha.UnplannedBoot{Time: ha.Epoch(b.Time.Unix()), Cause: b.Cause, Ended: b.Reset.Boot}
	if b.Reset.Expired != 0 {
		summary.Expired = ha.Epoch(b.Reset.Expired.Time().Unix())
	}
	return summary
}
