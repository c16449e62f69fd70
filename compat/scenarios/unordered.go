package scenarios

import (
	"bytes"
	"regexp"
	"slices"
)

// Accidents of the recorded logs: differences between two runs of the Perl stack with
// the same scenario, because it iterates over a hash. They were found by running a
// scenario of the original with PERL_HASH_SEED=0, 1, 2 and so on. The comparison
// ignores these differences and no others.
var unorderedLines = []struct {
	lines    *regexp.Regexp
	repeated bool // the number of repetitions is an accident as well as the order
}{
	// Services that lost their configuration in the same round are removed.
	{lines: regexp.MustCompile(`^info +\d+ +\S+/crm: removing stale service '`)},
	// The simulator adds up the load of a node, guest by guest. It warns as soon as it
	// is too high, and again for every further guest.
	{lines: regexp.MustCompile(`^warning +\d+ +hardware: overcommitted (cpu|mem) on '`), repeated: true},
}

// sortUnorderedLines sorts neighbouring lines whose order is an accident.
func sortUnorderedLines(log []byte) []byte {
	lines := bytes.SplitAfter(log, []byte("\n"))
	for _, accident := range unorderedLines {
		for i := 0; i < len(lines); {
			end := i
			for end < len(lines) && accident.lines.Match(lines[end]) {
				end++
			}
			slices.SortFunc(lines[i:end], bytes.Compare)
			if accident.repeated {
				once := slices.CompactFunc(lines[i:end], bytes.Equal)
				lines = slices.Delete(lines, i+len(once), end)
				end = i + len(once)
			}
			i = max(end, i+1)
		}
	}
	return bytes.Join(lines, nil)
}
