package perlcrm

import (
	"errors"
	"maps"
	"math"
	"strconv"

	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/policy"
	"pveha/crm/fence"
	"pveha/crm/nodestate"
	"pveha/crm/rules"
	"pveha/crm/usage"
	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/internal/lease"
	"pveha/internal/release"
)

// Replay runs a round again, from the status before it and its inputs, and returns the status after
// it. It touches no cluster.
func Replay(before *ha.ManagerStatus, in *Inputs) (*ha.ManagerStatus, error) {
	env := &pastEnv{in: in, status: before}
	orders := 0
	cfg := Config{NewUID: func(ha.ServiceState) string { orders++; return strconv.Itoa(orders) }}
	m, err := newManager(env, cfg, lease.New(env, lease.Config{Refresh: env.ManagerLock}))
	if err != nil {
		return nil, err
	}
	seen := nodestate.Sightings{}
	for node, away := range in.Away {
		seen[node] = env.Monotonic() - away
	}
	m.nodes.Remember(seen)
	for node, mode := range in.Modes {
		m.lrm(node).mode = mode
	}
	maps.Copy(m.recovered, in.Recovered)
	m.unevenRounds, m.prover.doubt = in.Uneven, in.Doubt
	m.groups.wait = math.MaxInt // the inputs have rules and groups as they were after a replacement
	r := &round{Manager: m, extra: in.Extra, replayed: true, inputs: Inputs{Lost: in.Lost, Dead: in.Dead, Booting: in.Booting, Off: in.Off}}
	r.inputs.Flaws, r.inputs.Retry, r.inputs.AtRest = in.Flaws, in.Retry, in.AtRest
	r.inputs.Outage, r.inputs.Awaits, r.inputs.Inherited = in.Outage, in.Awaits, in.Inherited
	err = r.run()
	return env.status, err
}

// pastEnv answers as the cluster did in an earlier round. Its clocks stand still.
type pastEnv struct {
	readOnlyEnv // refuses locks and devices, and has no environment behind it
	in          *Inputs
	status      *ha.ManagerStatus
}

var errPast = errors.New("it failed in the recorded round")

func (p *pastEnv) Now() ha.Epoch            { return p.in.Now }
func (p *pastEnv) Monotonic() ha.Epoch      { return 0 }
func (p *pastEnv) Sleep(int64)              {}
func (p *pastEnv) SleepUntil(ha.Epoch) bool { return false }
func (p *pastEnv) NodeName() string         { return p.in.Master }
func (p *pastEnv) Quorate() bool            { return true }
func (p *pastEnv) Current() bool            { return true }
func (p *pastEnv) Refresh() bool            { return true }

func (p *pastEnv) Members() (map[string]nodestate.Member, error) { return p.in.Members, nil }
func (p *pastEnv) ReadManagerStatus() (*ha.ManagerStatus, error) { return p.status, nil }

func (p *pastEnv) NodeRelease(node string) (release.Node, error) {
	if p.in.Releases == nil {
		return release.Node{}, errPast
	}
	return p.in.Releases[node], nil
}

func (p *pastEnv) WriteManagerStatus(s *ha.ManagerStatus) error {
	p.status = s.Clone()
	return nil
}

// ReadLRMStatus gives a status the age that the master has found it to have.
func (p *pastEnv) ReadLRMStatus(node string) (*ha.LRMStatus, error) {
	if p.in.LRMs[node] == nil {
		return nil, &ha.StatusError{File: "nodes/" + node + "/lrm_status", Err: errPast}
	}
	status := p.in.LRMs[node].Clone()
	if p.in.Silent[node] {
		status.Timestamp = min(status.Timestamp, 1)
	} else if status.Timestamp != 0 { // else the LRM has never written one
		status.Timestamp = p.in.Now
	}
	return status, nil
}

func (p *pastEnv) CommandsPending() (bool, error) { return p.in.Commands != "", nil }
func (p *pastEnv) TakeCommands() (string, error)  { return p.in.Commands, nil }

func (p *pastEnv) Services() (map[ha.SID]ha.ServiceConfig, string, error) {
	return p.in.Services, "", nil
}

func (p *pastEnv) UpdateServices(changes map[ha.SID]ServiceChange) error {
	for sid := range changes {
		if p.in.Failed[sid] {
			return errPast
		}
	}
	return nil
}

func (p *pastEnv) RemoveLocks(ha.SID, []string, string) (string, error) { return "", nil }

func (p *pastEnv) Steal(sid ha.SID, _, _ string) error {
	return p.UpdateServices(map[ha.SID]ServiceChange{sid: {}})
}

func (p *pastEnv) Rules() (*hacfg.Rules, error) {
	return &rules.NewBook(p.in.Rules, nil, nil, nil).Rules, nil
}

func (p *pastEnv) Groups() (*hacfg.Groups, error)  { return p.in.Groups, nil }
func (p *pastEnv) Scheduling() (Scheduling, error) { return p.in.Scheduling, nil }
func (p *pastEnv) Fencing() (fence.Config, error)  { return fence.Config{}, nil }

func (p *pastEnv) Policies() *policy.Applied  { return &policy.Applied{} }
func (p *pastEnv) Traits(ha.SID) guest.Traits { return guest.Traits{} }

func (p *pastEnv) MembersVersion() (fence.MembersVersion, error) { return fence.MembersVersion{}, nil }
func (p *pastEnv) AgentLockStamp(string) (ha.Epoch, error)       { return 0, nil }
func (p *pastEnv) ManagerLockStamp() (ha.Epoch, error)           { return 0, nil }

func (p *pastEnv) BasicServices() (map[ha.SID]usage.Service, error)   { return p.in.Guests, nil }
func (p *pastEnv) StaticServices() (map[ha.SID]usage.Service, error)  { return p.in.Guests, nil }
func (p *pastEnv) DynamicServices() (map[ha.SID]usage.Service, error) { return p.in.Guests, nil }
func (p *pastEnv) DynamicNodes() (map[string]usage.NodeStats, error)  { return p.StaticNodes() }

func (p *pastEnv) StaticNodes() (map[string]usage.NodeStats, error) {
	if p.in.Nodes == nil {
		return nil, errPast
	}
	return p.in.Nodes, nil
}

func (p *pastEnv) Notify(nodestate.FenceNotification) {}
func (p *pastEnv) Announce(Notice)                    {}
