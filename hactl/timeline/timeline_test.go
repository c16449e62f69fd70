package timeline

import (
	"encoding/json"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/node/recorder"
)

// on returns events as a source records them at a time, from a status of the same second.
func on(by history.Source, seconds int, events ...history.Event) []history.Event {
	events = slices.Clone(events)
	for i := range events {
		e := &events[i]
		e.By, e.Time = by, noon(seconds)
		if e.Stamp == 0 && (e.ServiceChange != nil || e.NodeChange != nil) {
			e.Stamp = ha.Epoch(e.Time / second)
		}
	}
	return events
}

func texts(lines []Line) (reported []string) {
	for _, l := range lines {
		reported = append(reported, l.Text)
	}
	return reported
}

func renderAll(events ...[]history.Event) []Line { return Build(slices.Concat(events...)) }

func changes(from, to history.Entry) history.Event {
	return history.Event{Kind: history.KindService, SID: "vm:100", ServiceChange: &history.ServiceChange{From: from, To: to, Master: "n1"}}
}

func sees(online ...string) history.Event {
	v := &history.View{Files: true, Quorate: len(online) > 1, Nodes: map[string]history.Member{"n1": {}, "n2": {}, "n3": {}}}
	for _, node := range online {
		v.Nodes[node] = history.Member{Online: true}
	}
	return history.Event{Kind: history.KindView, View: v}
}

func decides(cause history.Cause) history.Event {
	return history.Event{Kind: history.KindDecision, SID: "vm:100", Node: "n3", Reason: &history.Reason{Cause: cause, From: "n2"}}
}

var (
	onN2    = history.Entry{State: ha.Started, Node: "n2"}
	onN3    = history.Entry{State: ha.Started, Node: "n3"}
	leaving = history.Entry{State: ha.Migrate, Node: "n2", Target: "n3"}
	starts  = history.Event{Kind: history.KindStart, Seq: 9, Start: &history.Start{Boot: "a"}}
)

