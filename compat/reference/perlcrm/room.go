package perlcrm

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"pveha/internal/ha"
)

// pmxcfs refuses a status that is too large, and without a write no node is fenced. So a service is
// taken up only if it fits on every node (this file), a move begins only if its target fits too
// (this file), and all else is left out of a status that has no room for it (shrink.go).

var errNoRoom = errors.New("the manager status is full - remove resources from HA")

func (cfg Config) statusSize() int { return cmp.Or(cfg.StatusSize, ha.MaxStatusSize) }

// admit returns those of the new services that have room, once the stale ones are gone. The others
// stay queued.
func (r *round) admit(added, stale []ha.SID) []ha.SID {
	if !r.native() || len(added) == 0 {
		r.reportQueued(nil, nil)
		return added
	}
	room := ha.NewRoom(r.statusSize(), r.nodes.Nodes())
	for sid := range r.services {
		if _, leaves := slices.BinarySearch(stale, sid); !leaves {
			room.Add(sid)
		}
	}
	var admitted, queued []ha.SID
	for _, sid := range added {
		need, _ := (&ha.ServiceStatus{Node: r.configured[sid].Node}).LeastSize(sid)
		if !room.Fits(sid) || !r.spare().take(need) {
			queued = append(queued, sid)
			continue
		}
		room.Add(sid)
		admitted = append(admitted, sid)
	}
	r.reportQueued(queued, room)
	r.free = nil // it is counted again with the new services
	return admitted
}

// reportQueued says so when services begin to wait for room, and when none waits any more.
func (r *round) reportQueued(queued []ha.SID, room *ha.Room) {
	switch was := r.logged.full; {
	case len(queued) > 0 && !was:
		n := Notice{Master: r.env.NodeName(), Subject: "HA resources are not managed", Type: noticeStatus}
		n.Text = fmt.Sprintf("the manager status is full with %d services: %d more stay queued and are not protected, first '%s' - "+
			"remove resources from HA, or set them to 'ignored'", room.Services, len(queued), queued[0])
		r.log(ha.LevelErr, "", "%s", n.Text)
		r.env.Announce(n)
	case len(queued) == 0 && was:
		r.log(ha.LevelNotice, "", "no service waits for room in the manager status any more")
	}
	r.logged.full = len(queued) > 0
}

// freeBytes is what is left of the status when every entry has its least size.
type freeBytes struct {
	all   int
	moves int // the part of it that moves may take
	share int // of all, for each service that is to be recovered
}

func (f *freeBytes) take(n int) bool {
	if n > 0 && n > f.all {
		return false
	}
	f.all -= max(n, 0)
	return true
}

// spare counts the free bytes, once in a round. Moves get no more than is kept for them, and half
// of what is free in a status that was too full at a takeover. The rest is for recoveries.
func (r *round) spare() *freeBytes {
	if r.free != nil {
		return r.free
	}
	resting, moving := r.statusSize()-ha.HeadSize(r.nodes.Nodes(), r.status.Extra), 0
	lost := 0
	for sid, s := range r.services {
		now, atRest := s.LeastSize(sid)
		resting, moving = resting-atRest, moving+now-atRest
		if r.nodes.State(s.Node) != ha.NodeOnline || s.State == ha.Recovery {
			lost++
		}
	}
	r.free = &freeBytes{all: resting - moving, moves: min(resting/2, ha.MoveRoom(r.statusSize())) - moving}
	r.free.share = r.free.all / max(lost, 1)
	return r.free
}

// roomToOrder takes the room for an order with a target, a timeout or options, and reports whether
// there was any. There is again when other such orders have ended.
func (s *service) roomToOrder(order ha.ServiceStatus) bool {
	if !s.native() {
		return true
	}
	order.Node = s.Node
	size, atRest := order.LeastSize(s.sid)
	if free := s.spare(); size-atRest <= free.moves && free.take(size-atRest) {
		free.moves -= size - atRest
		return true
	}
	s.round.complain(ha.LevelWarning, "", "the manager status has no room for more moves until some have ended")
	return false
}

// roomOn takes the room for the name of the service's new node, and reports whether there was any.
// It can be missing only in a status with more services than this master would take up.
func (s *service) roomOn(node string) bool {
	return !s.native() || len(node) <= len(s.Node) || s.spare().take(len(node)-len(s.Node))
}

// roomiest returns the first of the nodes whose name leaves room for the other services that are to be
// recovered, or else the first.
func (s *service) roomiest(ranked []string) string {
	for _, node := range ranked {
		if !s.native() || len(node) <= len(s.Node) || len(node)-len(s.Node) <= s.spare().share {
			return node
		}
	}
	return ranked[0]
}

// lacksRoom reports whether a service that the master has not taken up would not fit.
func lacksRoom(status *ha.ManagerStatus, sid ha.SID) bool {
	return !ha.StatusRoom(slices.Collect(maps.Keys(status.NodeStatus)), maps.Keys(status.ServiceStatus)).Fits(sid)
}
