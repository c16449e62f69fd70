package action_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/action"
)

func TestWorkerLooksAgainBeforeItEndsAGuest(t *testing.T) {
	for name, c := range map[string]struct {
		sid    ha.SID
		change func(*world)
		code   ha.ExitCode
		acts   []string
	}{
		"a VM":                   {"vm:1", func(*world) {}, ha.ExitSuccess, []string{"agent shutdown vm:1 0"}},
		"a container":            {"ct:1", func(*world) {}, ha.ExitSuccess, []string{"agent shutdown ct:1 "}},
		"a container that hangs": {"ct:1", func(w *world) { w.guests.refuse = true }, ha.ExitError, []string{"agent shutdown ct:1 ", "agent shutdown ct:1 0"}},
		"it has ended":           {"vm:1", func(w *world) { clear(w.guests.running) }, ha.ExitSuccess, nil},
		"a backup has begun":     {"vm:1", func(w *world) { w.guests.locks["vm:1"] = "backup" }, ha.ExitIgnored, nil},
		"a replication":          {"vm:1", func(w *world) { w.guests.task = "it is replicated" }, ha.ExitIgnored, nil},
		"it was started again":   {"vm:1", func(w *world) { w.guests.life = "2" }, ha.ExitIgnored, nil},
		"it has left":            {"vm:1", func(w *world) { w.services["vm:1"] = ha.ServiceConfig{Node: elsewhere} }, ha.ExitIgnored, nil},
	} {
		w := newWorld()
		w.services[c.sid] = ha.ServiceConfig{Node: here}
		w.guests.running[c.sid], w.guests.life = true, "1"
		c.change(w)
		out := action.Execute(w, &w.guests, action.Command{SID: c.sid, State: ha.RequestStop, Timeout: "0", DeadLife: "1"}, w.services[c.sid], true)
		require.Equal(t, c.code, out.Code, name)
		require.Equal(t, c.acts, w.acts(), name)
	}
}
