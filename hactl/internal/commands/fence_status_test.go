package commands

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/fence"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
)

func TestStatusSaysWhichOutageTheGuestsSurvive(t *testing.T) {
	native := func(t ha.Timeouts) *ha.LRMStatus {
		return &ha.LRMStatus{Guests: map[ha.SID]ha.Presence{}, Watchdog: t, Promise: ha.LegacyTimeoutKey(t)}
	}
	s := &snapshot.Snapshot{
		Manager: &ha.ManagerStatus{NodeStatus: map[string]ha.NodeState{"n1": ha.NodeOnline, "n2": ha.NodeOnline, "n3": ha.NodeOnline}},
		LRMs:    map[string]*ha.LRMStatus{"n1": native(ha.DefaultTimeouts), "n2": native(ha.Timeouts{Client: 24, Device: 5}), "n3": {}},
	}
	var c fence.Config
	require.Empty(t, isolationNotes(s, c))
	c.Isolation = ha.IsolationPolicy{Stop: true, StopTime: ha.DefaultStopTime}
	require.Equal(t, []string{
		"'on-isolation: stop' on n3: the LRM does not know it, so the node is reset",
		"'on-isolation: stop' on n1: the resources survive an outage of about 45 s; after 70 s at most they are stopped, and the node stays up",
		"'on-isolation: stop' on n2: the watchdog's timeout leaves no time for the stop, so the node is reset",
	}, isolationNotes(s, c))
}
