package agent

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/lrm/action"
)

func TestMoveReportsItsTask(t *testing.T) {
	for status, want := range map[string]string{"OK": "", "WARNINGS: 2": "", "migration problems": "migration problems"} {
		m := newMachine(t, func(cfg *Config) { cfg.Action = []string{"sh", "-c", "echo task x; echo done " + status} })
		report, err := action.MoveReporter(m.agent).MigrateAndReport("vm:100", "node2", true, "")
		require.NoError(t, err)
		require.Equal(t, action.MoveReport{Moved: true, TaskError: want}, report)
	}
}
