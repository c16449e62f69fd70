package scenarios

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"pveha/testbed/kit/corpus"
	"pveha/testbed/kit/golden"
)

// kind is one way in which the decisions of a real node differ from those of the Perl
// stack.
type kind struct {
	name    string
	product string // what pve-ha-go does differently
	why     string
	// The first difference between the logs of a recording must match one of these
	// patterns: a line that only the Perl stack writes, or writes earlier; or a line
	// that only pve-ha-go writes, or writes earlier.
	perl, native string
	// after is a text that both logs must have before that difference; "" for none.
	after string
	// words matches log texts that only pve-ha-go has for this kind.
	words string

	perlRE, nativeRE, wordsRE *regexp.Regexp
}

// matches reports whether a pattern is set and matches a line.
func matches(re *regexp.Regexp, line string) bool { return re.String() != "" && re.MatchString(line) }

// TestRecordingsPlayedNatively runs every recording with the decisions of a real node.
// The differences are stored in a golden file, without times. The first difference in a
// recording must be of a listed kind, because everything before it was equal. Later
// differences may be consequences of it; but log texts that the Perl stack does not
// have must also belong to a listed kind.
func TestRecordingsPlayedNatively(t *testing.T) {
	cases, runs := recordings(t)
	kinds := differences(t)
	type played struct {
		perl, native []byte
		known, said  map[string]string // log texts of both
	}
	logs := make([]played, len(cases))
	parallel(len(cases), func(i int) {
		perl, native := runs[cases[i].Path].perl(), runs[cases[i].Path].native() // an error of the first is in its log
		assert.NoError(t, native.err, cases[i].Name)
		product := withoutDelays(native.log)
		logs[i] = played{perl.log, product, wordings(perl.log), wordings(product)}
	})
	known := map[string]string{}
	for _, l := range logs {
		maps.Copy(known, l.known)
	}
	found := map[string]int{}
	var all strings.Builder
	for i, c := range cases {
		perl, native := firstDifference(logs[i].perl, logs[i].native)
		if perl == native {
			continue
		}
		before, _, _ := strings.Cut(string(logs[i].perl), perl)
		name := kindOf(kinds, before, perl, native)
		assert.NotEmptyf(t, name, "%s: a difference of no listed kind:\n-%s\n+%s", c.Name, perl, native)
		found[name]++
		for wording, line := range logs[i].said {
			if _, ok := known[wording]; ok {
				continue
			}
			n := slices.IndexFunc(kinds, func(k kind) bool { return matches(k.wordsRE, line) })
			assert.GreaterOrEqualf(t, n, 0, "%s: words of no listed kind: %s", c.Name, line)
		}
		if d := corpus.Diff("", "", decisions(logs[i].perl), decisions(logs[i].native)); d != "" {
			fmt.Fprintf(&all, "## %s: %s\n%s", c.Name, name, changes(d))
		}
	}
	for _, k := range kinds {
		assert.NotZerof(t, found[k.name], "no recording differs in: %s", k.name)
	}
	t.Log(found)
	golden.Golden(t, "testdata/native.golden", []byte(all.String()))
}

var delayLine = regexp.MustCompile(`(?m)^(noti|emai) +\d+ +\S+: (delayed|HA: (down|state unknown) for 5 minutes): .*\n`)

// withoutDelays removes the lines that say that a service waits, and why. They decide nothing and depend on the time
// alone. As a kind of difference they would come first in most recordings, and excuse whatever follows.
func withoutDelays(log []byte) []byte { return delayLine.ReplaceAll(log, nil) }

// differences returns the listed kinds with compiled patterns.
func differences(t *testing.T) []kind {
	t.Helper()
	kinds := slices.Clone(nativeKinds)
	for i := range kinds {
		k := &kinds[i]
		k.perlRE, k.nativeRE, k.wordsRE = regexp.MustCompile(k.perl), regexp.MustCompile(k.native), regexp.MustCompile(k.words)
	}
	return kinds
}

