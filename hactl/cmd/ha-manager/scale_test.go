package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/hactl"
	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/internal/daemon"
	"pveha/internal/ha"
	"pveha/node"
	"pveha/pmxcfsio"
)

// fillBusy writes a cluster whose guests each have a disk, a bridge and load figures. Every tenth is
// pinned to its node by a rule of its own, and every tenth has a local disk. here is the name of the first node.
func (m machine) fillBusy(t testing.TB, here string, guests, nodes int) {
	t.Helper()
	now := ha.Epoch(time.Now().Unix())
	name := func(i int) string { return cmp.Or(map[int]string{0: here}[i], fmt.Sprint("node", i+1)) }
	status := &ha.ManagerStatus{
		MasterNode: here, Timestamp: now, Proofs: &ha.Proofs{}, NodeStatus: map[string]ha.NodeState{}, ServiceStatus: map[ha.SID]*ha.ServiceStatus{},
	}
	var ids, members []string
	var resources, rules, usage strings.Builder
	results := map[string]map[string]ha.Result{}
	for i := range guests {
		id, node, storage := 100+i, name(i%nodes), "ceph"
		sid, uid := ha.SID(fmt.Sprint("vm:", id)), fmt.Sprintf("%022d", i)
		switch i / nodes % 10 {
		case 0:
			fmt.Fprintf(&rules, "node-affinity: pin%d\n\tnodes %s\n\tresources %s\n\tstrict 1\n\n", id, node, sid)
		case 1:
			storage = "thin"
		}
		m.write(t, fmt.Sprintf("nodes/%s/qemu-server/%d.conf", node, id),
			fmt.Sprintf("boot: order=scsi0\ncores: 2\nmemory: 2048\nname: guest%d\nnet0: virtio,bridge=vmbr0\nscsi0: %s:vm-%[1]d-disk-0,size=32G\n", id, storage))
		ids = append(ids, fmt.Sprintf(`"%d":{"node":%q,"type":"qemu","version":1}`, id, node))
		status.ServiceStatus[sid] = &ha.ServiceStatus{State: ha.Started, Node: node, UID: uid, Running: true, Guarded: true}
		if results[node] == nil {
			results[node] = map[string]ha.Result{}
		}
		results[node][uid] = ha.Result{SID: sid, State: ha.Started}
		fmt.Fprintf(&resources, "vm: %d\n\tstate started\n\n", id)
		fmt.Fprintf(&usage, "pve-vm-9.0/%d:100:guest:running:0:%d:2:0.1:2147483648:1073741824:0:0:0:0:0:0\n", id, now)
	}
	for i := range nodes {
		node := name(i)
		status.NodeStatus[node], members = ha.NodeOnline, append(members, fmt.Sprintf(`%q:{"id":%d,"online":1}`, node, i+1))
		lrm := ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeActive, Timestamp: now, Results: results[node], Guards: []string{}, Bridges: []string{"vmbr0"}}
		m.write(t, "nodes/"+node+"/lrm_status", string(lrm.Encode()))
		fmt.Fprintf(&usage, "pve-node-9.0/%[1]s:100::%[2]d:1:64\npve-storage-9.0/%[1]s/ceph:%[2]d:9:1\npve-storage-9.0/%[1]s/thin:%[2]d:9:1\n", node, now)
	}
	require.NoError(t, os.Symlink("nodes/"+here, filepath.Join(m.root, "local")))
	for file, text := range map[string]string{
		".vmlist":  `{"version":1,"ids":{` + strings.Join(ids, ",") + "}}",
		".members": `{"nodename":"` + here + `","version":1,"cluster":{"name":"lab","quorate":1},"nodelist":{` + strings.Join(members, ",") + "}}",
		".version": `{"starttime":1,"clinfo":1,"vmlist":1}`, ".rrd": usage.String(), "storage.cfg": "rbd: ceph\n\nlvmthin: thin\n",
		"ha/resources.cfg": resources.String(), "ha/rules.cfg": rules.String(), "ha/manager_status": string(status.Encode()),
	} {
		m.write(t, file, text)
	}
}

// The bytes that are allocated stand for the work, on any machine.
func TestSimulateScalesWithGuests(t *testing.T) {
	cost := func(guests int) float64 {
		m := machine{root: t.TempDir()}
		m.fillBusy(t, "node1", guests, 3)
		fs, err := pmxcfsio.New(pmxcfsio.Config{Root: m.root})
		require.NoError(t, err)
		env := hactl.NewEnv(hactl.NodeConfig{FS: node.Pmxcfs{FS: fs}, Node: "node1", Root: true})
		env.NewPredictor = func(ctx context.Context, s *snapshot.Snapshot) (cli.Predictor, error) {
			return hactl.NewPredictor(ctx, s, node.Pmxcfs{FS: fs})
		}
		var before, after runtime.MemStats
		var out strings.Builder
		runtime.ReadMemStats(&before)
		require.Equal(t, 1, hactl.Run(t.Context(), env, hactl.Stdio{Out: &out, Err: io.Discard}, []string{"simulate", "--each"}))
		runtime.ReadMemStats(&after)
		require.Contains(t, strings.Join(strings.Fields(out.String()), " "), "its disk on storage 'thin' is local")
		require.Contains(t, out.String(), "cannot be recovered: no other node is allowed")
		return float64(after.TotalAlloc-before.TotalAlloc) / float64(guests)
	}
	few, many := cost(90), cost(900)
	t.Logf("%.0f and %.0f bytes for each guest", few, many)
	require.Less(t, many, 1.5*few)
}

// The whole process, from start to end. No node survives its loss, which is the most work.
func BenchmarkQuestions(b *testing.B) {
	m := build(b)
	m.buildEncoder(b)
	here, err := daemon.NodeName()
	require.NoError(b, err)
	calls := []string{
		"doctor", "metrics", "metrics --simulate 0", "simulate --each",
		"status --json", "simulate --maintenance node2", "explain 100", "fence status",
	}
	for _, size := range [][2]int{{1000, 3}, {10000, 3}, {1000, 32}, {10000, 32}} {
		for _, call := range calls {
			b.Run(fmt.Sprintf("%s/guests=%d/nodes=%d", call, size[0], size[1]), func(b *testing.B) {
				require.NoError(b, os.RemoveAll(m.root))
				m.fillBusy(b, here, size[0], size[1])
				debug.FreeOSMemory() // a child begins with the peak of its parent
				require.NoError(b, os.WriteFile("/proc/self/clear_refs", []byte("5"), 0))
				var worked time.Duration
				var peak int64
				for b.Loop() {
					cmd := exec.CommandContext(b.Context(), m.program, strings.Fields(call)...)
					out, _ := cmd.CombinedOutput()
					require.Contains(b, string(out), "node")
					require.Less(b, cmd.ProcessState.ExitCode(), 3, "%.500s", out)
					worked += cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
					if usage, ok := cmd.ProcessState.SysUsage().(*syscall.Rusage); ok {
						peak = max(peak, usage.Maxrss)
					}
				}
				b.ReportMetric(worked.Seconds()/float64(b.N), "cpu-s/op")
				b.ReportMetric(float64(peak)/1000, "peak-MB")
			})
		}
	}
}
