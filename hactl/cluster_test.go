package hactl

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/internal/cli"
	"pveha/hactl/internal/commands"
	"pveha/internal/ha"
	"pveha/internal/store"
)

// outageLab is a cluster under a pve-ha-go master, with vm:100 on node1 and vm:101 on node2.
type outageLab struct {
	*Memory
	status ha.ManagerStatus
}

func newOutageLab() *outageLab {
	o := &outageLab{Memory: labOf93(), status: ha.ManagerStatus{
		MasterNode: "node1", Proofs: &ha.Proofs{},
		NodeStatus: map[string]ha.NodeState{"node1": ha.NodeOnline, "node2": ha.NodeOnline, "node3": ha.NodeOnline},
	}}
	o.Files[store.ResourcesFile] = "vm: 100\n\nvm: 101\n\n"
	o.lrms(ha.LRMActive, "node1", "node2")
	o.step("", ha.Started, ha.Started)()
	return o
}

func (o *outageLab) lrms(state ha.LRMState, nodes ...string) {
	for _, node := range nodes {
		o.Files[store.LRMStatusFile(node)] = string((&ha.LRMStatus{State: state, Timestamp: ha.Epoch(o.Time.Unix())}).Encode())
	}
}

// step returns a round of the master, after which the cluster is in a phase and the services in their states.
func (o *outageLab) step(phase ha.ClusterPhase, states ...ha.ServiceState) func() {
	return func() {
		o.Files[store.CommandsFile] = ""
		o.status.Proofs.Cluster, o.status.Disarm = nil, nil
		if phase != "" {
			o.status.Proofs.Cluster = &ha.Cluster{Phase: phase}
		}
		if phase == ha.ClusterWaiting {
			o.status.Proofs.Cluster.Wait, o.status.Proofs.Cluster.Awaits = 300, []string{"node node3"}
		}
		if phase == ha.ClusterOff || phase == ha.ClusterWaiting {
			o.status.Disarm = &ha.Disarm{Mode: ha.DisarmFreeze, State: ha.Disarmed}
		}
		o.status.ServiceStatus = map[ha.SID]*ha.ServiceStatus{}
		for i, state := range states {
			o.status.ServiceStatus[ha.SID(fmt.Sprint("vm:", 100+i))] = &ha.ServiceStatus{Node: fmt.Sprint("node", 1+i), State: state, Running: state == ha.Started}
		}
		o.write()
	}
}

func (o *outageLab) write() {
	o.status.Timestamp = ha.Epoch(o.Time.Unix())
	o.Files[store.ManagerStatusFile] = string(o.status.Encode())
}

func (o *outageLab) play(journal map[int]func()) {
	o.OnSleep = func() {
		if change := journal[int(o.Time.Sub(testTime).Seconds())]; change != nil {
			change()
		}
		o.write()
	}
}

func TestClusterShutdownEndsWhenEveryWatchdogIsClosed(t *testing.T) {
	o := newOutageLab()
	o.play(map[int]func(){
		1: func() {
			require.Equal(t, fmt.Sprintf("cluster-shutdown %d\n", testTime.Unix()+300), o.Files[store.CommandsFile])
		},
		2:  o.step(ha.ClusterStopping, ha.Started, ha.RequestStop),
		9:  o.step(ha.ClusterStopping, ha.RequestStop, ha.Stopped),
		20: o.step(ha.ClusterOff, ha.Stopped, ha.Stopped),
		21: func() { o.lrms(ha.LRMWaitForAgentLock, "node1") },
		30: func() { o.lrms(ha.LRMWaitForAgentLock, "node2") },
	})
	require.Equal(t, answer{stdout: `[   0 s] the CRM has not taken the command yet
[   2 s] 0 of 2 guests stopped
[   2 s] stopping vm:101 (node2)
[   9 s] 1 of 2 guests stopped
[   9 s] stopping vm:100 (node1)
[  20 s] 2 of 2 guests stopped
[  20 s] the watchdog is still open on node1, node2
[  21 s] the watchdog is still open on node2
The nodes can be switched off in any order;
'ha-manager cluster start' brings the guests back.
`}, o.call("cluster", "shutdown"))
	require.EqualValues(t, 31, o.Time.Sub(testTime).Seconds())
	require.Contains(t, o.call("status").stdout, "\ncluster is shut down: 'ha-manager cluster start' starts it\n")
	var report commands.StatusReport
	require.NoError(t, json.Unmarshal([]byte(o.call("status", "--json").stdout), &report))
	require.Equal(t, ha.ClusterOff, report.Cluster.Phase)

	o.HasQuorum = false // the other nodes were quicker
	again := o.call("cluster", "shutdown")
	require.Equal(t, cli.ExitOK, again.exit, again.stderr)
	require.Empty(t, o.Files[store.CommandsFile])
}

