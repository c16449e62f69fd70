package timeline

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/history"
)

func TestErrorOfAMigrationTask(t *testing.T) {
	for code, want := range map[ha.ExitCode]string{
		ha.ExitSuccess: "vm:100 is on n3, but its migration from n2 has failed: migration problems",
		ha.ExitError:   "vm:100 failed to move from n2 to n3: migration problems",
	} {
		act := &history.Action{Command: ha.Migrate, Target: "n3", Code: code, TaskError: "migration problems"}
		event := history.Event{Kind: history.KindAction, SID: "vm:100", Action: act}
		require.Contains(t, texts(renderAll(on("n2/lrm", 0, event))), want)
	}
}
