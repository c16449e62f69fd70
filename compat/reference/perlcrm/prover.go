package perlcrm

import (
	"fmt"
	"maps"

	"pveha/crm/fence"
	"pveha/crm/nodestate"
	"pveha/internal/ha"
)

// prover has what a CRM needs to prove the death of a node before its lock expires. It
// outlives the manager: a slave watches too, and may have to replace the master. As
// [ha.Perl] it has no configuration, and proves nothing.
type prover struct {
	env      Env
	config   fence.Config
	unread   bool     // every try to read config has failed
	hangSeen ha.Epoch // when corosync.conf last had config.RecentHang
	doubt    string   // why no lock is proof, as the log says already
	watch    *fence.Watch
	devices  *fence.Switch
	brakes   map[string]string // by node: why its devices are not used, as the log says already
	deadline ha.Epoch          // when the next round is needed; 0: no need
}

func newProver(env Env) *prover {
	return &prover{env: env, watch: fence.NewWatch(env), devices: fence.NewSwitch(env), brakes: map[string]string{}}
}

// observe updates the watch, and stops switching off nodes that are back. It reports whether
// a node has joined or left.
func (p *prover) observe(members map[string]nodestate.Member) (changed bool) {
	changed = p.watch.Update(members)
	for _, node := range p.devices.Nodes() {
		if members[node].Online {
			p.devices.Halt(node)
		}
	}
	p.devices.ForgetInquiries(func(node string) bool { return !members[node].Online })
	maps.DeleteFunc(p.brakes, func(node, _ string) bool { return members[node].Online })
	return changed
}

// haltDevices stops the work of all devices, but for one node if it is named.
func (p *prover) haltDevices(except string) {
	for _, node := range p.devices.Nodes() {
		if node != except {
			p.devices.Halt(node)
		}
	}
	p.devices.ForgetInquiries(func(node string) bool { return node == except })
}

// reached reports whether a time has come. If not, it asks for a round then.
func (p *prover) reached(t ha.Epoch) bool {
	if p.env.Monotonic() >= t {
		return true
	}
	p.wakeAt(t)
	return false
}

func (p *prover) wakeAt(t ha.Epoch) {
	if p.deadline == 0 || t < p.deadline {
		p.deadline = t
	}
}

// takeDeadline returns when the next round is needed, at the latest at end.
func (p *prover) takeDeadline(end ha.Epoch) ha.Epoch {
	p.wakeAt(end)
	end, p.deadline = p.deadline, 0
	return end
}

// holder is a node whose death is to be proven, with one of its locks.
type holder struct {
	node     string
	plan     fence.Plan
	lock     fence.Sighting
	lostWith bool        // it was lost while it kept that lock, see [fence.Watch.AgentLock]
	farewell ha.Farewell // what its LRM has said in the boot that was seen to end
	active   bool        // its LRM had announced no shutdown, restart or maintenance
}

// promiseRanOut reports whether the holder is dead by its own promise.
func (p *prover) promiseRanOut(h holder) bool {
	if !h.lostWith || h.plan.Silence == 0 || p.config.Doubt(p.watch.Members()) != "" {
		return false
	}
	from, until := p.watch.Calm()
	if until-from < h.plan.Silence {
		p.wakeAt(max(from+h.plan.Silence, p.env.Monotonic()+1))
		return false
	}
	return true
}

// mayAsk reports whether the devices of the holder are asked for its state before their delay
// is over.
func (p *prover) mayAsk(h holder, records map[string]ha.FenceRecord) bool {
	return h.plan.OffSuffices && h.lostWith && h.active && p.config.Brake(h.node, p.watch, records) == ""
}

// devicesSoon reports whether the holder has devices, and their delay is not over yet. A node
// that is off already has none.
func (p *prover) devicesSoon(h holder, records map[string]ha.FenceRecord) bool {
	since, absent := p.watch.Absent(h.node)
	return len(h.plan.Levels) > 0 && absent && !p.reached(since+p.config.DeviceDelay(h.lostWith && h.active, p.watch.Members())) &&
		(!p.mayAsk(h, records) || !p.devices.FindsOff(h.node, p.config))
}

// devicesDue reports whether the holder is to be switched off now.
func (p *prover) devicesDue(h holder, records map[string]ha.FenceRecord) bool {
	if _, absent := p.watch.Absent(h.node); len(h.plan.Levels) == 0 || !absent || p.devicesSoon(h, records) {
		return false
	}
	brake := p.config.Brake(h.node, p.watch, records)
	if brake != "" && brake != p.brakes[h.node] {
		p.env.Log(ha.Entry{Level: ha.LevelWarning, Node: h.node, Text: fmt.Sprintf("fencing: not using the devices of node '%s' - %s", h.node, brake)})
	}
	p.brakes[h.node] = brake
	return brake == ""
}

// readFencing reads the fencing configuration in every full round of a CRM with quorum.
// After an error it keeps the last one: the file system is away, which the round logs.
func (c *CRM) readFencing() {
	if !c.cfg.native() || len(c.seen) == 0 || !c.full && c.state == ha.CRMMaster {
		return
	}
	if config, err := c.env.Fencing(); err == nil {
		c.prover.configure(config)
	} else if c.prover.config.RecentHang == 0 { // there is no last one
		c.prover.unread = true
	}
}

// configure applies a configuration. A lost node may have the timeouts for an earlier
// corosync.conf, so the longest hang is kept for as long as a lock lives.
func (p *prover) configure(config fence.Config) {
	config.RecentHang = p.config.RecentHang
	if hang, now := config.Corosync.Hang(0), p.env.Monotonic(); hang >= config.RecentHang || now-p.hangSeen > ha.LockLifetime {
		config.RecentHang, p.hangSeen = hang, now
	}
	p.config, p.unread = config, false
}

// tendDevices comes last in a round. It switches on the nodes that need not be off any
// more, and ends a takeover that this round did not pursue.
func (c *CRM) tendDevices() {
	for _, node := range c.prover.devices.Nodes() {
		if node != c.takeover.master && (c.manager == nil || !c.manager.fences(node)) {
			c.prover.devices.End(node)
		}
		c.prover.wakeAt(c.env.Monotonic() + fencingRoundTime) // for retries, and to write the result
	}
	c.endTakeover()
}
