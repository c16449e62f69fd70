package shutdown_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/action"
	"pveha/lrm/internal/queue"
)

func TestOnlyTheFirstAttemptAtAMoveIsProgress(t *testing.T) {
	for _, repeated := range []bool{false, true} {
		n := &node{down: true, policy: ha.PolicyMigrate}
		s, q := n.begin(t)
		move := action.Command{SID: "vm:100", State: ha.Migrate, Target: "node2", UID: "first"}
		var timedOut bool
		for attempt := range 10 {
			if repeated {
				move.UID = fmt.Sprint(attempt)
			}
			*q = *queue.New([]action.Command{move})
			n.Time += 60
			timedOut = s.TickMoveTimeout()
		}
		require.Equal(t, repeated, timedOut)
	}
}
