//go:build upstream

package drift

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/golden"
)

// The saved list has the tests of the latest release.
func TestPublishedTestsAreKnown(t *testing.T) {
	var out bytes.Buffer
	equal, err := Check(golden.Shared(t, "golden", "upstream-5.2.8"), &out)
	require.NoError(t, err)
	require.True(t, equal, out.String())
	require.Equal(t, "\n10 published tests are equal, 0 differ\n", out.String())

	out.Reset()
	_, err = Check(golden.Shared(t, "golden", "upstream-newer"), &out)
	require.NoError(t, err)
	require.Equal(t, `
Published tests that are new, or differ:
  equal    changed   scenario test-node-affinity-nonstrict7
  equal    changed   scenario test-node-affinity-strict7

40 published tests are equal, 0 differ
`, out.String(), "5.2.8 has changed two tests of 5.2.5")
}
