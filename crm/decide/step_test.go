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

func TestOnlyAStoppedGuestIsThawedInMaintenance(t *testing.T) {
	const sid = "vm:1"
	for name, c := range map[string]struct {
		guests map[ha.SID]ha.Presence
		absent bool
		want   ha.ServiceState
	}{
		"it is stopped":           {guests: map[ha.SID]ha.Presence{}, want: ha.Started},
		"it runs":                 {guests: map[ha.SID]ha.Presence{sid: {}}, want: ha.Freeze},
		"the LRM lists no guests": {want: ha.Freeze},
		"the node is absent":      {guests: map[ha.SID]ha.Presence{}, absent: true, want: ha.Freeze},
	} {
		t.Run(name, func(t *testing.T) {
			in := cluster(map[ha.SID]*ha.ServiceStatus{sid: {State: ha.Freeze, Node: "node1", UID: "order"}})
			in.Services[sid] = configured("node1", ha.RequestStarted)
			if c.absent {
				leave(in, "node1")
			}
			in.Status.NodeStatus["node1"] = ha.NodeMaintenance
			in.Nodes.Modes["node1"] = ha.ModeMaintenance
			in.Nodes.LRMs["node1"] = &ha.LRMStatus{Mode: ha.ModeMaintenance, Guests: c.guests}
			r := newRound(in, &Facts{LRMs: in.Nodes.LRMs})
			r.preparePlacement()
			s := r.service(sid)
			require.NoError(t, s.advance())
			require.Equal(t, c.want, s.State)
		})
	}
}

func TestOnlyAStopThatWaitsForALockIsWithdrawn(t *testing.T) {
	const sid = "vm:1"
	for name, c := range map[string]struct {
		request ha.RequestState
		locked  []ha.SID
		want    ha.ServiceState
	}{
		"it is to run again":       {ha.RequestStarted, []ha.SID{sid}, ha.Started},
		"it is still to stop":      {ha.RequestStopped, []ha.SID{sid}, ha.RequestStop},
		"the stop may have begun":  {ha.RequestStarted, []ha.SID{"vm:2"}, ha.RequestStop},
		"the LRM does not know it": {ha.RequestStarted, nil, ha.RequestStop},
	} {
		t.Run(name, func(t *testing.T) {
			in := cluster(map[ha.SID]*ha.ServiceStatus{sid: {State: ha.RequestStop, Node: "node1", UID: "order"}})
			in.Services[sid] = configured("node1", c.request)
			in.Nodes.LRMs["node1"] = &ha.LRMStatus{LockedStops: c.locked}
			r := newRound(in, &Facts{LRMs: in.Nodes.LRMs})
			r.preparePlacement()
			s := r.service(sid)
			require.NoError(t, s.advance())
			require.Equal(t, c.want, s.State)
		})
	}
}
