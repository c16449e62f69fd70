package simulator

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// statusSize is the limit of pmxcfs, or with -short a small one.
func statusSize() int {
	if testing.Short() {
		return 1 << 14
	}
	return ha.MaxStatusSize
}

// crowd returns a cluster whose file system has the limit, with guests on its three nodes in turn.
func crowd(t *testing.T, guests int, managerStatus string) *lab {
	var services []string
	for i := range guests {
		services = append(services, fmt.Sprintf(`"vm:%d": {"node": "node%d", "state": "started"}`, 10000+i, i%3+1))
	}
	f := dir{fileServices: "{" + strings.Join(services, ",") + "}"}
	if managerStatus != "" {
		f[fileManagerStatus] = managerStatus
	}
	s, err := f.parse()
	require.NoError(t, err)
	l := &lab{t: t}
	l.Cluster, err = New(s, Options{Wire: true, StatusSize: statusSize(), OnLine: func(line Line) {
		text := line.String()
		require.NotContains(t, text, "too large", "neither refused nor cut")
		require.NotContains(t, text, "watchdog reset")
		if !strings.Contains(text, "service '") && !strings.Contains(text, " vm:") {
			l.log = append(l.log, text)
		}
	}})
	require.NoError(t, err)
	l.do(allOn...)
	l.loops(5)
	return l
}

// requireProtected checks that so many services are managed and protected, and that each runs on one
// node, which is not the lost one.
func (l *lab) requireProtected(managed int, lost string) {
	l.t.Helper()
	require.Equal(l.t, managed, len(l.cfs.manager.ServiceStatus)) //nolint:testifylint // Len would print them all
	for sid, s := range l.cfs.manager.ServiceStatus {
		require.True(l.t, s.State == ha.Started && s.Running && s.Guarded && s.Node != lost, "%s: %+v", sid, s)
		for name, n := range l.nodes {
			require.Equal(l.t, name == s.Node, n.running[sid], "%s on %s", sid, name)
		}
	}
}

func (l *lab) loseNode3() {
	l.do("power node3 off")
	l.until("fencing: acknowledged - got agent lock for node 'node3'")
	l.loops(3)
}

func TestMoreServicesThanFit(t *testing.T) {
	limit := ha.NewCapacity(statusSize(), []string{"node1", "node2", "node3"}).Limit()
	l := crowd(t, limit+limit/4, "")
	l.requireProtected(limit, "")
	l.loseNode3()
	l.requireProtected(limit, "node3")
	require.Equal(t, 1, strings.Count(l.text(), "the manager status is full"), l.text())
	l.requireLog(fmt.Sprintf("full with %d services: %d more stay queued and are not protected, first 'vm:%d'", limit, limit/4, 10000+limit))

	l.do("service vm:10000 delete")
	l.loops(4)
	require.Contains(t, l.cfs.manager.ServiceStatus, ha.SID(fmt.Sprint("vm:", 10000+limit)), "the next one takes its room")
	require.NotContains(t, l.cfs.manager.ServiceStatus, ha.SID(fmt.Sprint("vm:", 10001+limit)))
}

// The Perl stack has filled the file to the last entry, without the flag that pve-ha-go adds to each.
func TestTakeoverOfAFullStatus(t *testing.T) {
	old := &ha.ManagerStatus{
		MasterNode: "node1", Timestamp: 1, ServiceStatus: map[ha.SID]*ha.ServiceStatus{},
		NodeStatus: map[string]ha.NodeState{"node1": ha.NodeOnline, "node2": ha.NodeOnline, "node3": ha.NodeOnline},
	}
	for i, size := 0, len(old.Encode()); ; i++ {
		sid := ha.SID(fmt.Sprint("vm:", 10000+i))
		s := &ha.ServiceStatus{State: ha.Started, Node: fmt.Sprint("node", i%3+1), Running: true, UID: fmt.Sprintf("%022d", i)}
		size += s.Size(sid)
		if size > statusSize() {
			break
		}
		old.ServiceStatus[sid] = s
	}
	managed := len(old.ServiceStatus)
	l := crowd(t, managed+1, string(old.Encode()))
	l.requireProtected(managed, "")
	l.loseNode3()
	l.requireProtected(managed, "node3")
	l.requireLog("1 more stay queued")
}
