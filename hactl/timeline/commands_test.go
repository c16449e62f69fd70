package timeline

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/history"
)

// version is the entry of vm:100 in the status that the master has written some seconds after noon.
type version struct {
	seconds int
	entry   history.Entry
	uid     string
}

// compared returns the event of a source that has read one version after another.
func compared(before, after version) history.Event {
	e := changes(before.entry, after.entry)
	e.Previous, e.Stamp = ha.Epoch(noon(before.seconds)/second), ha.Epoch(noon(after.seconds)/second)
	e.ServiceChange.FromUID, e.ServiceChange.ToUID = before.uid, after.uid
	return e
}

// orderedFor returns the same event as the master records it.
func orderedFor(cause history.Cause, before, after version) history.Event {
	e := compared(before, after)
	e.ServiceChange.Reason = decides(cause).Reason
	return e
}

func moveLines(events ...[]history.Event) []Line {
	return slices.DeleteFunc(renderAll(events...), func(l Line) bool { return !slices.Contains(moveSteps, l.What) })
}

var (
	atRest  = version{-10, onN2, "rest"}
	ordered = version{0, leaving, "move"}
)

func TestCommandLines(t *testing.T) {
	t.Run("command has one line whenever it is seen", func(t *testing.T) {
		late := compared(version{800, onN2, "other"}, version{900, leaving, "move"})
		lines := moveLines(on("n1/crm", 0, orderedFor(history.CauseBalance, atRest, ordered)), on("n2/lrm", 1, compared(atRest, ordered)), on("n2/lrm", 900, late))
		require.Equal(t, []string{"vm:100 migrates from n2 to n3, for balance"}, texts(lines))
		require.Equal(t, "move", lines[0].CommandUID)
	})

	t.Run("two commands stay two however close they are", func(t *testing.T) {
		require.Len(t, moveLines(on("n2/lrm", 0, compared(atRest, ordered)), on("n3/lrm", 1, compared(atRest, version{1, leaving, "next"}))), 2)
	})

	t.Run("arrival has the cause of its command after the clock was set back", func(t *testing.T) {
		lines := moveLines(on("n1/crm", 0, orderedFor(history.CauseBalance, atRest, ordered)), on("n1/crm", -3580, compared(ordered, version{-3580, onN3, "there"})))
		require.Equal(t, "vm:100 has moved to n3", lines[0].Text)
		require.Equal(t, history.CauseBalance, lines[0].Cause)
		require.False(t, lines[0].Probably)
	})

	t.Run("recovery is paired across the statuses that a witness has missed", func(t *testing.T) {
		fenced := history.Entry{State: ha.Fence, Node: "n2"}
		master := on("n1/crm", 0, decides(history.CauseRecovery), compared(version{-10, fenced, "a"}, version{0, onN3, "b"}))
		witness := func(previous int) []history.Event {
			return on("n3/lrm", 5, compared(version{previous, fenced, "c"}, version{900, onN3, "d"}))
		}
		require.Equal(t, []string{"vm:100 recovered from n2 to n3"}, texts(moveLines(master, witness(-60))))
		require.Len(t, moveLines(master, witness(890)), 2, "it was on n2 again, whatever the clock of the witness says")
	})

	t.Run("renewed command keeps its cause", func(t *testing.T) {
		renewed := version{50, leaving, "renewed"}
		begin := on("n1/crm", 0, orderedFor(history.CauseBalance, atRest, ordered))
		mistaken := compared(ordered, renewed)
		mistaken.ServiceChange.Again = true
		require.Equal(t, []string{"vm:100 migrates from n2 to n3, for balance", "vm:100 still migrates from n2 to n3, for balance"},
			texts(moveLines(begin, on("n1/crm", 50, compared(ordered, renewed)), on("n2/lrm", 50, mistaken))))
		require.Equal(t, "vm:100 still migrates from n2 to n3, probably for balance", moveLines(begin, on("n2/lrm", 50, compared(ordered, renewed)))[1].Text)
		cycle := moveLines(on("n2/lrm", 50, compared(ordered, renewed), compared(renewed, ordered)))
		require.Equal(t, history.CauseUnknown, cycle[0].Cause)
	})

	t.Run("command in the queue yields to a cause in the status", func(t *testing.T) {
		move := compared(atRest, ordered)
		move.ServiceChange.To.MaintenanceNode, move.ServiceChange.Host = "n2", ha.NodeMaintenance
		require.Equal(t, []string{"vm:100 migrates from n2 to n3, probably because n2 is in maintenance"},
			texts(moveLines(on("n3/lrm", 0, history.CommandEvent("migrate vm:100 n3"), move))))
	})

	t.Run("command that a disarm has suspended is no new move", func(t *testing.T) {
		suspended := version{50, leaving, "suspended"}
		suspended.entry.Target = ""
		require.Empty(t, moveLines(on("n1/crm", 50, compared(ordered, suspended))))

		missedCommand := compared(atRest, suspended)
		missedCommand.ServiceChange.Suspended = true
		require.Empty(t, moveLines(on("n2/lrm", 50, missedCommand)))
	})

	t.Run("command for a removed service is no failure", func(t *testing.T) {
		lines := func(order ha.ServiceState, code ha.ExitCode) string {
			event := history.Event{Kind: history.KindAction, SID: "ip:192.0.2.1/24", Action: &history.Action{Command: order, Code: code}}
			return strings.Join(texts(renderAll(on("n2/lrm", 0, event))), "\n")
		}
		for _, order := range []ha.ServiceState{ha.Stopped, ha.RequestStop, ha.Started} {
			require.Contains(t, lines(order, ha.ExitError), "failed to")
			require.NotContains(t, lines(order, ha.ExitUnknownService), "failed to")
		}
	})
}
