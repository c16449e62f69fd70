package pve

import (
	"time"

	"pveha/internal/ha"
	"pveha/internal/history"
)

// The master reports fencings, recoveries, errors, waits for 'fence confirm' and cluster shutdowns
// to the cluster log of Proxmox VE. The web interface shows only the newest 50 lines of all
// programs, so bursts of events are summarized.
//
// This file decides which lines are written and when. clusterlog.go has the goroutine that writes
// them.

const (
	// batchDelay is how long an event waits for the other events of its round.
	batchDelay = time.Second
	// burst is how many lines of a topic are written without a pause.
	burst = 5
	// After them each line doubles the pause, from firstPause to longestPause.
	firstPause   = 30 * time.Second
	longestPause = 32 * time.Minute
	// burstResetAfter is the idle time after which a topic may write a full burst again.
	burstResetAfter = 10 * time.Minute
)

// clusterLogDigest turns events into lines. It has no clock: times are given, and count from any start. The
// zero value is ready.
type clusterLogDigest struct{ topics [topicCount]backlog }

// backlog is the state of one topic.
type backlog struct {
	batch batch
	due   time.Duration // of the batch
	lines int           // written since the last reset
	pause time.Duration // after the last line
	wrote time.Duration // time of the last line
}

// Add takes an event, and reports whether it is one for the cluster log.
func (d *clusterLogDigest) Add(now time.Duration, e history.Event) bool {
	it, ok := itemOf(e)
	if !ok {
		return false
	}
	b := &d.topics[it.topic]
	if b.batch.count == 0 {
		if now-b.wrote >= burstResetAfter {
			b.lines, b.pause = 0, 0
		}
		b.due = max(now+batchDelay, b.wrote+b.pause)
	}
	b.batch.add(it)
	return true
}

// Next returns when the next line is due, or false if nothing waits.
func (d *clusterLogDigest) Next() (due time.Duration, waits bool) {
	for i := range d.topics {
		if b := &d.topics[i]; b.batch.count > 0 && (!waits || b.due < due) {
			due, waits = b.due, true
		}
	}
	return due, waits
}

// Take returns the lines that are due, or with all set those of every event that waits.
func (d *clusterLogDigest) Take(now time.Duration, all bool) (lines []ha.Entry) {
	for t := range topicCount {
		b := &d.topics[t]
		if b.batch.count == 0 || now < b.due && !all {
			continue
		}
		texts := b.batch.lines
		if b.batch.count > max(1, burst-b.lines) {
			texts = []string{b.batch.summary(t)}
		}
		for _, text := range texts {
			lines = append(lines, ha.Entry{Level: topics[t].level, Text: text})
		}
		b.batch, b.wrote = batch{}, now
		b.lines += len(texts)
		if b.lines >= burst {
			b.pause = min(max(2*b.pause, firstPause), longestPause)
		}
	}
	return lines
}
