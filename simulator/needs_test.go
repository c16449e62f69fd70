package simulator

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/crm"
	"pveha/crm/rationale"
	"pveha/crm/replay"
	"pveha/hactl/whatif"
	"pveha/hactl/whatif/whatiftest"
	"pveha/internal/ha"
	"pveha/internal/history"
)

const storages = "nfs: san\n\tnodes node1,node3\n\nnfs: own\n\tnodes node3\n\nnfs: other\n\tnodes node1,node2\n\nzfspool: tank\n"

// needy returns a cluster that has settled, with vm:101, vm:102 and ct:103 on node3 and two guests on node1.
// So load speaks for node2. At the end of the test all its rounds have to replay.
func needy(t *testing.T, commands ...string) *lab {
	t.Helper()
	s, err := dir{
		fileServices: `{"vm:101": {"node": "node3", "state": "started"}, "vm:102": {"node": "node3", "state": "stopped"},
			"ct:103": {"node": "node3", "state": "stopped"}, "vm:104": {"node": "node1", "state": "started"},
			"vm:105": {"node": "node1", "state": "started"}}`,
		fileStorage:     storages,
		fileReplication: "local: 101-0\n\tsource node3\n\ttarget node1\n",
	}.parse()
	require.NoError(t, err)
	var events []history.Event
	l := &lab{t: t}
	l.Cluster, err = New(s, Options{
		Wire: true, Endless: true, OnLine: func(line Line) { l.log = append(l.log, line.String()) },
		Observer: func() crm.Observer { return replay.NewRecorder(func(e history.Event) { events = append(events, e) }) },
	})
	require.NoError(t, err)
	t.Cleanup(func() {
		for _, round := range replay.Play(events) {
			require.NoError(t, round.Skipped)
			require.Empty(t, round.Differences)
		}
	})
	l.do(commands...)
	l.do(allOn...)
	l.loops(6)
	l.log = nil
	return l
}

func (l *lab) requireRuns(sid ha.SID, node string) {
	l.t.Helper()
	require.Equal(l.t, []string{node}, l.guest(sid).Runs, l.text())
}

func (l *lab) explain(sid ha.SID) *rationale.Explanation {
	l.t.Helper()
	e, err := rationale.Explain(l.nodes["node2"].crmEnv, sid)
	require.NoError(l.t, err)
	return e
}

