package hactl_test

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"pveha/crm/pve"
	"pveha/hactl"
	"pveha/hactl/cmdline"
	"pveha/hactl/doctor"
	"pveha/hactl/historyquery"
	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif/whatiftest"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/node/recorder"
	"pveha/testbed/nodes"
)

// site is a cluster of three nodes at rest, as pmxcfs shows it. Commands get the real snapshot.
type site struct {
	t       *testing.T
	now     time.Time
	files   map[string]string
	status  *ha.ManagerStatus
	lrms    map[string]*ha.LRMStatus
	guests  []string // "ID TYPE NODE"
	offline string   // separated by spaces
	usage   string
	memory  map[string]map[string]string
	record  string // directory of the history
	machine func(context.Context) *doctor.Machine

	editor   cli.Editor // with nil, a write panics
	terminal cmdline.Terminal
}

var siteNodes = []string{"node1", "node2", "node3"}

func newSite(t *testing.T) *site {
	now := nodes.Epoch.Add(time.Hour)
	s := &site{t: t, now: now, lrms: map[string]*ha.LRMStatus{}, memory: map[string]map[string]string{}, record: t.TempDir()}
	s.files = map[string]string{"storage.cfg": "rbd: ceph\n\nlvmthin: thin\n\nzfspool: tank\n\nnfs: nas\n\tnodes node2,node3\n"}
	s.status = &ha.ManagerStatus{
		MasterNode: "node1", Timestamp: ha.Epoch(now.Unix()), Proofs: &ha.Proofs{}, Promise: ha.LegacyTimeoutKey(ha.DefaultTimeouts), Watchdog: ha.DefaultTimeouts,
		NodeStatus: map[string]ha.NodeState{}, ServiceStatus: map[ha.SID]*ha.ServiceStatus{},
	}
	for _, node := range siteNodes {
		s.status.NodeStatus[node] = ha.NodeOnline
		s.lrms[node] = &ha.LRMStatus{
			State: ha.LRMActive, Mode: ha.ModeActive, Timestamp: s.status.Timestamp, Guards: []string{}, Bridges: []string{"vmbr0"},
			Promise: s.status.Promise, Watchdog: ha.DefaultTimeouts,
		}
		s.usage += fmt.Sprintf("pve-node-9.0/%s:100::%d:0.1\n", node, now.Unix())
		for _, storage := range []string{"ceph", "thin", "tank", "nas"} {
			s.usage += fmt.Sprintf("pve-storage-9.0/%s/%s:%d:100:1\n", node, storage, now.Unix())
		}
	}
	return s
}

// guest adds a running guest that is not under HA.
func (s *site) guest(sid ha.SID, node, config string) {
	kind, dir := "qemu", "qemu-server"
	if sid.Type() == "ct" {
		kind, dir = "lxc", "lxc"
	}
	s.guests = append(s.guests, sid.Name()+" "+kind+" "+node)
	s.files["nodes/"+node+"/"+dir+"/"+sid.Name()+".conf"] = config + "\n"
	s.usage += fmt.Sprintf("pve-vm-9.0/%s:100:name:running:0:%d\n", sid.Name(), s.now.Unix())
	if memory, given := strings.CutPrefix(config, "memory: "); given {
		s.memory[sid.Name()] = map[string]string{"memory": memory}
	}
}

// service adds one that is, and returns its entry.
func (s *site) service(sid ha.SID, node, config string) *ha.ServiceStatus {
	s.guest(sid, node, config)
	s.files["ha/resources.cfg"] += sid.Type() + ": " + sid.Name() + "\n\n"
	s.status.ServiceStatus[sid] = &ha.ServiceStatus{State: ha.Started, Node: node, UID: "uid" + sid.Name(), Running: true, Guarded: true}
	return s.status.ServiceStatus[sid]
}

func (s *site) answers() *nodes.Answers {
	a := &nodes.Answers{Files: maps.Clone(s.files), Guests: nodes.GuestList(s.guests...), UsageRows: s.usage, KV: map[string]string{}}
	a.Files["ha/manager_status"] = cmp.Or(s.files["ha/manager_status"], string(s.status.Encode()))
	properties, err := json.Marshal(s.memory)
	require.NoError(s.t, err)
	a.Properties = string(properties)
	var members []string
	for i, node := range siteNodes {
		name := "nodes/" + node + "/lrm_status"
		a.Files[name] = cmp.Or(s.files[name], string(s.lrms[node].Encode()))
		a.KV[node+"/kv/static-info"] = `{"cpus":8,"memory":17179869184}`
		members = append(members, fmt.Sprintf(`%q:{"id":%d,"online":%d}`, node, i+1, map[bool]int{true: 1}[!slices.Contains(strings.Fields(s.offline), node)]))
	}
	a.Members = `{"nodename":"node1","version":3,"cluster":{"name":"lab","version":3,"nodes":3,"quorate":1},"nodelist":{` + strings.Join(members, ",") + "}}"
	return a
}

