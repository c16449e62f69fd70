package fence

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fencestate"
	"pveha/internal/ha"
)

// StateStore keeps the state of the fence devices in the cluster.
type StateStore interface {
	FenceState() (fencestate.State, error)
	// ChangeFenceState reads the state, changes it and writes it, even if it is the same. On corosync a write needs
	// every member, so it ends only after a member that has died is shown as offline.
	ChangeFenceState(change func(*fencestate.State)) error
	// CurrentMembers returns the members without any cache, with or without quorum.
	CurrentMembers() (Members, error)
	MembersVersion() (MembersVersion, error)
	ReadLRMStatus(node string) (*ha.LRMStatus, error)
	// BootID returns the present [ha.LRMStatus.Boot] of this node.
	BootID() string
	// LoadPowerOffs returns what SavePowerOffs has written to the local disk, or nil.
	LoadPowerOffs() ([]byte, error)
	// SavePowerOffs replaces that file. It waits for the disk for at most the given time.
	SavePowerOffs(text []byte, wait time.Duration)
}

// Guard limits the harm that a device does if it is wired to the wrong machine. It keeps two invariants:
//
//   - A device switches only after a [fencestate.PowerOff] is in the cluster's files, and only if no other power-off of
//     that device is unresolved. The record is withdrawn when all members have survived, and otherwise becomes a
//     suspension. So a device hits the wrong member at most once, whichever nodes fail or reboot. A connection that
//     has passed a drill is ruled out only until its node is back, see [fencestate.State.Blame].
//   - After a power-off, the device's "off" counts only when all members have taken part in a write. So the death of
//     the wrong member is not mistaken for that of the lost node.
//
// A device that leads to a machine outside the cluster harms no member. The guard of the lost node finds that out
// afterwards, from the [fencestate.OffReport].
//
// Every CRM has one, for as long as it runs. A guard without a store permits everything, which suits the simulator.
type Guard struct {
	env    ControllerEnv
	store  StateStore
	notify func(fencestate.Suspension)

	config  Config           // with the suspended devices
	state   fencestate.State // as it was last read or written
	members Members          // at the last sample
	own     []*ownPowerOff
	foreign []foreignPowerOff
	copies  localCopies

	storeDown bool // a further call could hang, and the master needs its time to step down
}

// ownPowerOff is a power-off whose result this CRM has to establish.
type ownPowerOff struct {
	fencestate.PowerOff

	switching bool                   // the agents have not ended
	until     ha.Instant             // after they have: how long the loss of a member is blamed on it
	verified  bool                   // the device has reported "off", and all members have survived
	harm      *fencestate.Suspension // not written yet
}

var (
	// errNotYet makes a job repeat its step in the next round.
	errNotYet    = errors.New("the state of the device is not settled")
	errSuspended = errors.New("it is suspended, because it may be wired to the wrong node")
)

// NewGuard returns a guard that has read nothing yet. store may be nil.
func NewGuard(env ControllerEnv, store StateStore, notify func(fencestate.Suspension)) *Guard {
	return &Guard{env: env, store: store, notify: notify}
}

// Configure applies a configuration.
func (g *Guard) Configure(config Config) { g.config = config }

// permitted returns the devices without the connections that must not be used.
func (g *Guard) permitted() *hacfg.Fence {
	restricted := g.state.Damage != nil || g.state.Drill.Node != "" || len(g.suspensions()) > 0
	if restricted && g.config.Devices != nil {
		return g.config.Devices.Without(g.forbids)
	}
	return g.config.Devices
}

func (g *Guard) isOnline(node string) bool { return g.members[node].Online }

func (g *Guard) suspensions() []fencestate.Suspension {
	standing := g.state.Standing(g.isOnline)
	for _, p := range g.own {
		if p.harm != nil && !p.Proven {
			standing = append(standing, *p.harm)
		}
	}
	return standing
}

func (g *Guard) forbids(device, node string) bool {
	if g.state.Damage != nil || g.state.Drill.Holds(node, g.env.Now()) {
		return true
	}
	return slices.ContainsFunc(g.suspensions(), func(s fencestate.Suspension) bool { return s.Covers(g.config.Devices, device, node) })
}

// Observe takes a sample of the members. A sample without quorum counts too, because a wrong power-off may have cost it.
// It is nil if the store does not answer.
func (g *Guard) Observe(members Members) {
	g.storeDown = members == nil
	if g.storeDown {
		return
	}
	g.members = members
	for _, p := range g.own {
		isBeyondBlame := p.Proven && p.verified
		if p.harm != nil || isBeyondBlame {
			continue
		}
		p.harm = p.Harm(g.isOnline)
		if p.harm != nil {
			g.report(p.PowerOff, *p.harm)
		}
	}
}

// report notifies the administrator of a suspension. The doubt about a proven connection needs no action, and is only logged.
func (g *Guard) report(record fencestate.PowerOff, harm fencestate.Suspension) {
	if !record.Proven {
		g.notify(harm)
		return
	}
	text := fmt.Sprintf("fencing: device '%s' does not count for node '%s' until that is back - %s", record.Device, record.Node, harm.Reason)
	g.env.Log(ha.Entry{Level: ha.LevelWarning, Node: record.Node, Text: text})
}

// doubt returns why the "off" of a proven connection does not count, or nil.
func (g *Guard) doubt(device, node string) *fencestate.Suspension {
	if p := g.find(fencestate.PowerOff{Device: device, Node: node, By: g.env.NodeName()}); p != nil && p.Proven {
		if p.harm != nil || p.verified {
			return p.harm
		}
	}
	return g.state.Doubt(device, node, g.isOnline)
}

