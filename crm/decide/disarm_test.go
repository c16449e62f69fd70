package decide

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func TestClosedWatchdog(t *testing.T) {
	listed := map[ha.SID]ha.Presence{}
	for name, c := range map[string]struct {
		lrm    *ha.LRMStatus
		active int
		want   bool
	}{
		"no status":                        {},
		"disarm not read":                  {lrm: &ha.LRMStatus{Mode: ha.ModeActive, Guests: listed, WatchdogClosed: true}},
		"reported closed":                  {lrm: &ha.LRMStatus{Mode: ha.ModeDisarm, Guests: listed, WatchdogClosed: true}, want: true},
		"lock released, watchdog open":     {lrm: &ha.LRMStatus{Mode: ha.ModeDisarm, State: ha.LRMWaitForAgentLock, Guests: listed}},
		"Perl LRM has released its lock":   {lrm: &ha.LRMStatus{Mode: ha.ModeDisarm, State: ha.LRMWaitForAgentLock}, want: true},
		"Perl LRM is active":               {lrm: &ha.LRMStatus{Mode: ha.ModeDisarm, State: ha.LRMActive}},
		"Perl LRM has lost its lock":       {lrm: &ha.LRMStatus{Mode: ha.ModeDisarm, State: ha.LRMLostAgentLock}},
		"Perl LRM in maintenance, empty":   {lrm: &ha.LRMStatus{Mode: ha.ModeMaintenance}, want: true},
		"Perl LRM in maintenance, a guest": {lrm: &ha.LRMStatus{Mode: ha.ModeMaintenance}, active: 1},
	} {
		t.Run(name, func(t *testing.T) { require.Equal(t, c.want, closedWatchdog(c.lrm, c.active)) })
	}
}