// reachable is a cluster that answers without a mount.
type reachable struct{ cli.Cluster }

func (reachable) Access(context.Context) error { return nil }

// run returns the output and the exit status.
func (s *site) run(words string) (string, int) {
	cfg, clock, _ := s.answers().Config(s.t)
	env := hactl.NewEnv(hactl.NodeConfig{FS: cfg.Files, Node: "node1", Root: true, Clock: clock})
	env.Cluster, env.Editor = reachable{env.Cluster}, s.editor
	env.Watchdog, env.Machine = nil, s.machine
	env.Exporter = textExporter{hactl.Exporter{FS: cfg.Files, Node: "node1", CountsDir: s.record}}
	env.History = &historyquery.Machine{Node: "node1", Dir: s.record, Clock: clock}
	env.NewPredictor = func(context.Context, *snapshot.Snapshot) (cli.Predictor, error) {
		master, err := pve.New(pve.Config{Config: cfg, OnlyKnownAgents: true})
		require.NoError(s.t, err)
		s.t.Cleanup(master.Close)
		return whatiftest.Take(master)
	}
	var out strings.Builder
	got := hactl.Run(context.Background(), env, hactl.Stdio{Out: &out, Err: &out, Terminal: s.terminal}, strings.Fields(words))
	return out.String(), got
}

// call returns the output as one line, after checking its width and the exit status.
func (s *site) call(exit int, words string) string {
	s.t.Helper()
	out, got := s.run(words)
	require.Equal(s.t, exit, got, "%s\n%s", words, out)
	for line := range strings.Lines(out) {
		require.True(s.t, exit == 255 || strings.HasSuffix(words, "--json") || utf8.RuneCountInString(line) <= 81, "too wide: %s", line)
	}
	return strings.Join(strings.Fields(out), " ")
}

func (s *site) says(exit int, words string, texts ...string) {
	s.t.Helper()
	out := s.call(exit, words)
	for _, text := range texts {
		require.Contains(s.t, out, text)
	}
}

const failNode3 = "simulate --fail node3"

func TestSimulateCountsWhatIsDownOrUnprotected(t *testing.T) {
	s := newSite(t)
	entry := s.service("vm:100", "node3", "scsi0: ceph:a")
	s.says(0, failNode3, "the recovery would be over after 108 s", "vm:100 node3 node1 started")
	s.says(0, "simulate --each", "node1: survived, with nothing to recover", "node3: survived, with 1 recovered after 108 s", "would survive the loss of any one node")

	s.guest("ct:200", "node3", "")
	s.says(0, failNode3, "ct:200: not an HA resource: it goes down with node3")

	entry.Guarded = false
	s.says(1, failNode3, "vm:100 node3 nowhere", "vm:100: waits for 'ha-manager fence confirm node3': it may run without an active watchdog")
	s.says(1, "simulate --each", "node3: NOT survived", "would not survive the loss of node3.")
	s.files["datacenter.cfg"], s.files["ha/fence.cfg"] = "fencing: hardware\n", "device bmc fence_absent lanplus=1\nconnect bmc node=node3 ip=192.0.2.3\n"
	s.says(1, failNode3, "fenced by self-fencing timeout after 106 s", "vm:100 node3 nowhere")

	entry.State, entry.Running = ha.Error, false
	s.says(1, failNode3, "Down already - vm:100: in state error", "vm:100 node3 node3 error")
	s.says(1, "simulate --fail node2", "vm:100: in state error")
	s.says(1, "simulate --each", "vm:100: in state error", "What runs now would survive")

	entry.State, s.lrms["node3"].Mode = ha.Freeze, ha.ModeRestart
	s.says(1, failNode3, "vm:100: frozen: it waits for the LRM of node3")

	entry.State, entry.Guarded, s.lrms["node3"].Mode = ha.Fence, true, ha.ModeActive
	s.offline, s.status.NodeStatus["node3"] = "node3", ha.NodeFence
	s.says(1, "simulate --fail node2", "there would be no quorum", "1 of the 2 votes", "vm:100: down already, since node3 has failed")
	s.says(1, "simulate --maintenance node2", "vm:100 node3 node1 started", "vm:100: down already, since node3 has failed")
	require.NotContains(t, s.call(1, "simulate --each"), "node3: ", "it cannot fail again")
}

