package pve_test

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/crm"
	"pveha/crm/feasible"
	"pveha/crm/nodestate"
	"pveha/crm/pve"
	"pveha/crm/replay"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/store"
	"pveha/node"
	"pveha/node/linkwatch"
	"pveha/pmxcfsio"
	"pveha/testbed/nodes"
)

const largeNodes, largeGuests = 32, 10_000

// large is a master with the real environment on a directory, but for locks, watchdog, notifications and waits.
type large struct {
	*pve.CRM
	t       testing.TB
	root    string
	clock   *nodes.TickClock
	advised bool
	master  *crm.CRM

	places  []string // of the guests, whose IDs count from 10000
	lost    map[string]bool
	version int
	steals  int
	passed  int // decisions that have passed over a node
	reads   int // of guests, by the advisor
}

func largeNode(i int) string { return fmt.Sprintf("node%02d", i%largeNodes) }

// newLarge returns a cluster at rest. If it is advised, every guest has a disk, a bridge and three policies,
// and every fourth node lacks the storage of every second guest.
func newLarge(t testing.TB, guests int, advised bool) *large {
	t.Helper()
	l := &large{t: t, root: t.TempDir(), clock: &nodes.TickClock{}, advised: advised, lost: map[string]bool{}}
	status := &ha.ManagerStatus{Proofs: &ha.Proofs{}, NodeStatus: map[string]ha.NodeState{}, ServiceStatus: map[ha.SID]*ha.ServiceStatus{}}
	var resources strings.Builder
	for i := range guests {
		id, at := 10_000+i, largeNode(i)
		storage := []string{"ceph", "san"}[i/largeNodes%2]
		l.write(fmt.Sprintf("nodes/%s/qemu-server/%d.conf", at, id), fmt.Sprintf("agent: 1\nboot: order=scsi0\ncores: 1\nmemory: 2048\nname: guest%d\n"+
			"net0: virtio=BC:24:11:00:00:01,bridge=vmbr0\nostype: l26\nscsi0: %s:vm-%[1]d-disk-0,size=32G\nstartup: order=%[3]d\n", id, storage, i%5))
		status.ServiceStatus[ha.SID(fmt.Sprint("vm:", id))] = &ha.ServiceStatus{State: ha.Started, Node: at, UID: fmt.Sprintf("%022d", i), Running: true, Guarded: true}
		status.NodeStatus[at], l.places = ha.NodeOnline, append(l.places, at)
		fmt.Fprintf(&resources, "vm: %d\n\tstate started\n\n", id)
	}
	l.write("ha/resources.cfg", resources.String())
	l.write("ha/manager_status", string(status.Encode()))
	if advised {
		var san []string
		for i := range largeNodes {
			if i%4 != 2 {
				san = append(san, largeNode(i))
			}
		}
		l.write("storage.cfg", "rbd: ceph\n\nnfs: san\n\tnodes "+strings.Join(san, ",")+"\n")
		l.write(store.PoliciesFile, "order: a\n\tall 1\n\nhealth: b\n\tall 1\n\nretry: c\n\tall 1\n")
	}
	require.NoError(t, os.MkdirAll(filepath.Join(l.root, "priv", "lock"), 0o755))
	require.NoError(t, os.Symlink("nodes/node00", filepath.Join(l.root, "local")))
	files, err := pmxcfsio.New(pmxcfsio.Config{Root: l.root, Clock: l.clock})
	require.NoError(t, err)
	l.CRM, err = pve.New(pve.Config{Config: node.Config{Node: "node00", Files: node.Pmxcfs{FS: files}, Clock: l.clock, StateDir: t.TempDir(), Links: linkwatch.Config{Off: true}}})
	require.NoError(t, err)
	t.Cleanup(l.Close)
	record := func(e history.Event) {
		if e.Reason != nil && e.Reason.Passed != nil {
			l.passed++
		}
	}
	l.master = crm.New(l, crm.Config{Record: record, Observer: replay.NewRecorder(record)})
	l.round()
	l.round()
	require.Equal(t, ha.CRMMaster, l.master.State())
	return l
}

func (l *large) write(name, text string) {
	name = filepath.Join(l.root, name)
	require.NoError(l.t, os.MkdirAll(filepath.Dir(name), 0o755))
	require.NoError(l.t, os.WriteFile(name, []byte(text), 0o644))
}

