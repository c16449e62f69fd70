package hactl

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/hactl/internal/cli"
	"pveha/hactl/internal/commands"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/store"
)

// watched is a cluster whose status files a test changes as values.
type watched struct {
	*Memory
	manager *ha.ManagerStatus
	lrm     map[string]*ha.LRMStatus
}

// watchedLab returns a healthy cluster after a change. node3 has no services.
func watchedLab(change func(watched)) *Memory {
	now := ha.Epoch(testTime.Unix())
	c := watched{lab(), &ha.ManagerStatus{
		MasterNode: "node1", Timestamp: now - 3, Proofs: &ha.Proofs{}, NodeStatus: map[string]ha.NodeState{},
		ServiceStatus: map[ha.SID]*ha.ServiceStatus{
			"vm:100": {Node: "node1", State: ha.Started, Running: true, Guarded: true, UID: "a"},
			"ct:200": {Node: "node2", State: ha.Started, Running: true, Guarded: true, UID: "b"},
		},
	}, map[string]*ha.LRMStatus{}}
	c.Files = map[string]string{store.ResourcesFile: "vm: 100\n\nct: 200\n\n"}
	c.GuestList["200"] = store.Guest{Node: "node2", Type: "lxc"}
	c.Rows = map[string]store.UsageRow{}
	inQEMUState("running")(c)
	for _, node := range c.NodeNames {
		c.manager.NodeStatus[node] = ha.NodeOnline
		c.lrm[node] = &ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeActive, Timestamp: now, Guards: []string{}}
		c.lrm[node].Conditions.Links = map[string]ha.Condition{"vmbr0": {}}
		c.Rows["pve-node-9.0/"+node] = store.UsageRow{"9000", "", fmt.Sprint(now)}
		c.Rows["pve-storage-9.0/"+node+"/local"] = store.UsageRow{fmt.Sprint(now), "1000", "1"}
	}
	c.lrm["node3"].State = ha.LRMWaitForAgentLock
	if change != nil {
		change(c)
	}
	unlessGiven := func(name string, data []byte) {
		if _, given := c.Files[name]; !given {
			c.Files[name] = string(data)
		}
	}
	unlessGiven(store.ManagerStatusFile, c.manager.Encode())
	for node, lrm := range c.lrm {
		unlessGiven(store.LRMStatusFile(node), lrm.Encode())
	}
	return c.Memory
}

// inQEMUState lets pvestatd report a state for vm:100.
func inQEMUState(state string) func(watched) {
	return func(c watched) {
		c.Rows["pve-vm-9.0/100"] = store.UsageRow{"9000", "name", state, "0", fmt.Sprint(testTime.Unix())}
	}
}

func damageManager(c watched) { c.Files[store.ManagerStatusFile] = "{\"master_node\":\"node1\",\n" }

func damageLRM(c watched) { c.Files[store.LRMStatusFile("node2")] = "\x00\x00" }

