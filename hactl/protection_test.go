package hactl_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/doctor"
	"pveha/hactl/internal/commands"
	"pveha/internal/ha"
	"pveha/testbed/kit/golden"
)

func protectedSite(t *testing.T) *site {
	s := newSite(t)
	s.service("vm:101", "node1", "scsi0: ceph:a")
	s.service("vm:102", "node2", "scsi0: ceph:b")
	return s
}

func TestDoctorBeginsWithTheAnswer(t *testing.T) {
	localDisk := func(s *site) { s.service("vm:103", "node3", "scsi0: thin:a") }
	disarm := func(s *site) { s.status.Disarm = &ha.Disarm{Mode: ha.DisarmFreeze, State: ha.Disarmed} }
	accepted := func(risk string, change func(*site)) func(*site) {
		return func(s *site) {
			change(s)
			s.files["ha/go-risks.cfg"] = risk + " On purpose.\n"
		}
	}
	inPhase := func(phase ha.ClusterPhase) func(*site) {
		return func(s *site) { s.status.Proofs.Cluster = &ha.Cluster{Phase: phase} }
	}
	var answers strings.Builder
	for _, c := range []struct {
		name   string
		want   doctor.ProtectionState
		change func(*site)
	}{
		{"a guest outside HA", doctor.Protected, func(s *site) { s.guest("ct:200", "node3", "") }},
		{"a local disk", doctor.PartlyProtected, localDisk},
		{"an accepted local disk", doctor.PartlyProtected, accepted("cannot-start vm:103", localDisk)},
		{"too little memory", doctor.PartlyProtected, func(s *site) { s.service("vm:103", "node3", "memory: 20480") }},
		{"a guest in error", doctor.PartlyProtected, func(s *site) { s.status.ServiceStatus["vm:102"].State = ha.Error }},
		{"no watchdog", doctor.PartlyProtected, func(s *site) { s.status.ServiceStatus["vm:102"].Guarded = false }},
		{"a silent LRM", doctor.PartlyProtected, func(s *site) { s.lrms["node3"].Timestamp -= 90 }},
		{"a PCI device", doctor.ProtectionUnknown, func(s *site) { s.service("vm:103", "node3", "hostpci0: 0000:01:00.0") }},
		{"no spare vote", doctor.NotProtected, func(s *site) { s.offline = "node3" }},
		{"a failover", doctor.NotProtected, func(s *site) { s.offline = "node2" }},
		{"no master", doctor.NotProtected, func(s *site) { s.status.Timestamp -= 90 }},
		{"disarmed", doctor.NotProtected, disarm},
		{"disarmed on purpose", doctor.NotProtected, accepted("disarmed -", disarm)},
		{"stopping", doctor.NotProtected, inPhase(ha.ClusterStopping)},
		{"shut down", doctor.NotProtected, inPhase(ha.ClusterOff)},
		{"starting", doctor.NotProtected, inPhase(ha.ClusterWaiting)},
		{"no resources", doctor.NothingToProtect, func(s *site) { *s = *newSite(t) }},
	} {
		s := protectedSite(t)
		c.change(s)
		out, _ := s.run("doctor --json --skip disarmed,master,lrm,cannot-start")
		var report doctor.Report
		require.NoError(t, json.Unmarshal([]byte(out), &report))
		require.Equal(t, c.want, report.Protection.State, c.name)
		require.NotContains(t, out, "null")

		out, _ = s.run("doctor")
		answer, _, _ := strings.Cut(out, "\n\n")
		fmt.Fprintf(&answers, "# %s\n%s\n\n", c.name, answer)
	}
	golden.Golden(t, "testdata/protection.txt", []byte(answers.String()))
}

func TestStatusShowsRecentFailover(t *testing.T) {
	s := protectedSite(t)
	failover := func() *commands.FailoverReport {
		var report commands.StatusReport
		require.NoError(t, json.Unmarshal([]byte(s.call(0, "status --json")), &report))
		return report.Failover
	}
	require.Nil(t, failover())

	fenced := s.status.Timestamp - 300
	s.status.Fenced = map[string]ha.Fenced{"node3": {Times: []ha.Epoch{fenced}}}
	s.offline = "node3"
	require.Equal(t, []commands.FencedNode{{Node: "node3", Time: int64(fenced)}}, failover().Nodes)
	require.Equal(t, []string{"node1", "node2"}, failover().QuorumDependsOn)

	s.offline = ""
	require.True(t, failover().Nodes[0].Online)
	require.Empty(t, failover().QuorumDependsOn)

	s.status.Fenced["node3"].Times[0] -= 3600
	require.Nil(t, failover())
}

func TestNoSpareVoteIsNeededAfterAShutdown(t *testing.T) {
	s := protectedSite(t)
	s.offline = "node3"
	out, _ := s.run("doctor")
	require.Contains(t, out, "quorum-margin")

	s.status.Proofs.Cluster = &ha.Cluster{Phase: ha.ClusterOff}
	out, _ = s.run("doctor")
	require.NotContains(t, out, "quorum-margin")
}
