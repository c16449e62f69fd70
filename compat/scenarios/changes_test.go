package scenarios

import (
	"bytes"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/corpus"
)

func TestReworded(t *testing.T) {
	t.Run("every changed text is in a recording", func(t *testing.T) {
		cases, _ := recordings(t)
		for i, pattern := range changedPatterns {
			require.True(t, slices.ContainsFunc(cases, func(c corpus.Case) bool {
				log := c.Files[Expectation]
				return bytes.Contains(log, []byte(" command")) && pattern.Match(log)
			}), changedTexts[i].old)
		}
	})

	t.Run("log of the present release is not reworded", func(t *testing.T) {
		const log = "info 1 a/crm: got crm command: migrate vm:1 b\n" +
			"info 1 a/crm: migrate service 'vm:1' to node 'b'\n" +
			"info 1 a/crm: service 'vm:1': state changed from 'stopped' to 'migrate'  (node = a, target = b)\n"
		require.Equal(t, log, string(Reworded([]byte(log))))
	})
}

// An outdated recording must be there, and part from our log at the very line that is listed.
func TestOutdatedRecordingsDifferWhereTheyAreSaidTo(t *testing.T) {
	cases, runs := recordings(t)
	for name, o := range outdated {
		i := slices.IndexFunc(cases, func(c corpus.Case) bool { return c.Name == name })
		require.GreaterOrEqual(t, i, 0, name)
		recorded, _ := firstDifference(Reworded(cases[i].Files[Expectation]), runs[cases[i].Path].perl().log)
		require.Contains(t, recorded, o.line, o.change)
	}
}
