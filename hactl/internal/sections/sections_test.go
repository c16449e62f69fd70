package sections_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/internal/sections"
)

func TestParse(t *testing.T) {
	const beginning = "Welcome\n\n@@ empty\n\n@@ log\n first\n @@ end\n"
	all, err := sections.Parse(beginning + "@@ end\n")
	require.NoError(t, err)
	require.Equal(t, map[string][]string{"": {"Welcome"}, "empty": nil, "log": {"first", "@@ end"}, "end": nil}, all)

	_, err = sections.Parse(beginning + " last\n")
	require.EqualError(t, err, `its answer ends with "last"`)
}