func TestPlacementByNeeds(t *testing.T) {
	t.Run("guest leaves its node for one that suits it", func(t *testing.T) {
		for lines, want := range map[string]string{"name=plain": "node2", "scsi0=san:disk": "node1", "scsi0=tank:disk": "node1", "args=-x": "node2"} {
			for _, leave := range []string{"power node3 off", "crm node3 enable-node-maintenance"} {
				l := needy(t, "service vm:101 configure "+lines)
				snapshot, err := whatiftest.Take(l.nodes["node1"].crmEnv)
				require.NoError(t, err)
				report, err := snapshot.Maintain("node3")
				if strings.HasPrefix(leave, "power") {
					report, err = snapshot.Fail("node3")
				}
				require.NoError(t, err)
				require.Contains(t, report.Services, whatif.Change{SID: "vm:101", From: "node3", To: want, State: ha.Started}, lines)

				l.do(leave)
				l.loops(15)
				l.requireRuns("vm:101", want)
				l.requireNotInLog("unable to start")
				require.Equal(t, want == "node1", strings.Contains(l.text(), "service 'vm:101': node 'node2' is passed over"), l.text())
			}
		}
	})

	t.Run("where no allowed node suits it is as before", func(t *testing.T) {
		for _, setup := range [][]string{
			{"service vm:101 configure scsi0=own:disk"},
			{"service vm:101 configure scsi0=san:disk", "rule add node-affinity only resources=vm:101 nodes=node2,node3 strict=1"},
			{"service vm:101 configure scsi0=san:disk", "rule add resource-affinity apart resources=vm:101,vm:104 affinity=negative"},
		} {
			l := needy(t, setup...)
			l.do("power node3 off")
			l.until("'vm:101': state changed from 'started' to 'error'")
			l.requireLog("recover service 'vm:101' from fenced node 'node3' to node 'node2'", "is not available on node 'node2'", "unable to start service vm:101")
		}
	})

	t.Run("priority loses to a node that suits and there is no loop", func(t *testing.T) {
		l := needy(t, "service ct:103 configure rootfs=san:disk", "service ct:103 started",
			"rule add node-affinity home resources=ct:103 nodes=node3:2,node2:1")
		l.do("power node3 off")
		l.loops(40)
		l.requireRuns("ct:103", "node1")
		l.requireNotInLog("relocate service")
		require.Equal(t, 1, strings.Count(l.text(), "service 'ct:103' stays on node 'node1' - node 'node2' is passed over"))

		l.do("power node3 on")
		l.loops(10)
		l.requireRuns("ct:103", "node3")
	})

	t.Run("start goes to a node that suits", func(t *testing.T) {
		l := needy(t, "service vm:102 configure scsi0=san:disk", "service vm:102 fail start 2")
		l.do("service vm:102 started")
		l.loops(10)
		l.requireLog("starting service vm:102 on node 'node3' failed, relocating service")
		l.requireRuns("vm:102", "node1")

		l = needy(t, "service vm:102 configure scsi0=san:disk", "service ct:103 started")
		l.do("datacenter set ha-rebalance-on-start=1", "service vm:102 started")
		l.until("service vm:102: re-balance selected new node node1 for startup")
	})

	// Without the preference such a guest is tried on the one preferred node until it is in state error.
	t.Run("guest leaves the preferred node on which it cannot start", func(t *testing.T) {
		l := needy(t, "service vm:102 configure cores=8", "rule add node-affinity home resources=vm:102 nodes=node3")
		l.nodes["node3"].maxCPU = new(4.0)
		l.do("service vm:102 started")
		l.loops(30)
		l.requireRuns("vm:102", "node2")
		l.requireNotInLog("target = node3")
	})

	t.Run("command is obeyed whatever the guest needs", func(t *testing.T) {
		l := needy(t, "service vm:101 configure scsi0=tank:disk")
		l.do("service vm:101 migrate node2")
		l.loops(15)
		l.requireRuns("vm:101", "node2")
	})

	// Whether a guest is held back is the master's answer, and whether its move succeeds that of package needs.
	t.Run("guest fails back unless its migration would fail", func(t *testing.T) {
		for line, movable := range map[string]bool{
			"usb0=host=10c4:ea60": true, "usb0=1-2.3": true, "serial0=/dev/ttyS0": true, "parallel0=/dev/parport0": true, "args=-x": true,
			"hostpci0=0000:01:00": false, "ide2=local:iso/a.iso,media=cdrom": false, "scsi1=/dev/sdb": false,
		} {
			l := needy(t, "service vm:104 configure "+line, "rule add node-affinity home resources=vm:104 nodes=node1")
			l.do("power node1 off")
			l.loops(15)
			l.do("power node1 on")
			l.loops(10)
			require.Equal(t, movable, strings.Contains(l.text(), "migrate service 'vm:104' to node 'node1'"), line)
			l.do("service vm:104 migrate node1")
			l.loops(5)
			require.Equal(t, movable, l.guest("vm:104").Node == "node1", line)
		}
	})
}

func TestGuestsThatStayTogetherGetANodeForAll(t *testing.T) {
	l := needy(t, "service vm:102 configure scsi0=san:disk", "service vm:102 started",
		"rule add resource-affinity pair resources=vm:101,vm:102 affinity=positive")
	l.do("power node3 off")
	l.loops(15)
	l.requireLog("service 'vm:101': node 'node2' is passed over: for vm:102, which stays with it, storage 'san' is not enabled there")
	l.requireRuns("vm:101", "node1")
	l.requireRuns("vm:102", "node1")
}

func TestUnreliableNode(t *testing.T) {
	t.Run("node that keeps dying gets no failback for an hour", func(t *testing.T) {
		l := needy(t, "rule add node-affinity home resources=vm:101,ct:103 nodes=node3", "service ct:103 started")
		for range 3 {
			l.requireRuns("vm:101", "node3")
			l.do("power node3 off")
			l.loops(12)
			l.do("power node3 on")
			l.loops(10)
		}
		l.requireLog("node 'node3' is passed over: that node was fenced 3 times within an hour")
		require.NotEqual(t, "node3", l.guest("vm:101").Node)

		master := l.View().Master
		l.do("crm "+master+" stop", "delay 1")
		l.loops(10)
		require.NotEqual(t, master, l.View().Master)
		require.NotEqual(t, "node3", l.guest("vm:101").Node, "the next master knows")
		require.Contains(t, fmt.Sprint(l.explain("vm:101").Nodes), "it was fenced 3 times within an hour: for another 5")

		l.do("service ct:103 relocate node3")
		l.loops(5)
		l.requireRuns("ct:103", "node3")

		for end := l.cfs.manager.Fenced["node3"].Times[2] + 3600; l.now < end-40; {
			l.loops(1)
			require.NotEqual(t, "node3", l.guest("vm:101").Node)
		}
		l.loops(8)
		l.requireRuns("vm:101", "node3")
		require.NotContains(t, string(l.cfs.manager.Encode()), "fenced")
	})

	t.Run("node that keeps dying takes recoveries last", func(t *testing.T) {
		l := needy(t, "service vm:104 configure scsi0=other:disk", "service vm:101 stopped", "service vm:102 started")
		for i := range 3 {
			l.do(fmt.Sprintf("service vm:%d add node2 stopped", 200+i))
			l.loops(3)
			l.do("power node2 off")
			l.loops(12)
			l.do("power node2 on")
			l.loops(6)
		}
		require.Contains(t, l.explain("vm:102").Moves,
			"the loss or maintenance of 'node3': to 'node1'; 'node2' is passed over: that node was fenced 3 times within an hour")
		l.do("power node1 off")
		l.loops(20)
		l.requireRuns("vm:104", "node2")
	})
}

