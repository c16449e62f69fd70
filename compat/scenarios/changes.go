package scenarios

import (
	"bytes"
	"regexp"
)

// changedTexts are the log texts that the Perl stack has changed since some of the logs were recorded.
// A recording stays as it is, and is compared as the present release would have worded it.
var changedTexts = []struct {
	release  string // of pve-ha-manager, the first that is known to have the new text
	old, new string // a pattern for whole lines, and its replacement
}{
	{"5.2.8", `crm command error - node not online: ((?:migrate|relocate) \S+ (\S+))`, `ignore crm command '$1' - node '$2' not online`},
	{"5.2.8", `ignore crm command - service already on target node: (\S+ \S+ (\S+))`, `ignore crm command '$1' - service already on node '$2'`},
	{"5.2.8", `ignoring maintenance command for node (\S+) - HA stack is disarmed`, `ignoring maintenance mode request for node '$1' - HA stack is disarmed`},
	{"5.2.8", `ignoring crm command - node (\S+) is already in maintenance state`, `ignoring maintenance mode request for node '$1' - node is already in maintenance state`},
	{"5.2.8", `crm command error - node not online: enable-node-maintenance (\S+)`, `ignoring maintenance mode request for node '$1' - node is not online`},
	{ // a commanded move of a stopped service is announced like that of a running one
		"5.2.8", `(?:.*crm: (?:migrate|relocate) service '\S+' to node '\S+'\n)?` +
			`(.*crm: )(service ('\S+'): state changed from 'stopped' to '(migrate|relocate)'  \(.*target = (\S+)\))`,
		"${1}$4 service $3 to node '$5'\n$1$2",
	},
}

var changedPatterns = func() (patterns []*regexp.Regexp) {
	for _, text := range changedTexts {
		patterns = append(patterns, regexp.MustCompile(`(?m)`+text.old+`$`))
	}
	return patterns
}()

// Reworded returns a recorded log with the texts of the release that we are equal to.
func Reworded(log []byte) []byte {
	if !bytes.Contains(log, []byte(" command")) { // all of them are about commands
		return log
	}
	for i, pattern := range changedPatterns {
		log = pattern.ReplaceAll(log, []byte(changedTexts[i].new))
	}
	return log
}

// outdated are the recordings in which the Perl stack has since come to decide differently, by
// name. They are compared up to the line that it would no longer log.
var outdated = map[string]struct{ line, change string }{
	"maintenance-on-and-off-in-one-queue": {
		line:   "ignoring maintenance mode request for node 'node2' - node is already in maintenance state",
		change: "5.2.8 records a request for maintenance that comes right behind the end of the last one",
	},
}

// validPart returns what can be compared of the reworded log of a recording and of a new one.
func validPart(name string, recorded, got []byte) (want, have []byte) {
	o, listed := outdated[name]
	at := bytes.Index(recorded, []byte(o.line))
	if !listed || at < 0 {
		return recorded, got
	}
	end := bytes.LastIndexByte(recorded[:at], '\n') + 1
	return recorded[:end], got[:min(end, len(got))]
}