func TestCheck(t *testing.T) {
	const fine = "3 of 3 nodes online, master node1, 2 of 2 services started"
	ct := func(c watched) *ha.ServiceStatus { return c.manager.ServiceStatus["ct:200"] }
	for want, change := range map[string]func(watched){
		"OK - " + fine: func(c watched) { c.manager.Proofs, ct(c).Guarded = nil, false }, // a master of the Perl stack
		"OK - " + fine + "; in maintenance: node3": func(c watched) { c.manager.NodeStatus["node3"] = ha.NodeMaintenance },
		"OK - 3 of 3 nodes online, master node1, 1 of 2 services started; protection unknown: no LRM has confirmed that ct:200 runs": func(c watched) { ct(c).Running, ct(c).Guarded = false, false },
		"OK - 3 of 3 nodes online, no resources to manage": func(c watched) {
			c.Files[store.ResourcesFile], c.manager.ServiceStatus, c.Time = "vm: 100\n\tstate ignored\n", nil, c.Time.Add(time.Hour)
			c.manager.NodeStatus["deleted"] = ha.NodeUnknown
		},
		"OK - 1 of 1 nodes online, no resources to manage": func(c watched) {
			c.NodeNames, c.Files = nil, map[string]string{store.ManagerStatusFile: ""}
		},
		"WARNING - not protected: the loss of node2 would not be survived": func(c watched) { c.Exports.Fatal = "node2" },
		"WARNING - offline: node3":                      func(c watched) { c.Offline = []string{"node3"} },
		"WARNING - LRM is silent: node3":                func(c watched) { c.lrm["node3"].Timestamp -= 31 },
		"WARNING - clock is ahead: node1":               func(c watched) { c.manager.Timestamp += 9; c.lrm["node1"].Timestamp += 9 },
		"WARNING - clock is ahead: node2":               func(c watched) { c.lrm["node2"].Timestamp += 9 },
		"WARNING - not covered by the watchdog: ct:200": func(c watched) { ct(c).Guarded = false },
		"WARNING - freeze: ct:200":                      func(c watched) { ct(c).State = ha.Freeze },
		"WARNING - not found: vm:999":                   func(c watched) { c.Files[store.ResourcesFile] += "vm: 999\n" },
		"WARNING - rules that are not applied: 1": func(c watched) {
			c.Files[store.RulesFile] = "node-affinity: a\n\tresources vm:100\n\tnodes node1\n\tnew 1\n"
		},
		"WARNING - HA is disarmed": func(c watched) {
			c.manager.Disarm, ct(c).State, ct(c).Guarded = &ha.Disarm{Mode: ha.DisarmFreeze, State: ha.Disarmed}, ha.Freeze, false
		},
		"CRITICAL - no quorum on node1":              func(c watched) { c.HasQuorum, c.Time = false, c.Time.Add(time.Hour) },
		"CRITICAL - no master":                       func(c watched) { c.Files[store.ManagerStatusFile] = "" },
		"CRITICAL - master node1 is silent for 63 s": func(c watched) { c.manager.Timestamp -= 60 },
		"CRITICAL - a minority has quorum; offline: node2; offline: node3": func(c watched) {
			c.Offline = []string{"node2", "node3"}
		},
		"CRITICAL - LRM is silent: node2":          func(c watched) { delete(c.lrm, "node2") },
		"CRITICAL - LRM has lost its lock: node2":  func(c watched) { c.lrm["node2"].State = ha.LRMLostAgentLock },
		"CRITICAL - error: ct:200; offline: node3": func(c watched) { ct(c).State, c.Offline = ha.Error, []string{"node3"} },
		"CRITICAL - being fenced: node2; fence: ct:200": func(c watched) {
			c.manager.NodeStatus["node2"], ct(c).State, c.Offline = ha.NodeFence, ha.Fence, []string{"node2"}
		},
		"CRITICAL - offline: node2; waiting for proof: ct:200": func(c watched) {
			c.manager.Proofs.Waiting, ct(c).Guarded, c.Offline = []ha.SID{"ct:200"}, false, []string{"node2"}
		},
		"CRITICAL - recovery: ct:200; damaged: /etc/pve/nodes/node2/lrm_status line 1": func(c watched) { ct(c).State = ha.Recovery; damageLRM(c) },
		"UNKNOWN - damaged: /etc/pve/ha/manager_status line 2":                         damageManager,
		"UNKNOWN - state not understood: ct:200; offline: node3":                       func(c watched) { ct(c).State, c.Offline = "new", []string{"node3"} },
	} {
		a := watchedLab(change).call("status", "--check")
		text, data, _ := strings.Cut(a.stdout, " | ")
		text, _, _ = strings.Cut(text, " (at byte")
		require.Equal(t, "HA "+want, text)
		require.Regexp(t, `^([a-z_]+=(U|-?[0-9]+s?(;;;0;[0-9]+)?)[ \n]){6}$`, data)
		require.Equal(t, map[byte]int{'O': 0, 'W': 1, 'C': 2, 'U': 3}[want[0]], a.exit, want)
		require.Empty(t, a.stderr)
	}
	require.Equal(t, "HA OK - "+fine+" | nodes_online=3;;;0;3 started=2;;;0;2 error=0;;;0;2 recovering=0;;;0;2 unguarded=0;;;0;2 master_age=3s\n",
		watchedLab(nil).call("status", "--check").stdout)
}

func TestCheckThatCannotBeMadeIsUnknown(t *testing.T) {
	down := func(c watched) {
		c.AccessErr = &cli.AccessError{Kind: cli.ErrUnreachable, Cause: syscall.ECONNREFUSED}
	}
	for _, test := range []struct {
		change     func(watched)
		args, want string
	}{
		{nil, "--check --timeout 0", "--timeout needs at least one second"},
		{down, "--check --dance", "pmxcfs does not answer"},
		{func(c watched) { c.NotRoot = true }, "-check=yes", "please run as root"},
		{nil, "--check --json", "--check does not go with"},
		{nil, "--dance --check", "Unknown option: dance"},
		{nil, "--check=maybe", ""},
		{nil, "--check -- node1", "too many arguments"},
	} {
		a := watchedLab(test.change).call(strings.Fields("status " + test.args)...)
		require.Regexp(t, "^HA UNKNOWN - "+test.want+"[^\n|]*\n$", a.stdout)
		require.Equal(t, answer{stdout: a.stdout, exit: 3}, a)
	}
	require.Equal(t, watchedLab(nil).call("status"), watchedLab(nil).call("status", "--check", "0"))
}

