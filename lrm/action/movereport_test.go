package action_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/action"
)

type failingTasks struct{ *agent }

func (a failingTasks) MigrateAndReport(sid ha.SID, target string, online bool, options ha.MigrateOptions) (action.MoveReport, error) {
	moved, err := a.Migrate(sid, target, online, options)
	return action.MoveReport{Moved: moved, TaskError: "migration problems"}, err
}

func TestTaskErrorDoesNotChangeTheCode(t *testing.T) {
	for stays, code := range map[bool]ha.ExitCode{false: ha.ExitSuccess, true: ha.ExitError} {
		w := newWorld()
		w.services["vm:100"] = ha.ServiceConfig{Node: here}
		w.guests.refuse = stays
		cmd := action.Command{SID: "vm:100", State: ha.Migrate, Target: elsewhere}
		out := action.Execute(w, failingTasks{&w.guests}, cmd, w.services["vm:100"], true)
		require.Equal(t, action.Outcome{Code: code, Acted: true, TaskError: "migration problems"}, out)
	}
}
