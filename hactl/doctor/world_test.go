package doctor

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/crm/fenceagent"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/internal/release"
	"pveha/internal/store"
	"pveha/internal/version"
	"pveha/node/hang"
	"pveha/node/resetlog"
	"pveha/watchdogmux/drill"
	"pveha/watchdogmux/wdconfig"
)

const now = 1_795_296_549

// world is a cluster and its node1, in memory but for the links in /proc and /usr/sbin.
type world struct {
	stores    map[string]hang.Condition
	claimants map[ha.SID][]string
	refusal   string   // of every unit
	deleted   []string // the deleted executables of every unit

	t       testing.TB
	node    string // on which it is asked
	root    string
	files   map[string]string // they replace manager and lrms
	fails   map[string]error  // by file, or by program
	reads   map[string]int
	manager *ha.ManagerStatus
	lrms    map[string]*ha.LRMStatus
	online  map[string]bool
	guests  map[uint32]store.Guest
	release map[string]string
	quorate bool
	usage   map[string]store.UsageRow
	locked  ha.Seconds // when the lock of the configuration was taken

	outOfTime bool // monitoring cannot read the files of the guests

	incidents resetlog.NodeIncidents

	settings string
	armed    drill.Armed
	drills   []drill.Result
	units    map[string]string // ActiveState and UnitFileState
	output   map[string]string // by program
	runFree  uint64
	diskFree uint64           // see fillDisk
	problems []whatif.Problem // of the loss of node2
	event    whatif.Event     // or of its maintenance
}

// healthy returns three nodes with a guest each, about which there is nothing to say.
func healthy(t testing.TB) *world {
	w := &world{
		t: t, node: "node1", root: t.TempDir(), quorate: true, runFree: 1 << 30,
		files: map[string]string{store.ResourcesFile: "vm: 101\n\nvm: 102\n\nvm: 103\n"}, fails: map[string]error{}, reads: map[string]int{},
		lrms: map[string]*ha.LRMStatus{}, online: map[string]bool{}, guests: map[uint32]store.Guest{}, release: map[string]string{},
		manager: &ha.ManagerStatus{
			MasterNode: "node1", Timestamp: now, Proofs: &ha.Proofs{},
			NodeStatus: map[string]ha.NodeState{}, ServiceStatus: map[ha.SID]*ha.ServiceStatus{},
		},
		armed: drill.Armed{Driver: "iTCO_wdt"}, units: map[string]string{},
		output: map[string]string{"dpkg-query": "installed " + release.Equal, "corosync-cfgtool": linkStatus("connected")},
	}
	w.nodes(3, "")
	for i := 1; i <= 3; i++ {
		w.guest(uint32(100+i), fmt.Sprint("node", i))
	}
	for _, name := range daemons {
		w.units[name] = "active enabled"
		w.link("/usr/sbin/"+name, Programs+name)
		w.runs(name, Programs+name)
	}
	for _, name := range []string{"/run/systemd/system", "/usr/sbin/corosync-cfgtool", "/usr/sbin/corosync-quorumtool"} {
		w.link(name, "there")
	}
	return w
}

// nodes makes it a cluster of so many nodes with two links, and with these lines in the block quorum.
func (w *world) nodes(n int, quorum string) {
	clear(w.online)
	clear(w.manager.NodeStatus)
	conf := "nodelist {\n"
	for i := 1; i <= n; i++ {
		node := fmt.Sprint("node", i)
		w.online[node], w.release[node], w.manager.NodeStatus[node] = true, release.EqualManager, ha.NodeOnline
		w.lrms[node] = &ha.LRMStatus{
			State: ha.LRMActive, Mode: ha.ModeActive, Timestamp: now, Release: release.Equal, Boot: "b", Guards: []string{},
			Version: version.Number,
			Promise: ha.LockLifetime, Watchdog: ha.DefaultTimeouts,
			Fitness: ha.Fitness{CRM: &ha.Condition{}, Watchdog: &ha.Condition{}, Report: &ha.NodeReport{}},
		}
		conf += fmt.Sprintf("node {\nname: %s\nnodeid: %d\nquorum_votes: 1\nring0_addr: %[1]s.example\nring1_addr: 192.0.2.%[2]d\n}\n", node, i)
	}
	for id, g := range w.guests {
		if !w.online[g.Node] && w.manager.ServiceStatus[ha.SID(fmt.Sprint("vm:", id))] != nil {
			w.guest(id, "node1") // its node has left the cluster
		}
	}
	w.files[store.CorosyncFile] = conf + "}\nquorum {\n" + quorum + "\n}\n"
}

