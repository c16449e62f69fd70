package crm

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/fence"
	"pveha/internal/ha"
)

func TestStalledMember(t *testing.T) {
	for name, tc := range map[string]struct {
		booted, refreshes, frozen bool
		recovered                 bool
		notice                    string
	}{
		"it has booted":                {booted: true, recovered: true, notice: "The node has booted, so its guests are down"},
		"it has booted after a freeze": {booted: true, frozen: true, notice: "The node has booted, so its guests are down"},
		"no boot is known":             {notice: "Its guests may be down, and are not recovered"},
		"its LRM was stopped":          {frozen: true},
		"its LRM refreshes the lock":   {booted: true, refreshes: true},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRack(t, fence.Config{})
			r.setOnline(true)
			if tc.frozen {
				r.setMode("node3", ha.ModeRestart)
			}
			r.silent, r.booted = map[string]bool{"node3": true}, map[string]bool{"node3": tc.booted}
			r.agentLock = func(string) bool { return true }
			var notices []string
			var announced ha.Epoch
			for end := r.now + 400; r.now < end; mustIterate(t, r.crm) {
				if tc.refreshes {
					r.stamp = r.Now()
				}
				notices = append(notices, r.taken()...)
				if wait := r.manager.WaitOf("vm:1"); wait.For == ha.WaitStalled {
					announced = wait.Deadline
				}
			}
			require.Equal(t, tc.recovered, announced != 0, "the time of the recovery is published")
			require.Equal(t, tc.recovered, r.recovered("vm:1")())
			if !tc.recovered { // no LRM of this cluster watches the guests
				require.Equal(t, 1, strings.Count(strings.Join(notices, "\n"), "announce: vm:1 on node3: "))
			}
			notices = slices.DeleteFunc(notices, func(line string) bool { return !strings.HasPrefix(line, "announce: node ") })
			if tc.notice == "" {
				require.Empty(t, notices)
				return
			}
			require.Len(t, notices, 1)
			require.Contains(t, notices[0], tc.notice)
		})
	}
}
