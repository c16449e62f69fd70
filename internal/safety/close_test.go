package safety

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func TestReliesOnWatchdog(t *testing.T) {
	for name, c := range map[string]struct {
		entry    *ha.ServiceStatus
		disarmed bool
		want     bool
	}{
		"not managed":            {},
		"started here":           {entry: &ha.ServiceStatus{State: ha.Started, Node: "here"}, want: true},
		"started elsewhere":      {entry: &ha.ServiceStatus{State: ha.Started, Node: "there", Guarded: true}},
		"migrating here":         {entry: &ha.ServiceStatus{State: ha.Migrate, Node: "there", Target: "here"}, want: true},
		"frozen":                 {entry: &ha.ServiceStatus{State: ha.Freeze, Node: "here"}},
		"stopped but protected":  {entry: &ha.ServiceStatus{State: ha.Stopped, Node: "here", Guarded: true}, want: true},
		"disarmed":               {entry: &ha.ServiceStatus{State: ha.Started, Node: "here"}, disarmed: true},
		"disarmed but protected": {entry: &ha.ServiceStatus{State: ha.Started, Node: "here", Guarded: true}, disarmed: true, want: true},
	} {
		t.Run(name, func(t *testing.T) {
			status := &ha.ManagerStatus{Proofs: &ha.Proofs{}, ServiceStatus: map[ha.SID]*ha.ServiceStatus{"vm:100": c.entry}}
			if c.disarmed {
				status.Disarm = &ha.Disarm{Mode: ha.DisarmFreeze}
			}
			require.Equal(t, c.want, ReliesOnWatchdog(status, "vm:100", "here"))
		})
	}
}
