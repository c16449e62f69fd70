package crm

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm/feasible"
	"pveha/internal/ha"
)

// site is a cluster whose master uses the real feasibility checks, and whose LRMs obey at once.
type site struct {
	*fake
	t          *testing.T
	m          *Manager
	agents     *lrms
	conditions map[string]*ha.Conditions
	config     string               // of every guest
	jobs       string               // replication.cfg
	unreported map[string]ha.Epoch  // by node: when pvestatd last reported the storage "nas"
	commanded  []string             // the moves, as "migrate vm:1 node2"
	stuck      ha.SID               // its moves fail
	failure    ha.ExitCode          // with this code
	marks      []ha.EvacuationCause // of all moves
}

var siteNodes = []string{"node1", "node2", "node3"}

// newSite starts the services on node1. All have a policy with move-after 10.
func newSite(t *testing.T, sids ...ha.SID) *site {
	t.Helper()
	services := map[ha.SID]*ha.ServiceStatus{}
	for _, sid := range sids {
		services[sid] = &ha.ServiceStatus{State: ha.Started, Node: "node1", UID: string(sid), Running: true, Guarded: true}
	}
	s := &site{t: t, failure: ha.ExitError, conditions: map[string]*ha.Conditions{}, unreported: map[string]ha.Epoch{}}
	s.fake, s.m = managing(t, services)
	s.config = "net0: virtio,bridge=vmbr0\nscsi0: nas:disk\nrootfs: nas:disk\n"
	s.policyFile = "health: follow\n\tall 1\n\tmove-after 10\n"
	s.advisor.real = func() feasible.Advisor { return feasible.New(s) }
	s.agents = newLRMs(s.fake)
	s.agents.outcome = s.outcome
	for _, node := range siteNodes {
		s.conditions[node] = &ha.Conditions{}
		s.link(node, "")
	}
	return s
}

func (s *site) outcome(sid ha.SID, command ha.ServiceState) ha.ExitCode {
	if !command.Moves() {
		return ha.ExitSuccess
	}
	s.commanded = append(s.commanded, fmt.Sprintf("%s %s %s", command, sid, s.manager.ServiceStatus[sid].Target))
	s.marks = append(s.marks, s.manager.ServiceStatus[sid].Evacuating)
	if sid == s.stuck {
		return s.failure
	}
	return ha.ExitSuccess
}

func (s *site) Read(name string) ([]byte, error) {
	switch {
	case name == "storage.cfg":
		return []byte("nfs: nas\n\nzfspool: tank\n"), nil
	case name == "replication.cfg":
		return []byte(s.jobs), nil
	case path.Ext(name) == ".conf":
		if strings.Contains(name, "/lxc/") {
			return []byte(strings.ReplaceAll(s.config, "virtio,", "name=eth0,")), nil
		}
		return []byte(s.config), nil
	}
	return []byte{}, nil
}

func (*site) Published(_, _ string) ([]byte, error) { return nil, nil }

func (s *site) UsageRows() (map[string][]string, error) {
	rows, now := map[string][]string{}, strconv.Itoa(int(s.Now()))
	for _, node := range siteNodes {
		rows["pve-node-9.0/"+node] = []string{"", "", now}
		rows["pve-storage-9.0/"+node+"/tank"] = []string{now}
		rows["pve-storage-9.0/"+node+"/nas"] = []string{now}
		if last, stale := s.unreported[node]; stale {
			rows["pve-storage-9.0/"+node+"/nas"] = []string{strconv.Itoa(int(last))}
		}
	}
	return rows, nil
}

const floating ha.SID = "ip:192.0.2.1/24"

func (s *site) link(node, fault string) {
	condition := ha.Condition{Fault: fault, Since: s.Now()}
	s.conditions[node].Links = map[string]ha.Condition{"vmbr0": condition, string(floating): condition}
}

// loseStorage makes the probe of a storage fail, and the requests of the guests on that node hang.
func (s *site) loseStorage(node, storage string) {
	s.conditions[node].Storages = map[string]ha.Condition{storage: {Fault: "it hangs", Since: s.Now()}}
	s.conditions[node].Disks = map[ha.SID]ha.Disk{}
	for sid, entry := range s.m.entries() {
		if entry.Node == node {
			s.conditions[node].Disks[sid] = ha.Disk{Storage: storage, Fault: "its requests hang", Since: s.Now()}
		}
	}
}

