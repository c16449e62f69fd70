package replay

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/decide"
	"pveha/internal/ha"
	"pveha/internal/history"
)

func TestCommandIsRecordedWithItsDecision(t *testing.T) {
	decision := func(cause history.Cause) decide.Record {
		return decide.Record{Kind: history.KindDecision, SID: "vm:100", Node: "n2", Reason: &history.Reason{Cause: cause}}
	}
	status := func(uid string) *ha.ManagerStatus {
		return &ha.ManagerStatus{ServiceStatus: map[ha.SID]*ha.ServiceStatus{"vm:100": {State: ha.Migrate, Node: "n1", Target: "n2", UID: uid}}}
	}
	command, rule := decision(history.CauseCommand), decision(history.CauseRule)
	rests, moves := decide.Change{SID: "vm:100", To: ha.Started}, decide.Change{SID: "vm:100", To: ha.Migrate}
	for name, test := range map[string]struct {
		effects []decide.Effect
		reason  *history.Reason
		again   bool
	}{
		"a command comes before the write": {[]decide.Effect{rests, rule, moves, command}, rule.Reason, true},
		"the guest is found in between":    {[]decide.Effect{rests, command, decision(history.CauseFound), moves}, command.Reason, true},
		"a command was dropped":            {[]decide.Effect{command, rests, moves}, nil, true},
		"the order is only renewed":        {[]decide.Effect{command}, nil, false},
	} {
		var change *history.ServiceChange
		tape := NewRecorder(func(e history.Event) { change = e.ServiceChange })
		tape.TookOver(status("old"))
		for _, effect := range test.effects {
			tape.Reported(effect)
		}
		tape.Wrote(status("new"))
		require.Equal(t, test.reason, change.Reason, name)
		require.Equal(t, test.again, change.Again, name)
	}
}
