package decide

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/usage"
	"pveha/internal/ha"
)

func TestLocksThatARestartCannotRemoveAreKept(t *testing.T) {
	for _, lock := range []string{"backup", "mounted", "migrate", "clone", "rollback", "snapshot", "snapshot-delete", "suspending", "suspended"} {
		require.Contains(t, removableLocks, lock)
	}
	require.Len(t, removableLocks, 9)
	require.NotContains(t, removableLocks, "create", "the disk of such a guest is not complete")
}

func TestMotionIsNoticed(t *testing.T) {
	for name, test := range map[string]struct {
		service *ha.ServiceStatus
		want    bool
	}{
		"migrates":             {&ha.ServiceStatus{State: ha.Migrate, Target: "node2"}, true},
		"relocates":            {&ha.ServiceStatus{State: ha.Relocate}, true},
		"is about to migrate":  {&ha.ServiceStatus{State: ha.Started, Cmd: []string{"migrate", "node2"}}, true},
		"is about to relocate": {&ha.ServiceStatus{State: ha.Started, Cmd: []string{"relocate", "node2"}}, true},
		"is about to stop":     {&ha.ServiceStatus{State: ha.Started, Cmd: []string{"stop", "0"}}, false},
		"has an empty command": {&ha.ServiceStatus{State: ha.Started, Cmd: []string{}}, false},
		"moves before a start": {&ha.ServiceStatus{State: ha.RequestStartBalance, Target: "node2"}, false},
		"rests":                {&ha.ServiceStatus{State: ha.Started}, false},
	} {
		m := &round{services: map[ha.SID]*ha.ServiceStatus{"vm:1": test.service}}
		require.Equal(t, test.want, m.anyMotion(), name)
	}
}

// saboteur stops a service again as soon as it is started, as a bug might.
type saboteur struct {
	usage.Usage
	service *ha.ServiceStatus
}

func (s saboteur) Remove(ha.SID) {
	if s.service.State == ha.Started {
		s.service.State = ha.Stopped
	}
}

// A round that never ended would have its node reset.
func TestRoundEndsThoughServicesDoNotComeToRest(t *testing.T) {
	r := newRound(cluster(map[ha.SID]*ha.ServiceStatus{"vm:1": {State: ha.Stopped, Node: "node1"}}), &Facts{})
	r.preparePlacement()
	r.placer.Usage = saboteur{r.placer.Usage, r.services["vm:1"]}
	r.progress.open = r.sids()
	require.NoError(t, r.settle(everyService))
	lines := logged(r.effects)
	require.Contains(t, lines, "err: services do not come to rest, going on in the next round")
	require.Less(t, len(lines), 10*maxPasses)
}