// kindOf returns the name of the kind to which the first difference belongs. The
// difference is the line with the earlier time; if the times are equal, it may be
// either line. before is the log up to there.
func kindOf(kinds []kind, before, perl, native string) string {
	order := cmp.Compare(timeOf(perl), timeOf(native))
	for _, k := range kinds {
		if !strings.Contains(before, k.after) {
			continue
		}
		if order <= 0 && matches(k.perlRE, perl) || order >= 0 && matches(k.nativeRE, native) {
			return k.name
		}
	}
	return ""
}

// timeOf returns the time of a line in seconds. The end of a log counts as the latest
// time.
func timeOf(line string) int {
	fields := strings.Fields(line)
	if len(fields) < 2 {
		return 1 << 30
	}
	seconds, err := strconv.Atoi(fields[1])
	if err != nil {
		return 1 << 30
	}
	return seconds
}

// firstDifference returns the first lines in which two logs differ, including times, or
// two empty strings if the logs are equal.
func firstDifference(perl, native []byte) (p, n string) {
	a, b := strings.Split(string(perl), "\n"), strings.Split(string(native), "\n")
	for i := range max(len(a), len(b)) {
		p, n = "", ""
		if i < len(a) {
			p = a[i]
		}
		if i < len(b) {
			n = b[i]
		}
		if p != n {
			return p, n
		}
	}
	return "", ""
}

var (
	names     = regexp.MustCompile(`\b((vm|ct|fa):\d+|node\d+)\b`)
	inBracket = regexp.MustCompile(`\([^)]*\)`)
	numbers   = regexp.MustCompile(`[0-9.]+`)
	lists     = regexp.MustCompile(`X(, X)+`)
)

// wordings returns the texts that the daemons log, without names, numbers and remarks
// in brackets. Each has an example line.
func wordings(log []byte) map[string]string {
	said := map[string]string{}
	for line := range strings.Lines(string(log)) {
		fields := strings.SplitN(line, ": ", 2)
		if len(fields) < 2 || !strings.Contains(fields[0], "/") {
			continue
		}
		text := numbers.ReplaceAllString(inBracket.ReplaceAllString(names.ReplaceAllString(fields[1], "X"), ""), "0")
		said[lists.ReplaceAllString(text, "X")] = line
	}
	return said
}

var (
	change = regexp.MustCompile(`/crm: (?:service|node) '(\S+)': state changed from '(\S+)' (?:to|=>) '(\S+)'(?:  \((.*)\))?`)
	given  = regexp.MustCompile(`(?:node|target|timeout) = `)
)

// decisions returns the decisions of the masters in order: one line for each change of
// a service or node, with the node assigned to it.
func decisions(log []byte) []byte {
	var b bytes.Buffer
	for _, m := range change.FindAllStringSubmatch(string(log), -1) {
		fmt.Fprintln(&b, strings.TrimSpace(m[1]+" "+m[2]+">"+m[3]+" "+given.ReplaceAllString(m[4], "")))
	}
	return b.Bytes()
}

// changes returns the lines that differ, with their positions.
func changes(diff string) string {
	var b strings.Builder
	for line := range strings.Lines(diff) {
		if strings.HasPrefix(line, "---") || strings.HasPrefix(line, "+++") {
			continue
		}
		if strings.HasPrefix(line, "-") || strings.HasPrefix(line, "+") || strings.HasPrefix(line, "@@") {
			b.WriteString(line)
		}
	}
	return b.String()
}

// The list in docs/design/recorded-differences.md is generated from the kinds; -update writes it.
func TestNativeKindsAreDocumented(t *testing.T) {
	var b strings.Builder
	for _, k := range nativeKinds {
		title := strings.ToUpper(k.name[:1]) + k.name[1:]
		fmt.Fprintf(&b, "- **%s.**\n  %s\n  %s\n", title, k.product, k.why)
	}
	golden.Section(t, "../../docs/design/recorded-differences.md", "native", b.String())
}
