package whatif_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/whatif"
	"pveha/internal/ha"
)

// absences are the ways in which node3 takes no guests.
var absences = map[string]func(s *site){
	"maintenance": func(s *site) {
		s.status.NodeStatus["node3"] = ha.NodeMaintenance
		s.lrms["node3"].Mode = ha.ModeMaintenance
	},
	"offline": func(s *site) {
		s.status.NodeStatus["node3"] = ha.NodeUnknown
		s.offline = "node3"
	},
	"unfit": func(s *site) {
		s.status.Proofs.MovesUnstarted = true
		s.lrms["node3"].Fitness.Watchdog = &ha.Condition{Fault: "it cannot open a watchdog"}
	},
}

func TestProblemNamesTheAbsentNode(t *testing.T) {
	for name, leave := range absences {
		t.Run(name, func(t *testing.T) {
			for allowed, absent := range map[string]string{"node1,node3": "node3", "node1": ""} {
				s := newSite(t, 5)
				s.service("vm:100", "node1")
				s.files["ha/rules.cfg"] = "node-affinity: pin\n\tnodes " + allowed + "\n\tresources vm:100\n\tstrict 1\n"
				leave(s)
				r := s.fail("node1")
				require.False(t, r.Survived())
				require.Equal(t, absent, r.Problems[0].Absent, r.Problems)
			}
		})
	}
}

func TestAbsentNodeMustHaveTheDisks(t *testing.T) {
	for job, absent := range map[string]string{"local: 100-0\n\ttarget node3\n": "node3", "": ""} {
		s := newSite(t, 3)
		s.service("vm:100", "node1", "scsi0: tank:vm-100-disk-0")
		s.files["replication.cfg"] = job
		absences["maintenance"](s)
		problem := s.fail("node1").Problems[0]
		require.Equal(t, whatif.CannotStart, problem.Kind)
		require.Equal(t, absent, problem.Absent)
	}
}

func TestLackOfMemoryNamesTheAbsentNode(t *testing.T) {
	s := newSite(t, 3)
	s.service("vm:100", "node1", "memory: 40960")
	s.service("vm:101", "node2", "memory: 40960")
	absences["maintenance"](s)
	problem := s.fail("node1").Problems[0]
	require.Equal(t, whatif.Memory, problem.Kind)
	require.Equal(t, "node3", problem.Absent)
}
