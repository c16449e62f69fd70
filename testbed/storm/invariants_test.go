package storm

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/storm/invariants"
)

func TestManualListsEveryInvariant(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(root, "docs", "development", "invariants.md"))
	require.NoError(t, err)
	table, _, _ := strings.Cut(string(page), "\n## ")
	rows := regexp.MustCompile(`(?m)^\| (I\d+) \|`).FindAllStringSubmatch(table, -1)
	require.Len(t, rows, len(invariants.All))
	for i, invariant := range invariants.All {
		require.Equal(t, "I"+strconv.Itoa(i), invariants.Number(invariant))
		require.Equal(t, invariants.Number(invariant), rows[i][1])
	}
}