func TestTimeline(t *testing.T) {
	t.Run("node fenced twice within a minute shows twice", func(t *testing.T) {
		method := history.Event{Kind: history.KindFence, Node: "n2", Fence: &history.Fence{Method: "device"}}
		over := history.Event{Kind: history.KindNode, Node: "n2", NodeChange: &history.NodeChange{From: ha.NodeFence, To: ha.NodeUnknown}}
		require.Equal(t, []string{"n2 fenced by fence device", "n2 fenced by fence device"}, texts(renderAll(
			on("n3/lrm", 1, over), on("n3/lrm", 21, over), on("n1/crm", 0, method, over), on("n1/crm", 20, method, over), on("n1/lrm", 2, over), on("n1/lrm", 22, over),
		)))
		require.Equal(t, []string{"n2 fenced; the fencing method is not known"}, texts(renderAll(on("n3/lrm", 1, over), on("n1/lrm", 2, over))))
	})

	t.Run("wrong clock reports nothing twice", func(t *testing.T) {
		move := changes(onN2, leaving)
		move.Stamp = ha.Epoch(noon(0) / second)
		require.Equal(t, []string{
			"the clock of n3 is 2h0m0s behind the time in the master's status, so its lines may be out of order",
			"vm:100 migrates from n2 to n3, for balance",
		}, texts(renderAll(on("n1/crm", 0, decides(history.CauseBalance), move), on("n3/lrm", -7200, move))))
	})

	t.Run("cause of a move", func(t *testing.T) {
		asked := history.CommandEvent("migrate vm:100 n3")
		given := history.CommandEvent("migrate vm:100 n3")
		given.Command.Issuer = "alice@pve on n2"
		refusal := history.Event{Kind: history.KindCommand, SID: "vm:100", Command: &history.Command{Refusal: "no"}}
		recovery := decides(history.CauseRecovery)
		recovery.Reason.Choice = history.ChoiceFewest
		move, lostNode := changes(onN2, leaving), changes(history.Entry{State: ha.Fence, Node: "n2"}, onN3)
		for want, events := range map[string][][]history.Event{
			"vm:100 migrates from n2 to n3, probably by a command of alice@pve on n2": {
				on("n2/ha-manager", 0, given), on("n3/lrm", 1, asked), on("n3/lrm", 9, move),
			},
			"vm:100 migrates from n2 to n3, by a command": {on("n1/crm", 0, asked, decides(history.CauseCommand)), on("n1/crm", 900, move)},
			// The master died after its write.
			"vm:100 migrates from n2 to n3, probably for balance": {on("n1/crm", 0, decides(history.CauseBalance)), on("n3/lrm", 1, move)},
			// Nothing here is why: a decision of another master, and a command that was refused.
			"vm:100 migrates from n2 to n3; cause unknown": {
				on("n2/crm", 0, decides(history.CauseBalance)), on("n1/crm", 1, asked, refusal), on("n3/lrm", 2, move),
			},
			// Its write has failed, and the next master finds the guest there.
			"vm:100 recovered from n2 to n3, which had the fewest guests": {
				on("n1/crm", 0, recovery), on("n3/crm", 200, decides(history.CauseFound), lostNode),
			},
			"vm:100 was probably recovered from n2 to n3": {on("n3/lrm", 60, history.Event{Kind: history.KindGuest, SID: "vm:100", Node: "n3"}, lostNode)},
			// The administrator has moved it while the master waited for the lock.
			"vm:100 is on n3 instead of n2; cause unknown": {
				on("n3/lrm", 0, history.Event{Kind: history.KindGuest, SID: "vm:100", Node: "n3"}), on("n3/lrm", 60, lostNode),
			},
		} {
			lines := renderAll(events...)
			last := lines[len(lines)-1]
			require.Equal(t, want, last.Text)
			require.Equal(t, strings.Contains(want, "probably"), last.Probably, want)
		}
		elsewhere := history.Entry{State: ha.Migrate, Node: "n1", Target: "n2"}
		reported := texts(renderAll(on("n3/lrm", 0, asked), on("n3/lrm", 5, changes(history.Entry{State: ha.Started, Node: "n1"}, elsewhere)),
			on("n3/lrm", 15, changes(elsewhere, onN2)), on("n3/lrm", 25, move)))
		require.Equal(t, "vm:100 migrates from n2 to n3; cause unknown", reported[len(reported)-1], "another move has ended the command")
		require.Empty(t, renderAll(on("n1/crm", 0, decides(history.CauseBalance))), "a decision that was never written")
	})

	t.Run("gap is named and filled", func(t *testing.T) {
		places := func(node string) history.Event {
			return history.Event{Kind: history.KindPlaces, Places: map[ha.SID]string{"vm:100": node}}
		}
		cut := slices.Concat(
			on("n2/lrm", 0, starts, sees("n1", "n2", "n3"), places("n2")), on("n2/lrm", 100, sees("n2")), on("n2/lrm", 400, sees("n1", "n2", "n3"), places("n3")),
		)
		other := slices.Concat(on("n3/lrm", 0, starts, sees("n1", "n2", "n3")), on("n3/lrm", 200, changes(history.Entry{State: ha.Fence, Node: "n2"}, onN3)))
		require.Equal(t, []string{
			"gap in the record of n2, of 5m0s: it had no quorum", "vm:100 is on n3, and was on n2 before the gap; cause unknown",
		}, texts(About(renderAll(cut), "vm:100")))
		require.Equal(t, []string{"vm:100 was probably recovered from n2 to n3"}, texts(About(renderAll(cut, other), "vm:100")))
		require.Contains(t, texts(renderAll(cut, other)), "gap in the record of n2, of 5m0s: it had no quorum; filled from n3")
		require.Empty(t, About(renderAll(cut), "vm:999"))
	})

	t.Run("why names what may hide a later move", func(t *testing.T) {
		loss := history.Event{Kind: history.KindLoss, Loss: &history.Loss{Kind: history.LossDamaged, Events: 3, Since: noon(50), Detail: "lrm-1.rec, byte 80"}}
		back := history.Entry{State: ha.Migrate, Node: "n3", Target: "n2"}
		lines := renderAll(
			on("n3/lrm", 0, changes(onN2, leaving)), on("n3/lrm", 43, changes(leaving, onN3)), on("n3/lrm", 44, changes(onN3, back)),
			on("n3/lrm", 45, changes(back, onN3)), on("n3/lrm", 60, loss),
		)
		require.Equal(t, []string{
			"vm:100 migrates from n2 to n3; cause unknown", "vm:100 has moved to n3, in 43s",
			"gap in the record of n3, of 10s: 3 events of its LRM cannot be read (lrm-1.rec, byte 80)",
		}, texts(Why(lines, "vm:100")))
		require.Empty(t, Why(lines, "vm:101"))
	})

	t.Run("node that shuts down is not lost", func(t *testing.T) {
		mode := history.Event{Kind: history.KindMode, Node: "n2", Mode: ha.ModeShutdown}
		leaves := slices.Concat(on("n1/lrm", 0, sees("n1", "n2", "n3")), on("n1/lrm", 50, sees("n1", "n3")))
		require.Equal(t, []string{"n2 lost"}, texts(renderAll(leaves)))
		require.Equal(t, []string{"n2 has left, as it announced"}, texts(renderAll(leaves, on("n1/lrm", 51, mode))))
		own := on("n2/lrm", 5, history.Event{Kind: history.KindShutdown, Shutdown: &history.Shutdown{Reboot: true, Policy: ha.PolicyMigrate}})
		require.Equal(t, []string{"n2 reboots, with the shutdown policy 'migrate'", "n2 has left, as it announced"}, texts(renderAll(leaves, own, on("n1/lrm", 51, mode))))
	})

	t.Run("daemon that stood still reports nothing as new", func(t *testing.T) {
		pause := history.Event{Kind: history.KindLoss, Loss: &history.Loss{Kind: history.LossPaused, Since: noon(10)}}
		require.Equal(t, []string{"gap in the record of n3, of 1m50s: its LRM stood still; filled from n1", "n2 lost"}, texts(renderAll(
			on("n1/lrm", 0, sees("n1", "n2", "n3")), on("n1/lrm", 20, sees("n1", "n3")),
			on("n3/lrm", 0, sees("n1", "n2", "n3")), on("n3/lrm", 120, pause, sees("n1", "n3")),
		)))
	})

	t.Run("rules report why a Perl master moves", func(t *testing.T) {
		const home, pair = "node-affinity: home\n\tresources vm:100\n\tnodes n3\n", "resource-affinity: pair\n\tresources vm:100,vm:101\n\taffinity "
		edited := history.Event{Kind: history.KindConfig, Config: &history.Config{File: "ha/rules.cfg", Section: "home", Added: true}}
		partnerOn := func(node string) history.Event {
			return history.Event{Kind: history.KindPlaces, Places: map[ha.SID]string{"vm:101": node}}
		}
		for name, test := range map[string]struct {
			rules, groups string
			resource      map[string]string
			before        []history.Event
			want          string
		}{
			"failback":         {rules: home, want: ", probably because n3 has a higher priority in rule 'home' (failback)"},
			"a new rule":       {rules: home, before: []history.Event{edited}, want: ", probably as required by rule 'home'"},
			"without failback": {rules: home, resource: map[string]string{"failback": "0"}, want: "; cause unknown"},
			"a strict rule":    {rules: home + "\tstrict 1\n", resource: map[string]string{"failback": "0"}, want: ", probably as required by rule 'home'"},
			"a stopped guest":  {rules: home, resource: map[string]string{"state": "stopped"}, want: "; cause unknown"},
			"a disabled rule":  {rules: home + "\tdisable 1\n", want: "; cause unknown"},
			"to another node":  {rules: "node-affinity: home\n\tresources vm:100\n\tnodes n1\n", want: "; cause unknown"},
			"a group": {
				groups: "group: old\n\tnodes n3\n", resource: map[string]string{"group": "old"},
				want: ", probably because n3 has a higher priority in rule 'ha-group-old' (failback)",
			},
			"apart":        {rules: pair + "negative\n", before: []history.Event{partnerOn("n2")}, want: ", probably as required by rule 'pair'"},
			"apart anyway": {rules: pair + "negative\n", before: []history.Event{partnerOn("n1")}, want: "; cause unknown"},
			"to a partner": {rules: pair + "positive\n", before: []history.Event{partnerOn("n3")}, want: ", probably as required by rule 'pair'"},
			"after a partner, who may have been told to": {
				rules: pair + "positive\n", want: "; cause unknown",
				before: []history.Event{{Kind: history.KindService, SID: "vm:101", ServiceChange: &history.ServiceChange{From: onN2, To: leaving}}},
			},
			"with a partner": {
				rules: pair + "positive\n", before: []history.Event{partnerOn("n2"), history.CommandEvent("migrate vm:101 n3")},
				want: ", together with vm:101, probably by a command",
			},
		} {
			nodes := map[string]ha.NodeState{"n1": ha.NodeOnline, "n2": ha.NodeOnline, "n3": ha.NodeOnline}
			rules := history.Event{Kind: history.KindRules, Rules: &history.Rules{Rules: test.rules, Groups: test.groups, Nodes: nodes}}
			move := changes(onN2, leaving)
			move.ServiceChange.Resource = map[string]string{"state": "started"}
			maps.Copy(move.ServiceChange.Resource, test.resource)
			reported := texts(renderAll(on("n3/lrm", 0, test.before...), on("n3/lrm", 5, rules, move)))
			require.Equal(t, "vm:100 migrates from n2 to n3"+test.want, reported[len(reported)-1], name)
		}
	})

	// After pmxcfs has lost a write, a new master goes on from an older status.
	t.Run("recovery within one round", func(t *testing.T) {
		move := changes(onN2, onN3)
		move.Stamp, move.ServiceChange.Host, move.ServiceChange.ByLock = ha.Epoch(noon(0)/second), ha.NodeUnknown, true
		require.Equal(t, []string{"n2 was probably fenced by lock expiry", "vm:100 was probably recovered from n2 to n3"}, texts(renderAll(on("n3/lrm", 0, move))))
		require.Equal(t, []string{"n1 is the master", "vm:100 is on n3 instead of n2; cause unknown"},
			texts(renderAll(on("n3/lrm", 0, history.Event{Kind: history.KindMaster, Node: "n1", Stamp: move.Stamp}, move))))
	})

	t.Run("stale status does not repeat its recovery", func(t *testing.T) {
		back := changes(onN2, onN3)
		back.Stamp, back.Previous = ha.Epoch(noon(0)/second), ha.Epoch(noon(900)/second)
		back.ServiceChange.Host, back.ServiceChange.ByLock = ha.NodeUnknown, true
		recovered := changes(history.Entry{State: ha.Fence, Node: "n2"}, onN3)
		recovered.ServiceChange.FromUID, back.ServiceChange.FromUID = "fenced", "returned"
		reported := texts(renderAll(
			on("n1/crm", 0, decides(history.CauseRecovery), recovered),
			on("n3/lrm", 0, recovered), on("n3/lrm", 890, changes(onN3, onN2)), on("n3/lrm", 901, back),
		))
		require.Contains(t, reported, "vm:100 is on n3 instead of n2; cause unknown")
		require.NotContains(t, reported, "n2 was probably fenced by lock expiry")
	})

	t.Run("move that fails and is commanded again in one round", func(t *testing.T) {
		waiting, queued := onN2, leaving
		waiting.Cmd, queued.Cmd = "migrate n3", "stop 0"
		again := changes(queued, leaving)
		again.ServiceChange.Again = true
		require.Equal(t, []string{
			"vm:100 migrates from n2 to n3, probably by a command", "vm:100 was not moved to n3, and stays on n2", "vm:100 migrates from n2 to n3; cause unknown",
		}, texts(renderAll(on("n3/lrm", 0, changes(waiting, leaving)), on("n3/lrm", 5, changes(leaving, queued)), on("n3/lrm", 10, again))))
	})

	// When a whole cluster boots, no node sees another join.
	t.Run("announcement is for one shutdown", func(t *testing.T) {
		own := on("n2/lrm", 0, sees("n1", "n2", "n3"), history.Event{Kind: history.KindShutdown, Shutdown: &history.Shutdown{}})
		back := slices.Concat(on("n2/lrm", 200, sees("n2")), on("n2/lrm", 210, sees("n1", "n2", "n3")))
		lostAt := func(seconds int) []history.Event {
			return slices.Concat(on("n1/lrm", 220, sees("n1", "n2", "n3")), on("n1/lrm", seconds, sees("n1", "n3")))
		}
		require.Contains(t, texts(renderAll(own, back, lostAt(600))), "n2 lost", "it has had quorum since")
		require.Contains(t, texts(renderAll(own, lostAt(86400))), "n2 lost", "a day later")
		later := on("n1/lrm", 86400, history.Event{Kind: history.KindMode, Node: "n2", Mode: ha.ModeShutdown})
		require.Equal(t, []string{"n2 lost", "n2 shuts down"}, texts(renderAll(lostAt(600), later)))
	})

	t.Run("move names the nodes that were passed over", func(t *testing.T) {
		why := &history.Reason{
			Cause: history.CauseRecovery, From: "node1", Choice: history.ChoiceOnly,
			Passed: []history.Passed{{Node: "node2", Why: "there is no bridge 'vmbr1'"}},
		}
		require.Equal(t, "; node2 was passed over: there is no bridge 'vmbr1'", passedText(why))
		require.Empty(t, passedText(nil))
	})
}

