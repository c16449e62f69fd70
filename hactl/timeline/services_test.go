package timeline

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/history"
)

func TestFailedStartExplainsOnlyTheMoveFromThatNode(t *testing.T) {
	for _, c := range []struct {
		name, failedBefore, failedAfter string
		want                            history.Cause
	}{
		{"first failure", "", "n3", history.CauseFailedStart},
		{"second failure", "n1", "n1,n3", history.CauseFailedStart},
		{"failure on the previous node", "", "n1", history.CauseUnknown},
		{"no new failure", "n3", "n3", history.CauseUnknown},
	} {
		t.Run(c.name, func(t *testing.T) {
			change := &history.ServiceChange{
				From: history.Entry{State: ha.Started, Node: "n3", FailedNodes: c.failedBefore},
				To:   history.Entry{State: ha.Relocate, Node: "n3", Target: "n2", FailedNodes: c.failedAfter},
			}
			require.Equal(t, c.want, apparentCause(change))
		})
	}
}