// publish writes what pmxcfs, pvestatd and the LRMs have to say now.
func (l *large) publish() {
	now := l.clock.Now().Unix()
	var ids, members []string
	var usage strings.Builder
	for i, at := range l.places {
		ids = append(ids, fmt.Sprintf(`"%d":{"node":%q,"type":"qemu","version":1}`, 10_000+i, at))
		fmt.Fprintf(&usage, "pve-vm-9.0/%d:100:guest:running:0:%d:2:0.1:2147483648:1073741824:0:0:0:0:0:0\n", 10_000+i, now)
	}
	for i := range largeNodes {
		name, online := largeNode(i), 0
		if !l.lost[name] {
			online = 1
			lrm := ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeActive, Timestamp: ha.Epoch(now), Guards: []string{}, Bridges: []string{"vmbr0"}}
			l.write("nodes/"+name+"/lrm_status", string(lrm.Encode()))
			fmt.Fprintf(&usage, "pve-node-9.0/%[1]s:100::%[2]d:1:64\npve-storage-9.0/%[1]s/ceph:%[2]d:9:1\npve-storage-9.0/%[1]s/san:%[2]d:9:1\n", name, now)
		}
		members = append(members, fmt.Sprintf(`%q:{"id":%d,"online":%d}`, name, i+1, online))
	}
	l.write(".rrd", usage.String())
	l.write(".vmlist", fmt.Sprintf(`{"version":%d,"ids":{%s}}`, 1+l.steals, strings.Join(ids, ",")))
	l.write(".members", fmt.Sprintf(`{"nodename":"node00","version":%d,"cluster":{"name":"lab","quorate":1},"nodelist":{%s}}`, 1+l.version, strings.Join(members, ",")))
	l.write(".version", fmt.Sprintf(`{"starttime":1,"clinfo":%d,"vmlist":%d}`, 1+l.version, 1+l.steals))
}

// round returns the CPU time of the next full round.
func (l *large) round() time.Duration {
	cpu := func() time.Duration {
		var use syscall.Rusage
		require.NoError(l.t, syscall.Getrusage(syscall.RUSAGE_SELF, &use))
		return time.Duration(use.Utime.Nano() + use.Stime.Nano())
	}
	require.NoError(l.t, l.clock.Sleep(l.t.Context(), 10*time.Second))
	l.publish()
	runtime.GC()
	began := cpu()
	_, err := l.master.Iterate()
	took := cpu() - began
	require.NoError(l.t, err)
	return took
}

// lose returns the CPU time of the round that recovers the guests of a node.
func (l *large) lose(node string) (took time.Duration) {
	l.lost[node] = true
	l.version++
	for round, before := 0, l.steals; l.steals == before; round++ {
		require.Less(l.t, round, 20)
		took = l.round()
	}
	require.NotContains(l.t, l.places, node)
	return took
}

func (l *large) Steal(sid ha.SID, from, to string) error {
	var id int
	_, err := fmt.Sscan(sid.Name(), &id)
	require.NoError(l.t, err)
	l.places[id-10_000] = to
	l.steals++
	return l.CRM.Steal(sid, from, to)
}

func (l *large) Read(name string) ([]byte, error) {
	if strings.HasSuffix(name, ".conf") {
		l.reads++
	}
	return l.CRM.Read(name)
}

func (l *large) Advisor() feasible.Advisor {
	if l.advised {
		return feasible.NewTimeLimited(l)
	}
	return unadvised{}
}

// unadvised reads nothing, as a master did before it knew the guests.
type unadvised struct{ feasible.Advisor }

func (unadvised) Ask(feasible.Question) feasible.Answer { return feasible.Answer{} }
func (unadvised) FreeMemory(string) (int64, bool)       { return 0, false }
func (unadvised) Spent() bool                           { return false }

func (l *large) SleepUntil(ha.Instant) bool         { return false }
func (l *large) Notify(nodestate.FenceNotification) {}
func (l *large) ManagerLock() bool                  { return true }
func (l *large) AgentLock(string) bool              { return true }
func (l *large) ReturnAgentLock(string) bool        { return true }
func (l *large) OpenWatchdog() (ha.Watchdog, error) { return noWatchdog{l.Monotonic}, nil }

type noWatchdog struct{ now func() ha.Instant }

func (noWatchdog) Update() error                  { return nil }
func (noWatchdog) Negotiate() (ha.Timeouts, bool) { return ha.Timeouts{}, false }
func (w noWatchdog) Fed() ha.Instant              { return w.now() }
func (noWatchdog) Close() error                   { return nil }

func TestRoundReadsOnlyGuestsThatMove(t *testing.T) {
	l := newLarge(t, 4*largeNodes, true)
	l.round()
	require.Zero(t, l.reads)
	l.lose("node01")
	l.round()
	require.Equal(t, 4, l.reads)
	require.Positive(t, l.passed)
	require.NotEqual(t, "node02", l.places[1+largeNodes])
}

// BenchmarkAdvice compares the CPU time of rounds without facts and policies, and with them. The two
// clusters take turns, and the figures are medians. Run it with -benchtime 1x.
func BenchmarkAdvice(b *testing.B) {
	for b.Loop() {
		plain, advised := newLarge(b, largeGuests, false), newLarge(b, largeGuests, true)
		compare := func(name string, rounds int, run func(l *large, i int) time.Duration) {
			var before, after []time.Duration
			for i := range rounds {
				before, after = append(before, run(plain, i)), append(after, run(advised, i))
			}
			slices.Sort(before)
			slices.Sort(after)
			b.ReportMetric(before[rounds/2].Seconds()*1000, name+"-before-ms")
			b.ReportMetric(after[rounds/2].Seconds()*1000, name+"-after-ms")
		}
		compare("quiet", 31, func(l *large, _ int) time.Duration { return l.round() })
		require.Zero(b, advised.reads)
		compare("recovery", 7, func(l *large, i int) time.Duration { return l.lose(largeNode(1 + 4*i)) })
		require.Positive(b, advised.passed)
	}
}
