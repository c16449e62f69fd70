package selffence

import "slices"

// inheritance says how far an LRM has made up for what its dead predecessor knew. The disarm check relies on that
// knowledge: which migrations were acknowledged, and which guests an older manager status still has.
type inheritance uint8

const (
	// settled means that nothing is missing.
	settled inheritance = iota
	// unpublished means that the master may rely on anything that the predecessor wrote. The watchdog stays open.
	unpublished
	// unreplicated means that this process has the lock and has written its own status. Until a sync barrier confirms
	// the local files, another replica may still list any guest of this node as managed.
	unreplicated
)

// Inherit takes over the watchdog of an LRM that has died, if there is one.
func (p *Lock) Inherit() {
	if p.lease.Inherit() {
		p.inheritance = unpublished
	}
}

// Inherited reports whether the watchdog is that of a predecessor, and runs out unless the lock is taken.
func (p *Lock) Inherited() bool { return p.lease.Inherited() }

// Abandon is called when the LRM exits. If the watchdog is open, the node is reset.
func (p *Lock) Abandon() { p.lease.Abandon() }

// SettleInheritance takes the next step towards a watchdog that can be closed like any other. It is called in every
// round in which the cluster answers.
func (p *Lock) SettleInheritance() {
	switch p.inheritance {
	case unpublished:
		if p.HoldsLock() && p.Published() && !p.round.ReadFailed {
			p.env.RestartBarrier()
			p.inheritance = unreplicated
			p.onFeed() // Fed reports the watchdog from now on
		}
	case unreplicated:
		if p.env.EnsureReplicated() {
			p.inheritance = settled
		}
	case settled:
	}
}

// inheritanceAllowsClose reports whether the disarm check knows enough to decide.
func (p *Lock) inheritanceAllowsClose() bool {
	if p.inheritance != unreplicated {
		return p.inheritance == settled
	}
	guests, err := p.env.Processes()
	return err == nil && len(slices.DeleteFunc(guests, p.round.IsStopped)) == 0
}