// check reads the state and the members again, and returns an error unless the connection may be used.
func (g *Guard) check(device, node string) error {
	if !g.load() {
		return errNotYet
	}
	if g.forbids(device, node) {
		return errSuspended
	}
	if doubt := g.doubt(device, node); doubt != nil {
		return fmt.Errorf("its answer does not count, because %s", doubt.Reason)
	}
	return nil
}

// load reads the state and then the members, so that these are no older than any record. It reports whether it could.
func (g *Guard) load() bool {
	state, err := g.store.FenceState()
	if err != nil {
		return false
	}
	if len(state.PowerOffs)+len(g.own) > 0 {
		members, err := g.store.CurrentMembers()
		if err != nil {
			return false
		}
		g.Observe(members)
	}
	g.state = state
	return true
}

// change changes the stored state, and reports whether it could.
func (g *Guard) change(change func(*fencestate.State)) bool {
	var changed fencestate.State
	err := g.store.ChangeFenceState(func(s *fencestate.State) {
		change(s)
		changed = *s
	})
	if err != nil {
		g.env.Log(ha.Entry{Level: ha.LevelWarning, Text: fmt.Sprintf("fencing: cannot record the state of the devices - %v", err)})
		return false
	}
	g.state = changed
	return true
}

func (g *Guard) find(record fencestate.PowerOff) *ownPowerOff {
	for _, p := range g.own {
		if p.SameAs(record) {
			return p
		}
	}
	return nil
}

// isBusy reports whether the result of another power-off by a device is still open.
func (g *Guard) isBusy(device string) bool {
	return slices.ContainsFunc(g.state.PowerOffs, func(record fencestate.PowerOff) bool {
		own := g.find(record)
		return record.Device == device && (own == nil || own.switching)
	})
}

// beginPowerOff returns nil if a device may be told now to switch a node off.
func (g *Guard) beginPowerOff(level hacfg.FenceLevel, node string) error {
	if g.store == nil {
		return nil
	}
	device := level.Device
	if err := g.check(device, node); err != nil {
		return err
	}
	if g.isBusy(device) {
		return errNotYet
	}
	members := g.members
	record := fencestate.PowerOff{
		Device: device, Node: node, By: g.env.NodeName(), Time: g.env.Now(), Due: g.env.Now().Add(g.patience()),
		Members: members.online(), Membership: g.membership(), Proven: g.state.IsProven(node, level),
	}
	p := g.find(record)
	if p == nil {
		// It has no members until the order is given, so nothing is blamed on it, and Settle withdraws the record.
		p = &ownPowerOff{PowerOff: fencestate.PowerOff{Device: device, Node: node, By: record.By}}
		g.own = append(g.own, p)
	}
	g.copyBeforeOrder(record)
	if !g.change(func(s *fencestate.State) { s.Record(record) }) || !g.load() {
		return errNotYet
	}
	// The write may have hung while a node left or returned. The next round then checks all conditions again.
	if !maps.Equal(members, g.members) || g.isOnline(node) {
		return errNotYet
	}
	*p = ownPowerOff{PowerOff: record, switching: true}
	return nil
}

// endPowerOff notes that no agent is switching a node off any more. The device may still act.
func (g *Guard) endPowerOff(node string) {
	for _, p := range g.own {
		if p.Node == node && p.switching {
			p.switching = false
			p.until = g.env.Monotonic().Add(g.blameTime())
		}
	}
}

// blameTime is for how many seconds after a power-off the loss of a member is attributed to it. It covers the time
// that the cluster needs to notice a loss.
func (g *Guard) blameTime() ha.Seconds { return g.config.SafeDelay(len(g.members)) }

// patience is how long the result of a power-off may be open. Its author needs the time for two agents, and then watches
// the members. It gets twice the time for the latter.
func (g *Guard) patience() ha.Seconds { return 2 * (g.config.Timeout + g.blameTime()) }

// verifyOff returns nil if a device's report that a node is off can be trusted. cutsPower is false for a device that may
// leave the node running.
func (g *Guard) verifyOff(level hacfg.FenceLevel, node string, cutsPower bool) error {
	if g.store == nil {
		return nil
	}
	device := level.Device
	if err := g.check(device, node); err != nil {
		return err
	}
	report := fencestate.OffReport{Device: device, Node: node, Time: g.env.Now(), Settings: fencestate.Fingerprint(node, level.Commands...)}
	if lrm, err := g.store.ReadLRMStatus(node); err == nil && cutsPower {
		report.Boot = lrm.Boot
	}
	report.Switched = g.find(fencestate.PowerOff{Device: device, Node: node, By: g.env.NodeName()}) != nil
	if !g.change(func(s *fencestate.State) { s.AddOffReport(report) }) {
		return errNotYet
	}
	if err := g.check(device, node); err != nil {
		return err
	}
	if p := g.find(fencestate.PowerOff{Device: device, Node: node, By: g.env.NodeName()}); p != nil {
		p.verified = true
	}
	return nil
}

// membership returns the value for [fencestate.PowerOff.Membership], or "" if it is not known.
func (g *Guard) membership() string {
	version, err := g.store.MembersVersion()
	if err != nil {
		return ""
	}
	return fmt.Sprintf("%d.%d", version.Start, version.Changes)
}

// online returns the names of the online members, sorted.
func (m Members) online() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(m)), func(node string) bool { return !m[node].Online })
}
