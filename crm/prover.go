package crm

import (
	"slices"

	"pveha/crm/decide"
	"pveha/crm/fence"
	"pveha/crm/nodestate"
	"pveha/crm/proof"
	"pveha/internal/ha"
	"pveha/internal/history"
)

// prover does what a [proof.Detector] cannot: it looks at members and locks, and works the fence devices. It
// outlives the manager.
type prover struct {
	*proof.Detector
	env     Env
	devices *fence.Controller
}

func newProver(env Env) *prover {
	return &prover{Detector: proof.NewDetector(env.NodeName(), env.Monotonic()), env: env, devices: fence.NewController(env)}
}

// readConfig reads the fencing configuration. After an error the file system is away, which the round logs.
func (p *prover) readConfig() {
	if config, err := p.env.Fencing(); err == nil {
		p.Configure(config, p.env.Monotonic())
	} else {
		p.MarkConfigUnreadable()
	}
}

// observe looks at the locks, and stops switching off nodes that are back. It reports whether
// a node has joined or left.
func (p *prover) observe(members map[string]nodestate.Member) (changed bool) {
	look := fence.Sample{Members: members, At: p.env.Monotonic()}
	if stamp, err := p.env.ManagerLockStamp(); err == nil {
		look.Manager = &stamp
	}
	look.Wall = p.env.Now()
	var offline []string
	for node, member := range members {
		if !member.Online {
			offline = append(offline, node)
		}
	}
	slices.Sort(offline)
	for _, node := range offline {
		if stamp, err := p.env.AgentLockStamp(node); err == nil {
			decide.Set(&look.Agents, node, stamp)
		}
	}
	if offline != nil {
		look.Version = p.version()
	}
	changed = p.Observe(look)
	for _, node := range p.devices.Nodes() {
		if members[node].Online {
			p.devices.Stop(node)
		}
	}
	p.devices.CancelQueries(func(node string) bool { return !members[node].Online })
	return changed
}

func (p *prover) version() fence.VersionSample {
	began := p.env.Monotonic()
	version, err := p.env.MembersVersion()
	return fence.VersionSample{MembersVersion: version, Known: err == nil, Began: began, Ended: p.env.Monotonic()}
}

// stillCalm reports whether the membership has not changed since the last look.
func (p *prover) stillCalm() bool { return p.Watch.ConfirmStable(p.version()) }

// haltDevices stops the work of all devices, but for one node if it is named.
func (p *prover) haltDevices(except string) {
	for _, node := range p.devices.Nodes() {
		if node != except {
			p.devices.Stop(node)
		}
	}
	p.devices.CancelQueries(func(node string) bool { return node == except })
}

// turn returns whether it is the turn of the devices of the holder, and asks them if that depends on it.
func (p *prover) turn(h proof.Suspect) proof.Turn {
	switch turn := p.Devices(h, p.env.Monotonic()); {
	case turn != proof.IfOff:
		return turn
	case p.devices.QueryPower(h.Node, p.Config()):
		return proof.Switched
	}
	return proof.Later
}

// devicesDue reports whether the holder is to be switched off now.
func (p *prover) devicesDue(h proof.Suspect) bool {
	if p.turn(h) != proof.Switched {
		return false
	}
	braked, news := p.Brake(h, p.env.Monotonic())
	p.tell(news)
	return !braked
}

// switchOff takes the next step to switch off a node whose devices are due. planned is that of
// [fence.Controller.Begin].
func (p *prover) switchOff(node string, planned bool) fence.Outcome {
	if !p.devices.Running(node) {
		p.devices.Begin(node, p.Config(), planned)
	}
	return p.devices.PowerOff(node)
}

// tendDevices comes last in a round. It switches on the nodes that need not be off any more.
func (p *prover) tendDevices(needsOff func(node string) bool) {
	for _, node := range p.devices.Nodes() {
		if !needsOff(node) {
			p.devices.End(node)
		}
		p.WakeAt(p.env.Monotonic() + fencingRoundTime) // for retries, and to write the result
	}
}

func (p *prover) tell(news *ha.Entry) {
	if news != nil {
		p.env.Log(*news)
	}
}

// proofEvent is the record that a node is dead.
func proofEvent(kind history.Kind, node string, by fence.Method) history.Event {
	return history.Event{Kind: kind, Node: node, Fence: &history.Fence{Proof: string(by)}}
}
