package pve_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/crm/pve"
	"pveha/internal/ha"
	"pveha/internal/history"
)

func TestClusterLogThatHangsHoldsNothingUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answer, sent, logged := make(chan error), make(chan string, 9), make(chan string, 9)
		w := pve.StartClusterLog(func(e ha.Entry) error {
			sent <- e.Text
			return <-answer
		}, func(e ha.Entry) { logged <- e.Text })
		w.Record(history.Event{Kind: history.KindFence, Node: "n2", Fence: &history.Fence{Method: "promise"}})
		require.Equal(t, "fenced node 'n2' (by self-fencing timeout)", <-sent)
		for range 10000 {
			w.Record(history.Event{Kind: history.KindDecision, SID: "vm:100", Node: "n1", Reason: &history.Reason{Cause: history.CauseRecovery}})
		}
		w.Close(time.Millisecond)
		answer <- errors.New("no answer")
		require.Equal(t, "no answer - not written: fenced node 'n2' (by self-fencing timeout)", <-logged)
		require.Contains(t, <-sent, "recovered 10000 services", "what waits is written at the end")
		answer <- nil
	})
}
