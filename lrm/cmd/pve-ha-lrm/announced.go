package main

import (
	"maps"

	"pveha/internal/ha"
	"pveha/lrm/action"
	"pveha/lrm/pve"
)

// announced wraps the workers and gives the fork server advance notice, so that it can load the API early. It does
// so if a command will probably act on its guest, or is the first one for that guest.
type announced struct {
	pve.Workers
	guests   pve.Guests
	announce func()
	assigned map[ha.SID]bool // guests that had a command
}

// Start starts a command.
func (a announced) Start(o action.Command, services map[ha.SID]ha.ServiceConfig) error {
	if !a.assigned[o.SID] || a.acts(o) {
		a.assigned[o.SID] = true
		a.announce()
	}
	return a.Workers.Start(o, services)
}

// acts reports whether a command will probably change its guest. Most guests are in the requested
// state already.
func (a announced) acts(o action.Command) bool {
	switch o.State {
	case ha.Started:
		alive, known := a.guests.Alive(o.SID)
		return known && !alive
	case ha.Stopped, ha.RequestStop:
		alive, known := a.guests.Alive(o.SID)
		return known && alive
	case ha.Migrate, ha.Relocate, ha.RequestStartBalance:
		return true
	case ha.Error, ha.RequestStart, ha.Fence, ha.Recovery, ha.Freeze:
	}
	return false
}

// forget is a [pve.Forgetter].
func (a announced) forget(keep func(ha.SID) bool) {
	maps.DeleteFunc(a.assigned, func(sid ha.SID, _ bool) bool { return !keep(sid) })
}