// hanging is a cluster whose pmxcfs does not answer until the caller gives up.
type hanging struct{ *Memory }

func (hanging) Quorate(ctx context.Context) (bool, error) {
	<-ctx.Done()
	return false, ctx.Err()
}

func TestCheckWithoutPmxcfsIsCritical(t *testing.T) {
	for _, down := range waysDown {
		m := watchedLab(func(c watched) { c.AccessErr = down.err })
		require.Equal(t, answer{stdout: "HA CRITICAL - " + down.native, exit: 2}, m.call("status", "--check"))
	}
	for timeout, seconds := range map[string]int{"": 30, "--timeout 5": 5, "--timeout 1m": 60} {
		synctest.Test(t, func(t *testing.T) {
			m, out, began := watchedLab(nil), &strings.Builder{}, time.Now()
			env := m.Env()
			env.Cluster = hanging{m}
			require.Equal(t, 2, Run(t.Context(), env, Stdio{Out: out, Err: out}, strings.Fields("status --check "+timeout)))
			require.Equal(t, fmt.Sprintf("HA CRITICAL - the cluster file system has not answered within %d s\n", seconds), out.String())
			require.Equal(t, time.Duration(seconds)*time.Second, time.Since(began))
		})
	}
}

func TestCheckIsOneShortLineWhateverTheFilesSay(t *testing.T) {
	a := watchedLab(func(c watched) {
		for i := range 500 {
			sid := ha.SID(fmt.Sprint("vm:", 1000+i))
			c.manager.ServiceStatus[sid] = &ha.ServiceStatus{Node: "node1", State: ha.Error}
			c.Files[store.ResourcesFile] += "vm: " + sid.Name() + "\n\n"
			c.GuestList[sid.Name()] = store.Guest{Node: "node1", Type: "qemu"}
		}
		c.manager.MasterNode, c.manager.Timestamp = "a|b=1\n\x1b[2J", 1
		c.NodeNames = append(c.NodeNames, strings.Repeat("é", 2000))
		c.Offline = c.NodeNames[3:]
	}).call("status", "--check")
	require.Regexp(t, `^HA CRITICAL - master a b=1 \[2J is [^|\n]*; error: vm:1000, vm:1001, vm:1002 and 497 more; [^|\n]* \| [^|\n]*\n$`, a.stdout)
	require.Less(t, len(a.stdout), 1024)
}

func TestDamagedStatusIsNamedAndTheRestIsShown(t *testing.T) {
	m := watchedLab(func(c watched) { damageManager(c); damageLRM(c) })
	failure := `cannot read /etc/pve/ha/manager_status line 2: '"' expected, at character offset 24 (before "(end of string)")` + "\n" +
		`cannot read /etc/pve/nodes/node2/lrm_status line 1: malformed JSON string, neither tag, array, object, number, string or atom,` +
		` at character offset 0 (before "\x{0}\x{0}")` + "\n"
	require.Equal(t, answer{exit: cli.ExitFailed, stderr: failure, stdout: `quorum OK
damaged /etc/pve/ha/manager_status line 2 (at byte 24: expected a key of the manager status, found the end of the file)
damaged /etc/pve/nodes/node2/lrm_status line 1 (at byte 0: expected an object with the LRM status, found '\x00')
master unknown
fencing unknown (CRM watchdog unknown)
lrm node1 (active, watchdog active, Sat Nov 21 21:29:09 2026)
lrm node2 (unable to read lrm status)
lrm node3 (wait_for_agent_lock, watchdog standby, Sat Nov 21 21:29:09 2026)
service ct:200 (node2, unknown)
service vm:100 (node1, unknown)
`}, m.call("status"))
	require.Equal(t, m.call("status"), m.call("status", "--verbose"))
	for _, call := range []string{"status --json", "fence status --json", "fence status"} {
		a := m.call(strings.Fields(call)...)
		require.Equal(t, answer{a.stdout, failure, cli.ExitFailed}, a, call)
		require.Contains(t, a.stdout, "node3", call)
		require.NotRegexp(t, `no active master|by hand|"master": null`, a.stdout, call)
		if strings.HasSuffix(call, "--json") {
			var report commands.StatusReport
			require.NoError(t, json.Unmarshal([]byte(a.stdout), &report))
			require.Len(t, report.DamagedFiles, 2)
		}
	}
	m = watchedLab(damageLRM)
	require.Equal(t, "ct:200 (node2, started), vm:100 (node1, started)", m.statusOf("service"))
	require.Regexp(t, `node1 +\| - +\| none +\| lock .*\n.*\n.*node2 +\| unknown +\| none +\| unknown +\| unknown`, m.call("fence", "status").stdout)
	m.Files[store.ManagerStatusFile] = `{"service_status":["vm:100"]}`
	require.Contains(t, m.statusOf("damaged"), "manager_status line 1 (at byte 18: expected an object with service states, found '[')")
}

