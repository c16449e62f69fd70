//go:build e2e && real

package storage

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/require"
)

// span is the time of a migration or of a reboot.
type span struct {
	subject  string // the ID of the VM, or the name of the node
	from, to time.Time
}

// The first group of each pattern pairs a line of the journal with another one.
var (
	migrationBegins = regexp.MustCompile(`> starting task UPID:\S+:qmigrate:(\d+):`)
	migrationEnds   = regexp.MustCompile(`> end task UPID:\S+:qmigrate:(\d+):`)
	rebootBegins    = regexp.MustCompile(`^(\S+) systemd\[1\]: Stopped target multi-user\.target`)
	rebootEnds      = regexp.MustCompile(`^(\S+) systemd\[1\]: Startup finished`)
)

// spans returns the times between a line that begins something and the line that ends it, from the journals of all nodes
// and in the order of their beginnings.
func (c *cluster) spans(begins, ends *regexp.Regexp) []span {
	c.t.Helper()
	var all []span
	for _, n := range c.Nodes() {
		journal, err := n.Log()
		require.NoError(c.t, err)
		open := map[string]time.Time{}
		for line := range strings.Lines(journal) {
			stamp, text, _ := strings.Cut(line, " ")
			at, err := parseJournalTime(stamp)
			if err != nil { // output on the console
				continue
			}
			if match := begins.FindStringSubmatch(text); match != nil {
				open[match[1]] = at
			}
			if match := ends.FindStringSubmatch(text); len(match) > 1 && !open[match[1]].IsZero() {
				all = append(all, span{subject: match[1], from: open[match[1]], to: at})
				delete(open, match[1])
			}
		}
		require.Empty(c.t, open, "the journal of %s has no line like %s", n.Name, ends)
	}
	slices.SortFunc(all, byBeginning)
	return all
}

// parseJournalTime reads both forms of the time zone. It has a colon since systemd 255.
func parseJournalTime(stamp string) (time.Time, error) {
	if at, err := time.Parse(time.RFC3339Nano, stamp); err == nil {
		return at, nil
	}
	return time.Parse("2006-01-02T15:04:05.999999-0700", stamp)
}

func byBeginning(a, b span) int { return a.from.Compare(b.from) }

// covered returns for how long at least one of the spans lasted.
func covered(spans ...span) (total time.Duration) {
	var reached time.Time
	for _, s := range slices.SortedFunc(slices.Values(spans), byBeginning) {
		if s.from.After(reached) {
			reached = s.from
		}
		if s.to.After(reached) {
			total += s.to.Sub(reached)
			reached = s.to
		}
	}
	return total
}
