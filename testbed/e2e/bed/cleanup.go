package bed

import "github.com/stretchr/testify/require"

// T is the part of [testing.TB] that [Cluster.CloseAfter] needs.
type T interface {
	require.TestingT
	Failed() bool
	Cleanup(func())
	Logf(format string, args ...any)
}

// CloseAfter closes the cluster at the end of a test. If the test has failed, it first logs the report.
// Clean-ups that are registered later run before this one, so the report also covers their failures.
func (c *Cluster) CloseAfter(t T) {
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("%s", c.Report())
		}
		require.NoError(t, c.Close())
	})
}