func TestCheckIgnoresDamagedStatus(t *testing.T) {
	for _, damage := range []func(watched){damageManager, damageLRM} {
		m := watchedLab(func(c watched) { damage(c); c.NodeName, c.Offline = "node3", []string{"node2"} })
		a := m.call("fence", "confirm", "node2", "--yes")
		require.Equal(t, cli.ExitFailed, a.exit)
		require.Regexp(t, `^cannot read /etc/pve/.*_status line`, a.stderr)
		require.NotContains(t, m.Files, store.CommandsFile)

		dog := &idleDog{}
		m.Dog = dog
		require.Regexp(t, `^no drill now: cannot read /etc/pve/.*_status line`, m.call("watchdog", "drill", "--yes").stderr)
		require.Zero(t, dog.drills)

		var out strings.Builder
		q := cli.NewQuery(m.Env().ReadEnv, Stdio{Out: &out, Err: io.Discard})
		require.Error(t, commands.WaitAtMost(t.Context(), q, new(time.Duration(0)), func(*snapshot.Snapshot, time.Duration) commands.Progress { panic("--wait has judged it") }))
		require.Contains(t, out.String(), "_status line")
	}
}

// failing is a cluster whose pmxcfs can go down during a call.
type failing struct{ *Memory }

func (f failing) Quorate(context.Context) (bool, error) { return f.HasQuorum, f.AccessErr }

// stepped is a cluster that takes the next step of a test whenever its status is read.
type stepped struct {
	failing
	steps   []func()
	changes chan struct{}
}

func (s *stepped) Quorate(ctx context.Context) (bool, error) {
	s.steps[0]()
	s.steps = s.steps[1:]
	if len(s.steps) > 0 {
		s.changes <- struct{}{}
	} else {
		close(s.changes)
	}
	return s.failing.Quorate(ctx)
}

func TestWatchAsJSON(t *testing.T) {
	m := watchedLab(nil)
	s := &stepped{failing: failing{m}, changes: make(chan struct{}, 1)}
	later := func(change func(watched)) func() {
		return func() {
			m.Time, m.AccessErr = m.Time.Add(time.Second), nil
			m.Files = watchedLab(func(c watched) {
				c.manager.Timestamp, c.lrm["node1"].Timestamp = ha.Epoch(m.Time.Unix()), ha.Epoch(m.Time.Unix())
				change(c)
			}).Files
		}
	}
	same, down := later(func(watched) {}), func() { m.AccessErr = cli.ErrUnreachable }
	s.steps = []func(){same, same, later(func(c watched) { c.manager.ServiceStatus["ct:200"].State = ha.Error }), later(damageManager), same, down, down, same}
	m.ChangeFeed = s.changes
	env, out := m.Env(), &strings.Builder{}
	env.Cluster = s
	Run(t.Context(), env, Stdio{Out: out, Err: io.Discard}, []string{"status", "--watch", "--json"})
	var reported []string
	for line := range strings.Lines(out.String()) {
		var r struct {
			commands.StatusReport
			Error string `json:"error"`
		}
		require.NoError(t, json.Unmarshal([]byte(line), &r))
		if r.Error == "" {
			r.Error = fmt.Sprint(r.Services[0].State, " ", len(r.DamagedFiles))
		}
		reported = append(reported, fmt.Sprint(r.Time-testTime.Unix(), " ", r.Error))
	}
	require.Equal(t, []string{
		"1 started 0", "3 error 0", "4 unknown 1", "5 started 0", "5 pmxcfs does not answer; see 'systemctl status pve-cluster'", "6 started 0",
	}, reported)
}

func linkDown(node string) func(watched) { return linkFault(node, "eno1 has no carrier") }

func linkFault(node, fault string) func(watched) {
	return func(c watched) {
		c.Files["nodes/node2/lxc/200.conf"] = "net0: name=eth0,bridge=vmbr0\n"
		c.lrm[node].Conditions.Links = map[string]ha.Condition{"vmbr0": {Fault: fault}}
	}
}