func TestSimulateKnowsThatNobodyWouldAct(t *testing.T) {
	s := newSite(t)
	s.service("vm:100", "node3", "")
	s.status.Timestamp -= 600
	s.says(1, failNode3, "there is no active master")

	s.status.Timestamp += 600
	s.lrms["node3"].Timestamp -= 600
	s.says(1, "simulate --maintenance node3", "vm:100: cannot move: the LRM of node3 does not write its status")

	s.lrms["node3"].Timestamp += 600
	s.status.Disarm = &ha.Disarm{Mode: ha.DisarmFreeze, State: ha.Disarmed}
	s.says(1, failNode3, "HA is disarmed")
	s.says(1, "simulate --maintenance node3", "HA is disarmed")
	s.says(0, "simulate --fail node2", "No resource would move")
}

func TestAnswersNameADamagedStatus(t *testing.T) {
	s := newSite(t)
	s.service("vm:100", "node3", "")
	s.files["nodes/node1/lrm_status"] = `{"mode":"act`
	s.says(0, failNode3, "vm:100 node3 node2 started", "nodes/node1/lrm_status")
	s.says(0, "explain vm:100", "started on node3", "nodes/node1/lrm_status")
	s.files["ha/manager_status"] = `{"master_node":`
	s.says(255, failNode3, "ha/manager_status")
	s.says(255, "explain vm:100", "vm:100: unknown on node3, requested: started", "ha/manager_status line 1")
}

func TestSimulateKnowsWhatAGuestNeeds(t *testing.T) {
	for _, c := range []struct {
		config, call string
		exit         int
		says         string
	}{
		{"scsi0: thin:a", failNode3, 1, "vm:100 node3 node1 error Problems - vm:100: cannot start on node1: its disk on storage 'thin' is local"},
		{"scsi0: thin:a", "simulate --maintenance node3", 0, "vm:100 node3 node2 started"}, // the job to node1 cannot run
		{"scsi0: tank:a", failNode3, 0, "vm:100: on node1 it starts from its replica"},
		{"scsi0: nas:a", failNode3, 0, "vm:100 node3 node2 started"},
		{"scsi0: nas:a", "simulate --maintenance node3", 0, "vm:100 node3 node2 started"},
		{"net0: virtio,bridge=vmbr1", failNode3, 0, "vm:100 node3 node2 started"},
		{"scsi0: tank:a", "rules add node-affinity go --resources vm:100 --nodes node2 --dry-run", 0, "vm:100: is not moved to node2: it is replicated, but not to there"},
		{"hostpci0: 0000:01:00.0", failNode3, 0, "vm:100: might not start on node1: hostpci0"},
		{"hostpci0: 0000:01:00.0", "simulate --each", 0, "Not checked: whether vm:100 would start."},
		{"hostpci0: 0000:01:00.0", "simulate --maintenance node3", 1, "it cannot migrate while it runs"},
		{"memory: 20480", "simulate --each", 1, "node1 would need 20.0 GiB of memory, and has 16.0 GiB"},
		{"", "simulate --reboot node3", 1, "vm:100: stopped until node3 is back, by the shutdown policy 'conditional'"},
		{"", "simulate --reboot node2", 0, "no problem is known"},
		{"scsi0: nas:a", "explain vm:100", 0, "node2: online, allowed, can start, score 0 - node1: online, allowed, CANNOT start, score 0 - storage 'nas' is not enabled there"},
	} {
		s := newSite(t)
		s.service("vm:100", "node3", c.config)
		s.files["replication.cfg"], s.lrms["node2"].Bridges = "local: 100-0\n\ttarget node1\n", []string{"vmbr1"}
		s.says(c.exit, c.call, c.says)
	}
}

func TestSimulateKnowsThatAPerlMasterDoesNotKnowTheGuests(t *testing.T) {
	s := newSite(t)
	s.service("vm:100", "node3", "scsi0: nas:a")
	s.status.Proofs, s.lrms["node2"].Bridges = nil, []string{"vmbr1"}
	s.says(1, failNode3, "cannot start on node1: storage 'nas' is not enabled there")
	s.says(1, "simulate --maintenance node3", "vm:100: cannot move to node1: storage 'nas' is not enabled there")
	s.files["nodes/node3/qemu-server/100.conf"] = "net0: virtio,bridge=vmbr1\n"
	s.says(0, failNode3, "vm:100: starts on node2 only after it has failed on node1: there is no bridge 'vmbr1'")
}