// announced returns the notifications since the last call.
func (s *site) announced() []string {
	return slices.DeleteFunc(s.taken(), func(line string) bool { return !strings.HasPrefix(line, "announce: ") })
}

// pass runs one round in each second, and returns the moves of that time.
func (s *site) pass(seconds int) []string {
	s.t.Helper()
	s.commanded = nil
	for range seconds {
		for _, node := range siteNodes {
			s.agents.obey(node, true)
			s.lrms[node].Conditions = s.conditions[node].Clone()
		}
		require.NoError(s.t, s.m.ExtraRound())
		s.now++
	}
	return s.commanded
}

func (s *site) keepTogether(sids ...ha.SID) {
	var names []string
	for _, sid := range sids {
		names = append(names, string(sid))
	}
	s.rules += "resource-affinity: group\n\taffinity positive\n\tresources " + strings.Join(names, ",") + "\n\n"
}

func (s *site) requireStartedOn(node string) {
	s.t.Helper()
	for sid, entry := range s.m.entries() {
		require.Equal(s.t, "started "+node, fmt.Sprint(entry.State, " ", entry.Node), sid)
	}
}

func TestServicesLeaveANodeWithoutALinkAfterTheDelay(t *testing.T) {
	s := newSite(t, "ct:2", "vm:1")
	s.link("node1", "eno1 has no carrier")
	require.Empty(t, s.pass(11))
	due, running := s.m.impaired.TakeDeadline()
	require.True(t, running)
	require.Equal(t, s.now, due, "the master wakes up for it")
	require.Equal(t, []string{"relocate ct:2 node2", "migrate vm:1 node3"}, s.pass(2))
	require.Contains(t, s.taken(), "announce: ct:2 moves from node1 to node2: bridge 'vmbr0' has no link (eno1 has no carrier).\n"+
		"vm:1 moves from node1 to node3: bridge 'vmbr0' has no link (eno1 has no carrier).")
	require.Empty(t, s.pass(100))
}

