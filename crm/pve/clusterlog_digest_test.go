package pve

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/history"
)

func vm(id int) ha.SID { return ha.SID(fmt.Sprintf("vm:%d", id)) }

func fenced(node string) history.Event {
	return history.Event{Kind: history.KindFence, Node: node, Fence: &history.Fence{Method: "promise"}}
}

func moved(id int, to string, cause history.Cause) history.Event {
	return history.Event{Kind: history.KindDecision, SID: vm(id), Node: to, Reason: &history.Reason{Cause: cause, From: "n2"}}
}

func changed(id int, from, to ha.ServiceState) history.Event {
	return history.Event{Kind: history.KindService, SID: vm(id), ServiceChange: &history.ServiceChange{
		From: history.Entry{State: from, Node: "n1"}, To: history.Entry{State: to, Node: "n1"},
	}}
}

// play drives a digest as a writer does.
type play struct {
	clusterLogDigest
	now   time.Duration
	lines []string
}

func (p *play) pass(d time.Duration, events ...history.Event) {
	for _, e := range events {
		p.Add(p.now, e)
	}
	p.now += d
	for due, waits := p.Next(); waits && due <= p.now; due, waits = p.Next() {
		for _, line := range p.Take(due, false) {
			p.lines = append(p.lines, string(line.Level)+" "+line.Text)
		}
	}
}

func TestFewEventsHaveALineEach(t *testing.T) {
	var p play
	p.pass(batchDelay,
		history.Event{Kind: history.KindTakeover, Node: "n2", Fence: &history.Fence{Method: "device"}},
		fenced("n2"), moved(100, "n1", history.CauseRecovery), moved(101, "n3", history.CauseRecovery),
		changed(102, ha.Started, ha.Error), history.Event{Kind: history.KindWaiting, SID: vm(103), Node: "n2"},
		// These are not for the cluster log.
		moved(104, "n1", history.CauseCommand), changed(102, ha.Error, ha.Error), changed(102, ha.Error, ha.Stopped),
		history.Event{Kind: history.KindFence}, history.Event{Kind: history.KindView},
	)
	require.Equal(t, []string{
		"warning took over from the lost master 'n2' (by fence device)",
		"warning fenced node 'n2' (by self-fencing timeout)",
		"notice recovered service 'vm:100' from node 'n2' to node 'n1'",
		"notice recovered service 'vm:101' from node 'n2' to node 'n3'",
		"err service 'vm:102' went into state error on node 'n1': see 'ha-manager history vm:102'",
		"err service 'vm:103' waits for proof that node 'n2' is off: if it is, run 'ha-manager fence confirm n2'",
	}, p.lines)
	_, waits := p.Next()
	require.False(t, waits)
}

func TestClusterLogDigest(t *testing.T) {
	t.Run("failover of many takes two lines", func(t *testing.T) {
		var p play
		p.pass(0, fenced("n2"))
		for i := range 100 {
			p.pass(5*time.Millisecond, moved(100+i, []string{"n1", "n3"}[i%2], history.CauseRecovery))
		}
		p.pass(time.Hour)
		require.Equal(t, []string{
			"warning fenced node 'n2' (by self-fencing timeout)",
			"notice recovered 100 services: 50 from node 'n2' to node 'n1' (vm:100, vm:102, vm:104, vm:106, vm:108, ...); " +
				"50 from node 'n2' to node 'n3' (vm:101, vm:103, vm:105, vm:107, vm:109, ...) - see 'ha-manager history'",
		}, p.lines)
	})

	t.Run("every event is counted once in short lines", func(t *testing.T) {
		summary := regexp.MustCompile(`^notice recovered (\d+) services`)
		for seed := range uint64(50) {
			random, events := rand.New(rand.NewPCG(seed, 0)), 0
			var p play
			for range 200 {
				for range 1 + random.IntN(1+int(seed)) {
					p.pass(0, moved(events, fmt.Sprint("node", random.IntN(32)), history.CauseRecovery))
					events++
				}
				p.pass(time.Duration(random.Int64N(int64(time.Second << (seed % 12)))))
			}
			p.pass(longestPause)
			for _, line := range p.lines {
				require.Less(t, len(line), 1000)
				count := 1
				if m := summary.FindStringSubmatch(line); m != nil {
					count, _ = strconv.Atoi(m[1])
				}
				events -= count
			}
			require.Zero(t, events, "seed %d", seed)
		}
	})
}

func TestErrorsThatTrickleInTakeFewLinesAndHideNoFence(t *testing.T) {
	var p play
	for i := range 100 {
		p.pass(10*time.Second, changed(100+i, ha.Started, ha.Error))
	}
	require.Len(t, p.lines, 10)
	p.pass(batchDelay, fenced("n2"))
	require.Contains(t, p.lines[10], "fenced node 'n2'")

	p.pass(longestPause + burstResetAfter)
	require.Len(t, p.lines, 12, "the fence, and eleven for the errors")
	p.lines = nil
	p.pass(batchDelay, changed(300, ha.Started, ha.Error), changed(301, ha.Started, ha.Error))
	require.Len(t, p.lines, 2, "after a quiet period each has its line again")
}
