package barrier

import (
	"fmt"
	"slices"
	"strings"

	"pveha/internal/ha"
	"pveha/internal/platform"
)

// These methods explain why the last call of EnsureCurrent or EnsureGuestLists returned false. They read no files.
// Deadlines refer to the monotonic clock.

// ExplainNotCurrent returns what [Barrier.EnsureCurrent] waits for.
func (b *Barrier) ExplainNotCurrent() ha.Wait {
	m, r := b.members, &b.replica
	switch {
	case m.memberless:
		return ha.WaitStore.UntilEvent()
	case len(r.awaits) == 0:
		silent := m.nodes(func(node string) bool { return m.isOnline(node) && !b.request.hasReached(m, node, 1) })
		return ha.WaitCurrent.UntilEvent(silent...)
	case r.waitIsTimed():
		return ha.WaitCurrent.Until(r.waitEnds, r.awaits...)
	}
	return ha.WaitCurrent.UntilAdminActs(r.awaits...)
}

// ExplainNotListed returns what [Barrier.EnsureGuestLists] waits for.
func (b *Barrier) ExplainNotListed() ha.Wait {
	return ha.WaitLists.Until(b.request.until, b.outstanding()...)
}

// Awaited returns the absent nodes that the administrator or a fence device has to confirm as off.
func (b *Barrier) Awaited() []string {
	if b.replica.waitIsTimed() {
		return nil
	}
	return b.replica.awaits
}

// Unverified returns the absent nodes that a survivor waits for after a boot. One of them may have used a fence device
// on this node meanwhile, and may run guests without a watchdog. So the CRM tries their devices before the wait ends.
func (b *Barrier) Unverified() []string {
	if !b.replica.waitIsTimed() || b.survivor.boot == b.boot {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(b.replica.awaits), func(node string) bool { return !b.survivor.hasLeft(node) })
}

// logWait logs when a wait for absent nodes begins, changes or ends.
func (b *Barrier) logWait(in inputs) {
	wait := ha.Answer{Awaits: b.replica.awaits, Timed: b.replica.waitIsTimed()}.Wait()
	switch {
	case b.replica.current && b.logged != "":
		b.logged = ""
		text := "the local replica of the cluster files is up to date; resuming HA" + in.describeConfirmations(b.survivor.left)
		b.env.Log(ha.Entry{Level: ha.LevelNotice, Text: text})
	case wait != "" && in.now >= in.stableSince+membersLag:
		b.warnOnce(wait)
	}
}

func (b *Barrier) logMemberless() {
	if b.members.staysMemberless() {
		b.warnOnce(platform.Text("{pmxcfs|the cluster store} lists every node as offline, even this one, so no {guest} is started here" +
			"{; run 'systemctl restart pve-cluster' on this node|}"))
	}
}

// logContest explains why a contested record keeps the watchdog open.
func (b *Barrier) logContest() {
	if !b.survivor.isContested() || !b.replica.current {
		return
	}
	text := ha.Answer{Left: b.survivor.left, Contested: true}.Contest()
	if b.survivor.reactsTo(quorumKept) {
		text += fmt.Sprintf(". Otherwise the wait ends within %d seconds", SelfFenceTimeout)
	}
	b.warnOnce(text)
}

func (b *Barrier) warnOnce(text string) {
	if text != b.logged {
		b.logged = text
		b.env.Log(ha.Entry{Level: ha.LevelWarning, Text: text})
	}
}

func (in inputs) describeConfirmations(nodes []string) string {
	var text strings.Builder
	for _, node := range nodes {
		if in.isConfirmed(node) {
			fmt.Fprintf(&text, "; %s confirms that node '%s' is off", in.confirmations[node].By, node)
		}
	}
	return text.String()
}
