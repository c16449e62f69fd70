package pve

import (
	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/internal/platform"
)

var errNoGuests = platform.NewError("the {guests} of this node are not watched")

// GuestAlive reports whether a guest runs, and whether that is known.
func (l *LRM) GuestAlive(sid ha.SID) (alive, known bool) {
	if l.guests == nil {
		return false, false
	}
	return l.guests.Alive(sid)
}

// Processes implements [lrm.Guests].
func (l *LRM) Processes() ([]ha.SID, error) {
	if l.guests == nil {
		return nil, errNoGuests
	}
	return l.guests.Processes()
}

// RunState implements [lrm.Strays].
func (l *LRM) RunState(sid ha.SID) string {
	if l.guests == nil {
		return ""
	}
	return l.guests.RunState(sid)
}

// Kill implements [lrm.Strays].
func (l *LRM) Kill(sid ha.SID) error {
	if l.guests == nil {
		return errNoGuests
	}
	return l.guests.Kill(sid)
}

// GuestOwner implements [lrm.Strays].
func (l *LRM) GuestOwner(sid ha.SID) (string, error) {
	guests, err := l.Files.Guests(l.Context())
	if err != nil {
		return "", err
	}
	found, _ := guests.Named(sid.Name())
	return found.Node, nil
}

// GuestLock implements [lrm.Strays].
func (l *LRM) GuestLock(sid ha.SID, owner string) (string, error) {
	return guest.Lock(l.Context(), l.Files, sid, owner)
}

// GuestConfig implements [lrm.HostChecker].
func (l *LRM) GuestConfig(sid ha.SID) (string, error) {
	return guest.ConfigText(l.Context(), l.Files, sid, l.NodeName())
}

// Reclaim implements [lrm.Strays].
func (l *LRM) Reclaim(sid ha.SID, from string) error {
	return guest.Steal(l.Context(), l.Files, sid, from, l.NodeName())
}

// Online implements [lrm.Strays].
func (l *LRM) Online() (map[string]bool, error) {
	members, err := l.ClusterMembers()
	online := make(map[string]bool, len(members.Nodes))
	for node, m := range members.Nodes {
		online[node] = m.Online
	}
	return online, err
}
