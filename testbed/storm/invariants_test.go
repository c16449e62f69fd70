package storm

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheManualListsEveryInvariant(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(root, "docs", "development", "invariants.md"))
	require.NoError(t, err)
	table, _, _ := strings.Cut(string(page), "\n## ")
	rows := regexp.MustCompile(`(?m)^\| (I\d+) \|`).FindAllStringSubmatch(table, -1)
	require.Len(t, rows, len(Invariants))
	for i, invariant := range Invariants {
		require.Equal(t, "I"+strconv.Itoa(i), number(invariant))
		require.Equal(t, number(invariant), rows[i][1])
	}
}
