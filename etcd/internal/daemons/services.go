package daemons

import (
	"errors"
	"slices"

	"pveha/etcd/internal/address"
	"pveha/etcd/internal/unit"
	"pveha/internal/ha"
	"pveha/lrm/pve"
)

// services combines units and addresses for the LRM. A change of an address wakes the LRM through the
// watcher of the units.
type services struct {
	*unit.Supervisor
	addresses *address.Watcher
}

var _ pve.Guests = services{}

func (s services) Alive(sid ha.SID) (alive, known bool) {
	if sid.Type() == ha.AddressType {
		return s.addresses.Alive(sid)
	}
	return s.Supervisor.Alive(sid)
}

func (s services) Processes() ([]ha.SID, error) {
	addresses, failure := s.addresses.Processes()
	units, err := s.Supervisor.Processes()
	return append(addresses, units...), errors.Join(failure, err)
}

func (s services) RunState(sid ha.SID) string {
	if alive, _ := s.addresses.Alive(sid); alive {
		return ha.RunStateRunning
	}
	return s.Supervisor.RunState(sid)
}

func (s services) Kill(sid ha.SID) error {
	if sid.Type() == ha.AddressType {
		s.addresses.Kill(sid)
		return nil
	}
	return s.Supervisor.Kill(sid)
}

func (s services) TakeEnded() []ha.SID {
	return slices.Concat(s.addresses.TakeEnded(), s.Supervisor.TakeEnded())
}
