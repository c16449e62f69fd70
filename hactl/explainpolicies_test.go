package hactl_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func TestExplainNamesPoliciesAndWaits(t *testing.T) {
	s := newSite(t)
	s.service("vm:100", "node1", "agent: 1")
	s.service("vm:101", "node2", "startup: order=5,up=30,down=90")
	s.service("vm:102", "node3", "startup: 1")
	s.service("ct:200", "node3", "startup: first")
	s.says(0, "explain 101", "Policies and order - startup of the guest: order 5; up 30 s; down 90 s")
	s.says(0, "explain 200", "its 'startup' is invalid and counts as absent: 'first'")
	require.NotContains(t, s.call(0, "explain 100"), "Policies")

	s.files["ha/go-policies.cfg"] = "order: shop\n\tservices vm:101\n\tafter vm:100\n\tready agent\n\norder: rest\n\tall\n\ttimeout 9\n\n" +
		"retry: again\n\tall\n\ttries 2\n\nhealth: alive\n\tservices vm:101@0123abcd\n"
	for _, lrm := range s.lrms {
		lrm.Boot = "b"
	}
	s.lrms["node2"].Order = map[ha.SID]ha.Turn{"vm:101": {Stage: ha.StageWaiting, For: "vm:100"}}
	s.says(0, "explain 101", "- order policy 'shop': after vm:100; ready agent; timeout 300 s - retry policy 'again': pause 60 s; max-pause 3600 s; tries 2 - startup",
		"- it starts after these are answering through the guest agent: vm:100 - it starts after those with a lower order: vm:102 - now it waits for vm:100",
		"policy 'alive' names vm:101, but the guest with that ID is another one now")
	s.says(0, "explain 101 --json", `"sid": "vm:101"`, `"policy": "shop", "type": "order", "settings": { "after": "vm:100", "ready": "agent", "timeout": "300" }`,
		`"startup": { "order": 5, "up": 30, "down": 90 }, "after": [ { "sid": "vm:100", "agent": true } ], "earlier": [ "vm:102" ], "turn": { "for": "vm:100", "stage": "waiting" }`)

	s.says(0, "explain 200", "it starts after those with a lower order: vm:100, vm:101, vm:102") // vm:100 has that of vm:101

	s.lrms["node2"].Timestamp -= 31
	require.NotContains(t, s.call(0, "explain 101"), "now it waits")
	s.lrms["node2"] = &ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeActive, Timestamp: s.status.Timestamp}
	s.says(0, "explain 101", "timeout 300 s. It has no effect while node2 runs the Perl stack", "tries 2 - startup")
}

func TestExplainShowsHealthAndClusterShutdown(t *testing.T) {
	s := newSite(t)
	s.service("vm:100", "node1", "agent: 1")
	s.files["ha/go-policies.cfg"] = "health: alive\n\tall\n"
	now := s.status.Timestamp
	s.lrms["node1"].Health = map[ha.SID]ha.GuestHealth{"vm:100": {Verdict: ha.VerdictSilent, Since: now - 70, Restarts: []ha.Epoch{now - 600}}}
	s.says(0, "explain 100", "health: suspect for 1m10s; restarted once on this node in the last hour")
	s.says(0, "explain 100 --json", `"verdict": "silent"`)

	s.status.Proofs = &ha.Proofs{Cluster: &ha.Cluster{Phase: ha.ClusterOff}}
	s.says(0, "explain 100", "the cluster is shut down: 'ha-manager cluster start' starts it")
}

func TestExplainListsTheBestNodeFirst(t *testing.T) {
	s := newSite(t)
	s.service("vm:100", "node3", "scsi0: nas:a") // which node1 lacks
	s.service("vm:101", "node2", "scsi0: ceph:b")
	require.Regexp(t, `lower is better\) - node3: .* - node2: online, allowed, can start, .* - node1: online, allowed, CANNOT start, score 0`, s.call(0, "explain VM:100"))
}

func TestDoctorNamesAShutdownOfTheCluster(t *testing.T) {
	for _, disarm := range []*ha.Disarm{nil, {Mode: ha.DisarmFreeze, State: ha.Disarmed}} {
		s := newSite(t)
		s.service("vm:100", "node3", "scsi0: ceph:a")
		s.status.Disarm, s.status.Proofs.Cluster = disarm, &ha.Cluster{Phase: ha.ClusterStopping, Deadline: s.status.Timestamp + 3600}
		if disarm != nil {
			s.status.Proofs.Cluster.Phase = ha.ClusterOff
		}
		out := s.call(1, "doctor --json")
		require.Contains(t, out, "are to run again, run 'ha-manager cluster start'")
		require.NotRegexp(t, "fence confirm|arm-ha", out)
	}
}