func TestDryRun(t *testing.T) {
	s := newSite(t)
	s.service("vm:100", "node1", "")
	s.service("vm:101", "node2", "hostpci0: 01:00.0")
	s.service("vm:102", "node3", "")
	s.guest("vm:103", "node1", "")
	s.says(0, "rules add node-affinity go --resources vm:100 --nodes node3 --dry-run", "Nothing was changed", "vm:100 node1 node3 started")
	s.says(1, "rules add node-affinity go --resources vm:100 --nodes node3 --strict --dry-run", "vm:100: if node3 then failed: cannot be recovered: no other node is allowed")
	s.says(1, "rules add node-affinity go --resources vm:101 --nodes node1 --dry-run", "vm:101: cannot move to node1")
	s.says(0, "set vm:100 --state stopped --dry-run", "vm:100 node1 node1 stopped")
	s.says(0, "set vm:100 --comment text --dry-run", "No resource would move")
	s.says(0, "add vm:103 --dry-run", "vm:103 node1 node1 started")
	s.says(0, "remove vm:102 --dry-run", "vm:102 node3 node3 not under HA")
	s.says(255, "add vm:999 --dry-run", "resource 'vm:999' does not exist in cluster")

	s.files["ha/rules.cfg"] = "resource-affinity: apart\n\taffinity negative\n\tresources vm:100,vm:102\n"
	s.says(255, "rules add resource-affinity near --affinity positive --resources vm:100,vm:102 --dry-run", "rule shares two or more resources")
	s.says(1, "remove vm:102 --dry-run", "rule 'apart' would not be applied: rule is ineffective")

	s.files["ha/rules.cfg"], s.files["ha/groups.cfg"] = "", "group: left\n\tnodes node1\n"
	s.says(0, "set vm:102 --group left --dry-run", "vm:102 node3 node1 started")
	s.files["ha/resources.cfg"] = strings.Replace(s.files["ha/resources.cfg"], "100\n", "100\n\tgroup left\n", 1)
	s.says(0, "groupset left --nodes node2 --dry-run", "vm:100 node1 node2 started")
}

// Without resources no node is master.
func TestFirstResource(t *testing.T) {
	s := newSite(t)
	s.guest("vm:100", "node1", "")
	s.status = &ha.ManagerStatus{}
	s.says(0, "add vm:100 --dry-run", "no problem is known", "vm:100 node1 node1 started")
	s.files["ha/resources.cfg"] = "vm: 100\n"
	s.says(1, "simulate --fail node1", "Problems - there is no active master")
}

func TestExplainKnowsWhatIsNotManaged(t *testing.T) {
	s := newSite(t)
	s.guest("vm:100", "node1", "")
	s.guest("vm:101", "node1", "")
	s.says(255, "explain vm:100", "not managed by HA")
	s.files["ha/resources.cfg"] = "vm: 100\n\nvm: 101\n\tstate ignored\n\nvm: 102\n"
	s.says(0, "explain vm:100", "vm:100: queued on node1", "the master on 'node1' does so in its next round")
	s.says(0, "explain vm:101", "vm:101: ignored on node1", "it is requested to be ignored")
	s.says(0, "explain vm:102", "vm:102: not found on no node", "no node has a guest 102")
	s.says(0, "explain vm:102 --json", `"state": "not found"`)
}

func TestExplainSaysWhatWaitsAndSinceWhen(t *testing.T) {
	s := newSite(t)
	entry := s.service("vm:100", "node3", "lock: backup")
	s.says(0, "explain vm:100", "the history on this node does not show since when")

	record := func(minutes int, e history.Event) {
		then := func() time.Time { return s.now.Add(-time.Duration(minutes) * time.Minute) }
		r := recorder.Open(recorder.Config{Dir: s.record, Source: history.SourceOf("node1", history.LRM), Now: then, Patience: time.Minute})
		r.Record(e)
		r.Close()
	}
	change := func(minutes int, from, to history.Entry) {
		record(minutes, history.Event{Kind: history.KindService, SID: "vm:100", ServiceChange: &history.ServiceChange{From: from, To: to}})
	}
	started := history.Entry{State: ha.Started, Node: "node3"}
	change(200, history.Entry{State: ha.Recovery, Node: "node2"}, started)
	change(199, started, history.Entry{State: ha.Started, Node: "node3", Running: true})
	record(5, history.Event{Kind: history.KindWaiting, SID: "vm:100", Node: "node3"})
	s.says(0, "explain vm:100", "since "+s.now.Add(-200*time.Minute).Format(time.DateTime)+" (3 hours ago)")
	require.NotContains(t, s.call(0, "explain vm:100"), "locked")

	entry.State, entry.Running = ha.RequestStop, false
	s.files["ha/crm_commands"] = "migrate vm:100 node2\nmigrate vm:1000 node2\n"
	s.says(0, "explain vm:100", "the history on this node does not show since when", "its guest is locked (backup)", "Notes - the command 'migrate vm:100 node2' is queued")
	require.NotContains(t, s.call(0, "explain vm:100"), "vm:1000")

	entry.State, entry.Guarded, s.status.Proofs.Waiting, s.offline = ha.Started, false, []ha.SID{"vm:100"}, "node3"
	s.says(0, "explain vm:100", "waiting for proof on node3", "(5 minutes ago)", "ha-manager fence confirm node3")
}
