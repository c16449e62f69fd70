package perlcrm

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/crm/outage"
	"pveha/internal/ha"
)

// awaitCluster arms the stack when all nodes and their storage are there, or have had their time.
func (r *round) awaitCluster(c *ha.Cluster) {
	if !r.replayed {
		r.inputs.Awaits = r.awaited(c)
	}
	if c.Awaits = r.inputs.Awaits; c.Awaits != nil && r.now()-c.Since < c.Wait {
		return
	}
	if c.Awaits != nil {
		text := "the cluster starts without " + strings.Join(c.Awaits, ", ")
		r.tellCluster(ha.LevelWarning, "%s", text)
		r.env.Announce(Notice{Subject: "HA: " + text, Text: text, Master: r.env.NodeName(), Type: noticeCluster})
	}
	r.enterPhase(ha.ClusterStarting)
	if r.status.Disarm != nil {
		r.rearm()
	}
}

// noticeCluster is the type of notices about the start of the cluster.
const noticeCluster = "ha-cluster"

// awaited returns a few of the things that are not there yet.
func (r *round) awaited(c *ha.Cluster) (things []string) {
	for _, node := range slices.Sorted(maps.Keys(r.members)) {
		switch status := r.statuses[node]; {
		case !r.members[node].Online:
			things = append(things, "node "+node)
		case status == nil || r.silent(node) || r.leaving(node):
			things = append(things, "the LRM of "+node)
		case c.Boots[node] != "" && !r.hasBooted(c, node):
			things = append(things, "a boot of "+node) // it may be on its way down
		}
	}
	for _, sid := range r.sids() {
		node := r.services[sid].Node
		if len(things) >= maxNamed || r.configured[sid].State != ha.RequestStarted || !r.members[node].Online {
			continue
		}
		for _, storage := range r.advisor().Inactive(sid, node) {
			if thing := fmt.Sprintf("storage %.40s on %s", storage, node); !slices.Contains(things, thing) {
				things = append(things, thing)
			}
		}
		r.lock.Progress()
	}
	return things[:min(len(things), maxNamed)]
}

func (r *round) startGuests(c *ha.Cluster) {
	held, late, done := r.outagePlan().Start(c, r.now(), func(sid ha.SID) outage.State {
		switch s := r.services[sid]; {
		case s == nil || s.Raw != nil || s.State == ha.Error || r.configured[sid].State != ha.RequestStarted || r.status.WaitsForProof(sid):
			return outage.Aside
		case s.State == ha.Started && (s.Running || r.succeeded(s)) && r.members[s.Node].Online:
			return outage.Up
		}
		return outage.Between
	})
	if late != nil {
		r.tellCluster(ha.LevelWarning, "the start of the cluster waits no longer for %s", ha.Some(late, maxNamed))
	}
	if r.hold(held); done {
		r.status.Proofs.Cluster = nil
		r.tellCluster(ha.LevelInfo, "the start of the cluster is over")
	}
}
