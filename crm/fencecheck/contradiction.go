package fencecheck

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fencestate"
	"pveha/internal/ha"
)

// wouldConfirm reports whether a master would take these results for the proof that a node is off.
func (stored results) wouldConfirm(node string, level hacfg.FenceLevel) bool {
	return !slices.ContainsFunc(Queries(node, level), func(q Query) bool {
		r := stored[q.fingerprint()]
		return !r.Off || r.Vague || r.Fabric
	})
}

func offWhileRunning(device, node string, now ha.Epoch) fencestate.Suspension {
	return fencestate.Suspension{
		Device: device, Node: node, Time: now, Reason: fmt.Sprintf("it reported %s as off while that node was running", node),
	}
}

// SuspendContradicted suspends the devices that have told a test that an online node is off, and returns the new
// suspensions. Such an answer cannot be left to the monitor, because it ends when the wrong machine is powered on.
//
// Call it after [Record], and only on corosync: that write ends only after a node that has just died is shown as offline.
func SuspendContradicted(ctx context.Context, cluster Cluster, devices *hacfg.Fence, now ha.Epoch, answers []Answered) ([]fencestate.Suspension, error) {
	members, err := cluster.Members(ctx)
	if err != nil {
		return nil, err
	}
	state, err := ReadState(ctx, cluster)
	if err != nil {
		return nil, err
	}
	replies := results{}
	for _, a := range answers {
		replies[a.fingerprint()] = Result{Reply: a.Reply}
	}
	var added []fencestate.Suspension
	for _, node := range slices.Sorted(maps.Keys(members.Nodes)) {
		for _, level := range devices.Levels(node) {
			isSuspended := slices.ContainsFunc(state.Suspensions, func(s fencestate.Suspension) bool { return s.Device == level.Device })
			isContradicted := members.Nodes[node].Online && replies.wouldConfirm(node, level)
			if isContradicted && !isSuspended {
				added = append(added, offWhileRunning(level.Device, node, now))
			}
		}
	}
	if len(added) == 0 {
		return nil, nil
	}
	return added, ChangeState(ctx, cluster, func(s *fencestate.State) {
		for _, suspension := range added {
			s.Suspend(suspension)
		}
	})
}
