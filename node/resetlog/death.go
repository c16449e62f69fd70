package resetlog

import (
	"slices"
	"strings"

	"pveha/internal/history"
	"pveha/node/crashlog"
)

// addDeath adds how the daemon ended whose death has let the watchdog expire.
//
// Each process that takes over the watchdog writes its own record. A stack trace that is older than the record is
// therefore from a crash that the node has survived.
func (l *Log) addDeath(reset *history.Reset) {
	daemon := strings.TrimPrefix(reset.Client, programOf(""))
	if !reset.Died || !slices.Contains([]string{"crm", "lrm"}, daemon) {
		return
	}
	last := l.recordOf(daemon, reset.Boot)
	switch crash := l.lastCrash(daemon); {
	case last.Exited:
		reset.Exited = true
	case !last.Traces:
	case crash.Time.Before(last.Armed):
		reset.Killed = true
	case moment(crash.Time) <= reset.Due:
		reset.Panic = crash.Cause
	}
}

// recordOf returns the record that a daemon has left in a boot, or zero.
func (l *Log) recordOf(daemon, boot string) record {
	path := recordFile(l.config.Dir, daemon)
	for _, name := range []string{path, aside(path)} { // the other daemon may have renamed it
		if old, err := readJSON[record](name); err == nil && old.Boot == boot {
			return old
		}
	}
	return record{}
}

// lastCrash returns the last crash of a daemon that has left a trace, or zero.
func (l *Log) lastCrash(daemon string) (last crashlog.Crash) {
	for range 2 { // the starting daemon moves its last trace, which one search can miss
		if crash := crashlog.TracesOf(l.config.Dir, programOf(daemon)).Last(); crash != nil && crash.Time.After(last.Time) {
			last = *crash
		}
	}
	return last
}