func TestMaintenanceIsNoCauseForAServiceThatRestedDuringIt(t *testing.T) {
	for was, want := range map[history.Entry]history.Cause{
		onN2: history.CauseMaintenance,
		{State: ha.Stopped, Node: "n2", MaintenanceNode: "n2"}: history.CauseUnknown,
	} {
		move := changes(was, leaving)
		move.ServiceChange.To.MaintenanceNode, move.ServiceChange.Host = "n2", ha.NodeMaintenance
		require.Equal(t, want, renderAll(on("n3/lrm", 0, move))[0].Cause)
	}
}

func TestEventsOfANewerRelease(t *testing.T) {
	require.Equal(t, []string{`n1 has recorded an event that only a newer release knows: "weather"`, `vm:100 migrates from n2 to n3, with the cause "health"`},
		texts(renderAll(on("n1/crm", 0, history.Event{Kind: "weather"}, decides("health"), changes(onN2, leaving)))))
	for _, kind := range history.Kinds {
		require.NotPanics(t, func() { renderAll(on("n1/lrm", 0, history.Event{Kind: kind}, history.Event{Kind: kind})) }, "without its part")
	}
}

// An export may come from anywhere, so its events need not make sense.
func FuzzTell(f *testing.F) {
	file, err := os.Open("../../crm/replay/testdata/failover.history")
	require.NoError(f, err)
	defer file.Close()
	events, err := recorder.Decode(file, recorder.Filter{NoReplay: true})
	require.NoError(f, err)
	for some := range slices.Chunk(events, 20) {
		text, err := json.Marshal(some)
		require.NoError(f, err)
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		var events []history.Event
		if json.Unmarshal(text, &events) != nil {
			return
		}
		lines := Build(events)
		require.True(t, slices.IsSortedFunc(lines, func(a, b Line) int { return a.Time.Compare(b.Time) }))
		require.LessOrEqual(t, len(Why(lines, "vm:100"))+len(About(lines, "node2")), 2*len(lines))
	})
}
