package cfsemu_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// rows returns the cells of all tables in a text, without the headings.
func rows(text string) [][]string {
	var all [][]string
	for line := range strings.SplitSeq(text, "\n") {
		if !strings.HasPrefix(line, "| ") || strings.HasPrefix(line, "| part ") {
			continue
		}
		var cells []string
		for cell := range strings.SplitSeq(strings.Trim(line, "|"), "|") {
			cells = append(cells, strings.TrimSpace(cell))
		}
		all = append(all, cells)
	}
	return all
}

// measuredParts numbers the behaviours that were measured on a real pmxcfs.
const measuredParts = `
1.1 1.2 1.3 1.4 1.5 1.6 1.7 1.8 1.9 1.10 1.11 1.12 1.13 2 3 3.1 3.2 3.3 4 4.1 4.2 4.3 4.4
5 5.1 5.2 5.3 6 6.1 6.2 6.3 6.4 6.5 7 7.1 7.2 7.3 7.4 8 9 9.1 9.2`

// Every measured fact is either emulated, with a test, or listed as not emulated.
func TestFactsAreComplete(t *testing.T) {
	listed, err := os.ReadFile("FACTS.md")
	require.NoError(t, err)
	emulated, left, found := strings.Cut(string(listed), "## Not emulated")
	require.True(t, found)
	tests := testNames(t)
	covered := map[string]bool{}
	for _, cells := range rows(emulated) {
		require.Len(t, cells, 3, cells)
		covered[cells[0]] = true
		for name := range strings.SplitSeq(cells[2], ", ") {
			require.Contains(t, tests, name, "named by part %s", cells[0])
		}
	}
	for _, cells := range rows(left) {
		require.Len(t, cells, 3, cells)
		require.NotEmpty(t, cells[2], "the reason why %s of part %s is left out", cells[1], cells[0])
		covered[cells[0]] = true
	}
	parts := strings.Fields(measuredParts)
	for _, part := range parts {
		inside := slices.ContainsFunc(parts, func(p string) bool { return strings.HasPrefix(p, part+".") })
		require.True(t, covered[part] || inside, "part %s is not in FACTS.md", part)
	}
	for part := range covered {
		require.Contains(t, parts, part, "part %s of FACTS.md is none of the measured ones", part)
	}
}

// testNames returns the tests of this package, and those of the packages below it, with
// the name of the package.
func testNames(t *testing.T) []string {
	t.Helper()
	var names []string
	for prefix, pattern := range map[string]string{"": "*_test.go", "fusemount ": "fusemount/*_test.go", "ipcserve ": "ipcserve/*_test.go"} {
		files, err := filepath.Glob(pattern)
		require.NoError(t, err)
		require.NotEmpty(t, files)
		for _, file := range files {
			source, err := os.ReadFile(file)
			require.NoError(t, err)
			for _, m := range regexp.MustCompile(`(?m)^func (Test\w+)\(t \*testing\.T\)`).FindAllStringSubmatch(string(source), -1) {
				names = append(names, prefix+m[1])
			}
		}
	}
	return names
}
