package repocheck_test

import (
	"os"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// hostedJobLimit is the time after which GitHub cancels a job on its own runners.
const hostedJobLimit = 6 * time.Hour

// A test that reaches its own timeout prints where it hangs. A job that is cancelled does not.
func TestTimeoutsOfTestsFitIntoAJobOfTheWorkflow(t *testing.T) {
	workflow, err := os.ReadFile(root + "/.github/workflows/ci.yml")
	require.NoError(t, err)
	var limits []time.Duration
	for _, match := range regexp.MustCompile(`timeout-minutes: (\d+)`).FindAllSubmatch(workflow, -1) {
		limit, err := time.ParseDuration(string(match[1]) + "m")
		require.NoError(t, err)
		limits = append(limits, limit)
	}
	jobLimit := slices.Max(limits)
	require.LessOrEqual(t, jobLimit, hostedJobLimit)

	makefile, err := os.ReadFile(root + "/Makefile")
	require.NoError(t, err)
	timeouts := regexp.MustCompile(`[ ,](\d+[mh])\b`).FindAllSubmatch(makefile, -1)
	require.NotEmpty(t, timeouts)
	for _, match := range timeouts {
		timeout, err := time.ParseDuration(string(match[1]))
		require.NoError(t, err)
		require.Less(t, timeout, jobLimit)
	}
}
