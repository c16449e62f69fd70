package ha_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func nodeNames(n, length int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprintf("n%0*d", length-1, i))
	}
	return names
}

// The figures are those of docs/design/behaviour.md.
func TestLimitOfServices(t *testing.T) {
	for _, c := range []struct{ nodes, length, limit int }{{3, 5, 10530}, {32, 12, 9627}, {32, 63, 6185}} {
		room := ha.StatusCapacity(nodeNames(c.nodes, c.length), slices.Values([]ha.SID{}))
		require.Equal(t, c.limit, room.Limit())
		require.Zero(t, room.Fill())
		for room.Fits("vm:12345") {
			room.Add("vm:12345")
		}
		require.Equal(t, []int{c.limit, c.limit}, []int{room.Services, room.Limit()})
		require.InDelta(t, 1, room.Fill(), 0.001)
	}
}

func TestHeadSizeHoldsTheLargestHead(t *testing.T) {
	for _, nodes := range [][]string{nodeNames(1, 2), nodeNames(3, 63), nodeNames(32, 12)} {
		m := &ha.ManagerStatus{
			MasterNode: nodes[0], Timestamp: 1 << 33, Imbalance: new(1.2345678901234567e-100), Promise: 1200, Watchdog: ha.DefaultTimeouts,
			Disarm:     &ha.Disarm{Mode: ha.DisarmFreeze, State: ha.Disarming},
			NodeStatus: map[string]ha.NodeState{}, NodeRequest: map[string]ha.NodeRequest{}, Fencing: map[string]ha.FenceRecord{},
			Proofs: &ha.Proofs{Confirmed: map[string]ha.Confirmation{}},
		}
		for _, node := range nodes {
			m.NodeStatus[node], m.NodeRequest[node] = ha.NodeMaintenance, ha.NodeRequest{Maintenance: true}
			m.Fencing[node] = ha.FenceRecord{By: node, Device: strings.Repeat("d", 64), Step: ha.FenceAsking, Time: 1 << 33}
			m.Proofs.Confirmed[node] = ha.Confirmation{By: strings.Repeat("u", 32) + "@" + node, Time: 1 << 33}
		}
		require.LessOrEqual(t, len(m.Encode()), ha.HeadSize(nodes, nil))
	}
}

// All services of the fullest manager status are on one node, and none is protected yet.
func TestLRMStatusFitsWhereTheManagerStatusDoes(t *testing.T) {
	l := &ha.LRMStatus{State: ha.LRMActive, Results: map[string]ha.Result{}}
	for i, size := 0, 0; size < ha.MaxStatusSize; i++ {
		sid, uid := ha.SID(fmt.Sprint("vm:", 100+i)), fmt.Sprintf("%022d", i)
		size += (&ha.ServiceStatus{State: ha.Started, Node: "a", UID: uid}).Size(sid)
		l.Results[uid], l.Guards = ha.Result{SID: sid, State: ha.Started, ExitCode: ha.ExitError}, append(l.Guards, uid)
	}
	whole := l.Clone()
	whole.Shrink(2 * ha.MaxStatusSize)
	require.Greater(t, len(whole.Encode()), ha.MaxStatusSize)

	l.Shrink(ha.MaxStatusSize)
	l.Timestamp = 1 << 33
	require.LessOrEqual(t, len(l.Encode()), ha.MaxStatusSize)
	read, err := ha.ParseLRMStatus("lrm_status", l.Encode())
	require.NoError(t, err)
	require.True(t, slices.Equal(whole.Guards, read.Guards))
	require.Len(t, read.Results, len(whole.Results))
	require.Equal(t, ha.ExitError, read.Results[l.Guards[0]].ExitCode)
}

// All services of the fullest manager status migrate from one node to another.
func TestLRMStatusKeepsMigrations(t *testing.T) {
	const from, to = "a", "b"
	newStatus := func() *ha.LRMStatus {
		return &ha.LRMStatus{
			Results: map[string]ha.Result{}, Guests: map[ha.SID]ha.Presence{},
			Migrations: map[ha.SID]ha.Migration{}, Health: map[ha.SID]ha.GuestHealth{},
		}
	}
	source, target := newStatus(), newStatus()
	for i, size := 0, 0; size < ha.MaxStatusSize; i++ {
		sid, uid := ha.SID(fmt.Sprint("vm:", 100+i)), fmt.Sprintf("%022d", i)
		size += (&ha.ServiceStatus{State: ha.Migrate, Node: from, Target: to, UID: uid, Guarded: true}).Size(sid)
		source.Results[uid] = ha.Result{SID: sid, State: ha.Migrate, ExitCode: ha.ExitError}
		source.Guests[sid] = ha.Presence{}
		source.Migrations[sid] = ha.Migration{From: from, ResumeOn: to}
		target.Guards = append(target.Guards, uid)
		target.Guests[sid] = ha.Presence{Role: ha.RoleIncoming}
		target.Migrations[sid] = ha.Migration{From: from, Void: true}
		target.Health[sid] = ha.GuestHealth{Verdict: ha.VerdictWell}
	}
	for name, whole := range map[string]*ha.LRMStatus{"source": source, "target": target} {
		t.Run(name, func(t *testing.T) {
			require.Greater(t, len(whole.Encode()), ha.MaxStatusSize)
			reduced := whole.Clone()
			reduced.DropAdvice(ha.MaxStatusSize)
			reduced.Shrink(ha.MaxStatusSize)
			require.LessOrEqual(t, len(reduced.Encode()), ha.MaxStatusSize)
			require.Equal(t, whole.Migrations, reduced.Migrations)
		})
	}
}