func TestEvacuate(t *testing.T) {
	t.Run("where an impaired service goes", func(t *testing.T) {
		for name, c := range map[string]struct {
			prepare func(s *site)
			want    string
		}{
			"no policy":            {func(s *site) { s.policyFile = "" }, ""},
			"a plain policy":       {func(s *site) { s.policyFile = "health: alive\n\tall 1\n" }, ""},
			"another bridge":       {func(s *site) { s.config = "net0: virtio,bridge=vmbr1\n" }, ""},
			"a disconnected NIC":   {func(s *site) { s.config = "net0: virtio,bridge=vmbr0,link_down=1\n" }, ""},
			"a disarmed stack":     {func(s *site) { s.commands = "disarm-ha freeze" }, ""},
			"a strict rule":        {func(s *site) { s.rules = "node-affinity: home\n\tresources vm:1\n\tnodes node1\n\tstrict 1\n" }, ""},
			"priorities":           {func(s *site) { s.rules = "node-affinity: home\n\tresources vm:1\n\tnodes node1:2,node3:1\n" }, "migrate vm:1 node3"},
			"the same fault":       {func(s *site) { s.link("node2", "down") }, "migrate vm:1 node3"},
			"another fault":        {func(s *site) { s.loseStorage("node2", "nas") }, "migrate vm:1 node3"},
			"an unknown link":      {func(s *site) { s.conditions["node2"].Links = nil }, "migrate vm:1 node3"},
			"maintenance":          {func(s *site) { s.commands = "enable-node-maintenance node2" }, "migrate vm:1 node3"},
			"a PCI device":         {func(s *site) { s.config += "hostpci0: 0000:01:00\n" }, "relocate vm:1 node2"},
			"lost storage as well": {func(s *site) { s.loseStorage("node1", "nas") }, "relocate vm:1 node2"},
		} {
			s := newSite(t, "vm:1")
			c.prepare(s)
			s.link("node1", "down")
			require.Equal(t, c.want, strings.Join(s.pass(200), ", "), name)
		}
	})

	t.Run("fault of all nodes moves nothing", func(t *testing.T) {
		s := newSite(t, "vm:1")
		for _, node := range siteNodes {
			s.link(node, "down")
			require.Empty(t, s.pass(4))
		}
		require.Empty(t, s.pass(100))
		for _, node := range slices.Backward(siteNodes) {
			s.link(node, "")
			require.Empty(t, s.pass(4), "the node of the service recovers last")
		}

		for _, node := range siteNodes {
			s.unreported[node] = s.Now()
		}
		s.loseStorage("node1", "nas")
		require.Empty(t, s.pass(100), "the last reports of the other nodes are from before the fault")
		delete(s.unreported, "node2")
		require.Empty(t, s.pass(30))
		require.Equal(t, []string{"relocate vm:1 node2"}, s.pass(5))
	})

	t.Run("which storage faults move nothing", func(t *testing.T) {
		s := newSite(t, "vm:1")
		s.unreported["node1"] = s.Now()
		require.Empty(t, s.pass(300), "only pvestatd suggests it")
		s.config = "scsi0: tank:disk\nide2: nas:iso/a.iso,media=cdrom\n"
		s.loseStorage("node1", "nas")
		require.Empty(t, s.pass(100), "it has only a CD image")
		s.loseStorage("node1", "tank")
		require.Empty(t, s.pass(100), "no other node has the data")
	})

	t.Run("address follows the link by default with its group", func(t *testing.T) {
		group := []ha.SID{floating, "unit:a.mount", "unit:db.service"}
		s := newSite(t, group...)
		s.policyFile = ""
		s.keepTogether(group...)
		s.rules += "node-affinity: home\n\tresources unit:db.service\n\tnodes node1\n"
		s.link("node1", "down")
		require.Len(t, s.pass(4), 3)
		require.Empty(t, s.pass(700))
		s.requireStartedOn("node2")

		s.link("node1", "")
		s.m = s.master(t)
		require.Empty(t, s.pass(580), "failback waits until the link is stable, also under a new master")
		require.Len(t, s.pass(30), 3)
		s.requireStartedOn("node1")

		s.policyFile = "health: stay\n\tall 1\n\tmove-after 0\n"
		s.link("node1", "down")
		require.Empty(t, s.pass(100))
	})

	t.Run("link that returns between two rounds restarts the delay", func(t *testing.T) {
		s := newSite(t, "vm:1")
		for range 10 {
			s.link("node1", "down")
			require.Empty(t, s.pass(8))
		}
	})

	t.Run("recovery prefers the newest replica", func(t *testing.T) {
		for name, c := range map[string]struct {
			older ha.Seconds // the replica on node2
			want  string
		}{
			"the same run": {20, "node2"},
			"an older run": {900, "node3"},
		} {
			s := newSite(t, "vm:1")
			s.wallStep = 1_000_000
			s.config = "scsi0: tank:vm-1-disk-0\n"
			s.jobs = "local: 1-0\n\ttarget node2\n\nlocal: 1-1\n\ttarget node3\n"
			synced := s.Now() - 3*24*3600
			s.conditions["node1"].Replicas = map[string]map[string]ha.Replica{"1": {"node2": {LastSync: synced.Add(-c.older)}, "node3": {LastSync: synced}}}
			s.node = "node2"
			s.members["node1"] = false
			s.m.file.status.NodeStatus["node1"] = ha.NodeUnknown
			s.m.entries()["vm:1"].State = ha.Recovery
			s.pass(1)
			require.Contains(t, s.logged(), "warning: service 'vm:1' starts on node '"+c.want+"' from a replica that is 3 days old; later writes are lost", name)
		}
	})
}

func TestFlappingLinksStopMovingAService(t *testing.T) {
	s := newSite(t, "vm:1")
	s.rules = "node-affinity: home\n\tresources vm:1\n\tnodes node1\n"
	cycle := func() (moves []string) {
		for _, node := range siteNodes {
			s.link(node, "down")
			moves = append(moves, s.pass(20)...)
			s.link(node, "")
		}
		return moves
	}
	require.NotEmpty(t, slices.Concat(cycle(), cycle(), cycle(), cycle()))
	for range 150 {
		require.Empty(t, cycle())
	}
	require.Contains(t, strings.Join(s.logged(), "\n"), "has recently had a fault too")
	s.link(s.m.entries()["vm:1"].Node, "down")
	require.Len(t, s.pass(300), 1, "a lasting fault still moves it")
}