// qdevice is the block that "pvecm qdevice setup" writes.
func (w *world) qdevice(nodes int, algorithm string) {
	w.nodes(nodes, "device {\nmodel: net\nnet {\nalgorithm: "+algorithm+"\n}\n}")
	w.output["corosync-quorumtool"] = quorumStatus("Quorate Qdevice ", "1            Qdevice")
}

func (w *world) guest(id uint32, node string) {
	w.guests[id] = store.Guest{Node: node, Type: store.GuestQemu}
	w.manager.ServiceStatus[ha.SID(fmt.Sprint("vm:", id))] = &ha.ServiceStatus{State: ha.Started, Node: node, UID: "u", Running: true, Guarded: true}
}

func (w *world) service() *ha.ServiceStatus { return w.manager.ServiceStatus["vm:102"] }

func (w *world) perl(node string) {
	w.lrms[node] = &ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeActive, Timestamp: now}
}

func (w *world) replace(file, old, text string) {
	require.Contains(w.t, w.files[file], old)
	w.files[file] = strings.ReplaceAll(w.files[file], old, text)
}

func (w *world) link(name, target string) {
	require.NoError(w.t, os.MkdirAll(filepath.Dir(w.root+name), 0o755))
	require.NoError(w.t, os.RemoveAll(w.root+name))
	require.NoError(w.t, os.Symlink(target, w.root+name))
}

func (w *world) write(name, text string) {
	require.NoError(w.t, os.MkdirAll(filepath.Dir(w.root+name), 0o755))
	require.NoError(w.t, os.WriteFile(w.root+name, []byte(text), 0o600))
}

func pid(daemon string) int { return 100 + slices.Index(daemons, daemon) }

func (w *world) runs(daemon, program string) {
	w.link(fmt.Sprintf("/proc/%d/exe", pid(daemon)), program)
}

// linkStatus and quorumStatus have the formats in corosync's tools/corosync-cfgtool.c and
// tools/corosync-quorumtool.c.
func linkStatus(second string) string {
	text := "Local node ID 1, transport knet\n"
	for i, state := range []string{"connected", second} {
		text += fmt.Sprintf("LINK ID %d udp\n\taddr\t= 192.0.2.1\n\tstatus:\n\t\tnodeid:          1:\tlocalhost\n\t\tnodeid:          2:\t%s\n", i, state)
	}
	return text
}

func quorumStatus(flags, device string) string {
	return "Votequorum information\n----------------------\nExpected votes:   3\nFlags:            " + flags +
		"\n\nMembership information\n----------------------\n    Nodeid      Votes    Qdevice Name\n" +
		"         1          1    A,V,NMW node1 (local)\n         0          " + device + "\n"
}

func (w *world) run(name string, args ...string) (string, error) {
	if name != "systemctl" {
		return w.output[name], w.fails[name]
	}
	require.Equal(w.t, "show", args[0])
	daemon := strings.TrimSuffix(args[len(args)-1], ".service")
	active, enabled, _ := strings.Cut(w.units[daemon], " ")
	return fmt.Sprintf("MainPID=%d\nActiveState=%s\nUnitFileState=%s\n", pid(daemon), active, enabled), w.fails[name]
}

func (w *world) Quorate(context.Context) (bool, error) { return w.quorate, nil }

func (w *world) ConfigLockStamp(context.Context) (ha.Seconds, error) {
	return w.locked, w.fails["lock"]
}

func (w *world) Read(_ context.Context, name string) ([]byte, error) {
	w.reads[name]++
	if text, ok := w.files[name]; ok || w.fails[name] != nil {
		return []byte(text), w.fails[name]
	}
	if lrm := w.lrms[filepath.Base(filepath.Dir(name))]; lrm != nil {
		return lrm.Encode(), nil
	}
	if name == store.ManagerStatusFile {
		return w.manager.Encode(), nil
	}
	return nil, fs.ErrNotExist
}

func (w *world) Members(context.Context) (store.Members, error) {
	members := store.Members{Nodes: map[string]store.Member{}}
	if err := w.fails[snapshot.MemberList]; err != nil {
		return members, err
	}
	for node, online := range w.online {
		members.Nodes[node] = store.Member{Online: online}
	}
	return members, nil
}

func (w *world) Guests(context.Context) (store.Guests, error) {
	if err := w.fails[snapshot.GuestList]; err != nil {
		return store.Guests{}, err
	}
	return store.Guests{ByID: w.guests}, nil
}

func (w *world) KV(_ context.Context, node, _ string) ([]byte, error) {
	return []byte(`{"version":"` + w.release[node] + "\"}\x00"), nil
}