func TestClusterShutdownNamesTheBackupThatItWaitsFor(t *testing.T) {
	o := newOutageLab()
	o.play(map[int]func(){1: func() {
		o.step(ha.ClusterStopping, ha.Stopped, ha.RequestStop)()
		lrm := ha.LRMStatus{State: ha.LRMActive, Timestamp: ha.Epoch(o.Time.Unix()), Guests: map[ha.SID]ha.Presence{}}
		lrm.Waits = map[ha.SID]ha.Wait{"vm:101": ha.WaitLock.UntilEvent(ha.LockBackup)}
		o.Files[store.LRMStatusFile("node2")] = string(lrm.Encode())
	}})
	a := o.call("cluster", "shutdown", "--timeout", "30")
	require.Contains(t, a.stdout, "[   1 s] waiting for the backup of vm:101 (node2); 'vzdump --stop' on that node ends it\n")
	require.Equal(t, cli.ExitProblem, a.exit)
}

func TestClusterShutdownSaysWhatWentWrong(t *testing.T) {
	for want, test := range map[string]struct {
		exit     int
		scenario func(o *outageLab) map[int]func()
	}{
		"not done after 60 s; the request stays active\n- 2 of 2 guests stopped\n- the watchdog is still open on node1, node2\n": {
			cli.ExitProblem, func(o *outageLab) map[int]func() {
				return map[int]func(){1: o.step(ha.ClusterOff, ha.Stopped, ha.Stopped)}
			},
		},
		"vm:101 (node2, freeze) may still run, and is left to the shutdown of its node\n": {cli.ExitProblem, func(o *outageLab) map[int]func() {
			o.lrms(ha.LRMWaitForAgentLock, "node1", "node2")
			return map[int]func(){1: o.step(ha.ClusterOff, ha.Stopped, ha.Freeze)}
		}},
		"- no master has begun the shutdown": {cli.ExitProblem, func(*outageLab) map[int]func() { return nil }},
		"the master has not accepted it":     {cli.ExitFailed, func(o *outageLab) map[int]func() { return map[int]func(){1: o.step("", ha.Started)} }},
		"was called off": {cli.ExitFailed, func(o *outageLab) map[int]func() {
			return map[int]func(){1: o.step(ha.ClusterStopping, ha.Started), 5: o.step("", ha.Started)}
		}},
	} {
		o := newOutageLab()
		o.play(test.scenario(o))
		a := o.call("cluster", "shutdown", "--timeout", "60")
		require.Contains(t, a.stderr, want)
		require.Equal(t, test.exit, a.exit, want)
	}
}

func TestClusterShutdownIsRefusedAtOnce(t *testing.T) {
	for want, change := range map[string]func(o *outageLab) (args string){
		"runs the Perl stack; after 'ha-manager crm-command disarm-ha ignore'": func(o *outageLab) string { o.status.Proofs = nil; return "" },
		"HA is disarmed and stops no guest":                                    func(o *outageLab) string { o.status.Disarm = &ha.Disarm{}; return "" },
		"there is no quorum":                                                   func(o *outageLab) string { o.HasQuorum = false; return "" },
		"node3":                                                                func(o *outageLab) string { o.Versions["node3"] = "8.4.1"; return "" },
		"value must be from 30 to 86400":                                       func(*outageLab) string { return "--timeout 29" },
		"start-at-boot":                                                        func(*outageLab) string { return "--node-wait 10" },
	} {
		o := newOutageLab()
		args := strings.Fields("cluster shutdown " + change(o))
		o.write()
		a := o.call(args...)
		require.Contains(t, a.stderr, want)
		require.Equal(t, cli.ExitFailed, a.exit)
		require.Empty(t, o.Files[store.CommandsFile])
		require.Equal(t, testTime, o.Time)
	}
}

func TestClusterStartWaitsForQuorumAndTheGuests(t *testing.T) {
	o := newOutageLab()
	o.step(ha.ClusterOff, ha.Stopped, ha.Stopped)()
	o.HasQuorum = false
	o.play(map[int]func(){
		10: func() { o.HasQuorum = true },
		11: func() { require.Equal(t, "cluster-start 45\n", o.Files[store.CommandsFile]) },
		12: o.step(ha.ClusterWaiting, ha.Stopped, ha.Stopped),
		20: o.step(ha.ClusterStarting, ha.Started, ha.Recovery),
		40: o.step("", ha.Started, ha.Error),
	})
	require.Equal(t, answer{exit: cli.ExitProblem, stderr: "vm:101 (node2, error) does not run: see 'ha-manager explain'\n", stdout: `[   0 s] waiting for quorum
[   0 s] the CRM has not taken the command yet
[   2 s] waiting for node node3, for up to 300 s
[  10 s] 1 of 2 guests running
[  10 s] starting vm:101 (node2)
`}, o.call("cluster", "start", "--node-wait", "45"))
	require.Equal(t, answer{stdout: "the cluster is not shut down\n"}, o.call("cluster", "start"))

	o.status.Disarm = &ha.Disarm{}
	o.write()
	require.Contains(t, o.call("cluster", "start").stderr, "'ha-manager crm-command arm-ha' starts the guests")
}
