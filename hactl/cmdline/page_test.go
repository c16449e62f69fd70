package cmdline

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFill(t *testing.T) {
	require.Equal(t, "- größer als\n  zwölf\n", Fill("- ", "  ", "größer als zwölf", 12))
	require.Equal(t, "a\n  much-too-long\n  b\n", Fill("", "  ", "a much-too-long b", 5))
	require.Equal(t, "on 'node1' run\n'pvecm status', then\n", Fill("", "", "on 'node1' run 'pvecm status', then", 22))
}