// Describe knows one agent, with parameters as in the metadata of fence-agents 4.12.
func (w *world) Describe(_ context.Context, agent string) (*fenceagent.Metadata, error) {
	w.reads[agent]++
	if agent != "fence_ipmilan" {
		return nil, errors.New(agent + " is not installed")
	}
	text := "<a><parameters>"
	for _, p := range [][5]string{
		{"action", "", "-o, --action=[action]", "string", "reboot"},
		{"auth", "", "-A, --auth=[auth]", "select", ""},
		{"ip", "ipaddr", "-a, --ip=[ip]", "string", ""},
		{"lanplus", "", "-P, --lanplus", "boolean", "0"},
		{"password", "passwd", "-p, --password=[password]", "string", ""},
		{"username", "login", "-l, --username=[name]", "string", ""},
		{"plug", "port", "-n, --plug=[ip]", "string", ""},
		{"port_as_ip", "", "--port-as-ip", "boolean", ""},
		{"power_timeout", "", "--power-timeout=[seconds]", "second", "20"},
		{"ssl_insecure", "", "--ssl-insecure", "boolean", ""},
	} {
		text += fmt.Sprintf(`<parameter name=%q obsoletes=%q><getopt mixed=%q/><content type=%q default=%q/></parameter>`, p[0], p[1], p[2], p[3], p[4])
	}
	m := &fenceagent.Metadata{Name: agent}
	return m, xml.Unmarshal([]byte(text+`</parameters><actions><action name="on"/><action name="off"/><action name="reboot"/><action name="status"/></actions></a>`), m)
}

// devices gives each node a BMC. more is added to the line of the device.
func (w *world) devices(more string) {
	w.files[store.DatacenterFile] = "fencing: hardware\n"
	w.files[store.FenceFile] = "device bmc fence_ipmilan " + more + "\n"
	for i := 1; i <= 3; i++ {
		w.files[store.FenceFile] += fmt.Sprintf("connect bmc node=node%d ip=192.0.2.1%[1]d\n", i)
	}
	devicesWork(w)
	devicesProven(w)
}

func (w *world) Device() (drill.Armed, error)     { return w.armed, nil }
func (w *world) Results() ([]drill.Result, error) { return w.drills, nil }

func (w *world) Problems() []wdconfig.Problem {
	_, problems := wdconfig.Parse([]byte(w.settings))
	return problems
}

func (w *world) facts() *Facts { return Gather(context.Background(), w.sources()) }

func (w *world) sources() Sources {
	return Sources{
		Node: w.node, Now: func() time.Time { return time.Unix(now, 0) }, Cluster: w, Agents: w, Watchdog: w, Guests: true,
		Settings: func() (wdconfig.Settings, error) {
			settings, _ := wdconfig.Parse([]byte(w.settings))
			return settings, nil
		},
		Incidents: func() (resetlog.NodeIncidents, error) { return w.incidents, nil },
		Machine: &Machine{
			Root: w.root, Run: w.run, Space: w.space,
			AddressConflicts: func() (map[ha.SID][]string, error) { return w.claimants, nil },
			Refusal:          func(string) (string, error) { return w.refusal, nil },
			DeletedPrograms:  func(string) ([]string, error) { return w.deleted, nil },
		},
		Losses: func(*snapshot.Snapshot) ([]*whatif.Report, error) {
			return []*whatif.Report{{Event: w.event, Failed: []string{"node2"}, Quorate: true, Problems: w.problems}}, w.fails["simulation"]
		},
	}
}

func (w *world) report() *Report { return w.facts().Report(nil) }

// found returns the names of the checks that find something, sorted.
func (w *world) found() (names []string) {
	for _, f := range w.facts().Run(Doctor | Lint | Switch) {
		names = append(names, f.Check)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Usage adds a line for each running VM that has none.
func (w *world) Usage(context.Context) (map[string]store.UsageRow, error) {
	rows := map[string]store.UsageRow{}
	for id := range w.guests {
		rows[fmt.Sprint("pve-vm-9.0/", id)] = vmRow("running")
	}
	maps.Copy(rows, w.usage)
	return rows, w.fails["usage"]
}

// vmRow has the first columns that pvestatd sends for a VM: uptime, name, state, template and time.
func vmRow(state string) store.UsageRow {
	return store.UsageRow{"9000", "name", state, "0", fmt.Sprint(now)}
}

// fillDisk gives the node a database of pmxcfs, on a disk with so many free bytes.
func (w *world) fillDisk(free uint64) {
	require.NoError(w.t, os.MkdirAll(w.root+"/var/lib/pve-cluster", 0o755))
	w.diskFree = free
}

func (w *world) space(path string) (free, size uint64, err error) {
	if path == w.root+"/run" {
		return w.runFree, 2 << 30, nil
	}
	return w.diskFree, 96 << 30, nil
}
