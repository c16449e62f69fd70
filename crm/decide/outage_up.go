package decide

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/internal/ha"
)

// await arms HA when the expected nodes and their storage are available, or the wait for them has timed out.
func (o *clusterOutage) await(c *ha.Cluster) {
	c.Awaits = o.reader.StartBlockers(o.status)
	if c.Awaits != nil && o.in.Now.Sub(c.Since) < c.Wait {
		return
	}
	if c.Awaits != nil {
		text := "the cluster starts without " + strings.Join(c.Awaits, ", ")
		o.report(ha.LevelWarning, "%s", text)
		o.emit(Announce{Type: NoticeCluster, Subject: "HA: " + text, Text: text})
	}
	for _, node := range c.Absent {
		o.report(ha.LevelInfo, "the cluster starts without node %s, which was offline before the shutdown", node)
	}
	o.enter(ha.ClusterStarting)
	if o.status.Disarm != nil {
		o.rearm()
	}
}

// Awaited returns a few of the things that are not there yet, for [Reader.StartBlockers]. inactive returns
// the storages of a guest that are not active on a node.
func Awaited(in *Inputs, status *ha.ManagerStatus, inactive func(sid ha.SID, node string) []string) (things []string) {
	c, v := status.Cluster(), in.Nodes
	for _, node := range slices.Sorted(maps.Keys(v.Members)) {
		staysAway := slices.Contains(c.Absent, node) || status.Confirmed(node)
		switch {
		case staysAway:
		case !v.Members[node].Online:
			things = append(things, "node "+node)
		case v.Closed(node):
			things = append(things, "the LRM of "+node)
		case c.Boots[node] != "" && !hasBooted(c, node, v):
			things = append(things, "a boot of "+node) // it may be on its way down
		}
	}
	for _, sid := range slices.Sorted(maps.Keys(status.ServiceStatus)) {
		node := status.ServiceStatus[sid].Node
		if len(things) >= maxNamed || in.Services[sid].State != ha.RequestStarted || !v.Members[node].Online {
			continue
		}
		for _, storage := range inactive(sid, node) {
			if thing := fmt.Sprintf("storage %.40s on %s", storage, node); !slices.Contains(things, thing) {
				things = append(things, thing)
			}
		}
	}
	return things[:min(len(things), maxNamed)]
}

func (o *clusterOutage) startGuests(c *ha.Cluster) {
	held, late, done := o.reader.OutagePlan(o.status).Start(c, o.in.Now, func(sid ha.SID) WaveState {
		switch s := o.services[sid]; {
		case !takesCommands(s) || !o.wantedStarted(sid) || o.status.AwaitsConfirmation(sid):
			return WaveSkipped
		case s.State != ha.Started || !o.isMember(s.Node):
			return WaveChanging
		case s.Running || o.succeeded(s):
			return WaveUp
		}
		return WaveChanging
	})
	if late != nil {
		o.report(ha.LevelWarning, "the start of the cluster waits no longer for %s", ha.Some(late, maxNamed))
	}
	o.hold(held)
	if done {
		o.status.Proofs.Cluster = nil
		o.report(ha.LevelInfo, "the start of the cluster is over")
	}
}
