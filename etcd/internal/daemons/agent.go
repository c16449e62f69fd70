package daemons

import (
	"pveha/etcd/internal/address"
	"pveha/etcd/internal/owner"
	"pveha/etcd/internal/unit"
	"pveha/internal/ha"
	"pveha/lrm/action"
	"pveha/lrm/remains"
)

// agent passes each call to the agent for the type of its service.
type agent map[string]interface {
	action.Agent
	Stopped(sid ha.SID) error
}

var _ action.Agent = agent{}

func newAgent(units unit.Config, o action.Command) agent {
	units.Remains = &remains.Tracker{Dir: units.LockDir}
	return agent{ha.UnitType: unit.NewAgent(units, o), ha.AddressType: address.Agent{Config: addressesOf(units), Command: o}}
}

func addressesOf(c unit.Config) address.Config {
	return address.Config{
		Node: owner.Node{Name: c.Node, Files: c.Files, LockDir: c.LockDir},
		Log:  c.Log, Network: address.Kernel{}, InterfacesFile: address.DefaultInterfacesFile,
	}
}

func (a agent) Handles(kind string) bool           { return a[kind] != nil }
func (a agent) Start(sid ha.SID, ended bool) error { return a[sid.Type()].Start(sid, ended) }
func (a agent) Shutdown(sid ha.SID, timeout string) error {
	return a[sid.Type()].Shutdown(sid, timeout)
}
func (a agent) Halt(sid ha.SID) error             { return a[sid.Type()].Halt(sid) }
func (a agent) Stopped(sid ha.SID) error          { return a[sid.Type()].Stopped(sid) }
func (a agent) Look(sid ha.SID) (ha.Guest, error) { return a[sid.Type()].Look(sid) }

func (a agent) Life(sid ha.SID) (life, task string, err error) { return a[sid.Type()].Life(sid) }

func (a agent) CheckTarget(sid ha.SID, target string, online bool) error {
	return a[sid.Type()].CheckTarget(sid, target, online)
}

func (a agent) Migrate(sid ha.SID, target string, online bool, options ha.MigrateOptions) (moved bool, err error) {
	return a[sid.Type()].Migrate(sid, target, online, options)
}

func (a agent) VerifyStop(sid ha.SID) (string, error) {
	if verifier, can := a[sid.Type()].(action.StopVerifier); can {
		return verifier.VerifyStop(sid)
	}
	return "", nil
}