// pauses returns the seconds from each entry into the state error to the try that follows it.
func (l *lab) pauses() (pauses []int) {
	failed := 0
	for _, line := range l.log {
		at, err := strconv.Atoi(strings.Fields(line)[1])
		require.NoError(l.t, err)
		if strings.Contains(line, "to 'error'") {
			failed = at
		} else if strings.Contains(line, "from 'error' to 'request_start'") {
			pauses = append(pauses, at-failed)
		}
	}
	return pauses
}

func TestRetryPolicy(t *testing.T) {
	t.Run("service is tried again after growing pauses", func(t *testing.T) {
		l := needy(t, "policy add retry again services=vm:102 pause=40 max-pause=100 tries=4", "service vm:102 fail start always", "service ct:103 fail start always")
		l.do("service vm:102 started", "service ct:103 started")
		l.loops(70)
		require.Equal(t, []int{40, 80, 100, 100}, l.pauses(), l.text())
		l.requireLog("service 'vm:102' stays in state error: it has had its 4 tries")
		l.requireNotInLog("'ct:103': state changed from 'error'")

		l.do("service vm:102 disabled")
		l.loops(3)
		require.Zero(t, l.cfs.manager.ServiceStatus["vm:102"].Retry, "an administrator has taken over")
	})

	t.Run("tries of a service that runs are forgotten", func(t *testing.T) {
		l := needy(t, "policy add retry again all=1", "service vm:102 configure scsi0=gone:disk")
		l.do("service vm:102 started")
		l.until("is tried again in 2m0s")
		l.do("service vm:102 configure scsi0=san:disk")
		l.until("service status vm:102 started")
		l.loops(25)
		require.Equal(t, 2, l.cfs.manager.ServiceStatus["vm:102"].Retry.Tries)
		l.loops(10)
		require.NotContains(t, string(l.cfs.manager.Encode()), "retry")
	})

	t.Run("no try where the guest may run", func(t *testing.T) {
		failed := func() (*lab, string) {
			l := needy(t, "policy add retry again all=1", "service vm:102 fail start 2", "service vm:102 set max_relocate=0")
			l.do("service vm:102 started")
			l.until("is tried again in 1m0s")
			return l, l.guest("vm:102").Node
		}
		l, node := failed()
		l.nodes[node].running["vm:102"] = true // the administrator has started it
		l.loops(20)
		l.requireLog(`service 'vm:102' is not tried again while pvestatd reports its guest as "running"`)
		require.Empty(t, l.pauses())

		l, node = failed()
		l.do("power " + node + " off")
		l.loops(30)
		l.requireLog("got agent lock for node '" + node + "'")
		require.Len(t, l.pauses(), 1, "its LRM had found it stopped, so it is guarded")
		require.Len(t, l.guest("vm:102").Runs, 1)
		require.NotEqual(t, node, l.guest("vm:102").Node)

		l = needy(t, "policy add retry again all=1", "service vm:101 fail stop always")
		l.do("service vm:101 stopped")
		l.until("to 'error'")
		l.do("service vm:101 started")
		l.loops(30)
		require.Empty(t, l.pauses())
	})

	t.Run("policy command is checked without effect", func(t *testing.T) {
		l := newLab(t, dir{})
		add, err := ParseCommand("policy add retry again all=1")
		require.NoError(t, err)
		require.NoError(t, l.Check(add))
		l.do(add.Text)
		require.ErrorContains(t, l.Check(add), "again")
	})
}
