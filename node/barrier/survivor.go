package barrier

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"pveha/internal/ha"
	"pveha/internal/store"
)

// Each half of a cluster with a QDevice can get quorum, so a half that comes up alone cannot tell from the
// votes whether its files are the newest. The half that has continued without the other one records that in
// [ha.Answer.Left], as a Galera node does with safe_to_bootstrap. It is the last survivor.
//
// The record is in the node's own copy of the files. So it survives a boot, and it is lost together with
// the data that it describes if a join replaces the copy. It ends when the other half returns. A node
// writes a request before it does anything else, so the copy shows the return even if no daemon was running
// here to see it: the fingerprint of those nodes has changed.
//
// The record does not prove that the other half has stayed off. An administrator, a fence device or
// start-alone may have let it continue while the survivor was away, and the Perl stack does not ask. It has
// lost quorum by the time the survivor has it, so the survivor waits until it has fenced itself.
//
// That wait is left out after a short absence. A half without a fresh record starts no guest in its first
// SelfFenceTimeout seconds with quorum, not even after a confirmation. So a survivor that is back sooner has missed
// nothing.

// shortAbsence is the longest such absence, in seconds. The margin is the time for which a node may still
// count the vote of a QDevice that it can no longer reach.
const shortAbsence = SelfFenceTimeout - 10

// quorumAlternates reports whether both the online and the offline nodes can have quorum, but never at the same
// time. Only then does waiting with quorum show that the others have fenced themselves.
func (v view) quorumAlternates() bool {
	return !v.allowsSplitBrain() && v.canHaveQuorum(v.isOnline) && v.canHaveQuorum(v.isOffline)
}

// fingerprint identifies the last writes of a node's daemons. asked is the text of [store.BarrierFile].
func fingerprint(node string, asked []byte, status *ha.LRMStatus) string {
	var writes []byte
	for line := range strings.Lines(string(asked)) {
		if strings.HasPrefix(line, node+" ") {
			writes = append(writes, line...)
		}
	}
	if status != nil && status.Timestamp != 0 {
		writes = fmt.Append(writes, status.Timestamp)
	}
	return requestFile(append(writes, node...)).digest()
}

// readFingerprint returns the fingerprint of some nodes, which is "" for none.
func (b *Barrier) readFingerprint(nodes []string) (string, error) {
	if len(nodes) == 0 {
		return "", nil
	}
	asked, err := b.env.Read(store.BarrierFile)
	if err != nil {
		return "", err
	}
	var all []byte
	for _, node := range nodes {
		status, err := b.readStatus(node)
		if err != nil {
			return "", err
		}
		all = append(all, fingerprint(node, asked, status)...)
	}
	return requestFile(all).digest(), nil
}

// readStatus reads the status of an LRM. One that is corrupt counts as empty.
func (b *Barrier) readStatus(node string) (*ha.LRMStatus, error) {
	status, err := b.env.ReadLRMStatus(node)
	if ha.OfOneFile(err) {
		return &ha.LRMStatus{}, nil
	}
	return status, err
}

// setLeft changes the record. Its fingerprint is taken before it is published.
func (b *Barrier) setLeft(nodes []string) {
	if !slices.Equal(b.record.Left, nodes) {
		b.record.Left = nodes
		b.record.Fingerprint = ""
	}
}

// sealRecord gives the record its fingerprint, and reports whether it has one. The membership is read last,
// so that the writes of a node that is just returning cannot become part of it.
func (b *Barrier) sealRecord() bool {
	if len(b.record.Left) == 0 || b.record.Fingerprint != "" {
		return true
	}
	current, err := b.readFingerprint(b.record.Left)
	if err != nil {
		return false
	}
	members, err := b.env.ClusterMembers()
	if err != nil || members.Version != b.last.version {
		return false
	}
	b.record.Fingerprint = current
	return true
}

// survivorFile on the local disk repeats the fingerprint of the record, or has noRecord. pmxcfs does
// not sync each write, so a crash can bring back a record that had ended. So can a copy of its database that
// is restored on a reinstalled node. This file is synced, and is no part of such a copy.
const (
	survivorFile = "survivor"
	noRecord     = "none"
)

// saveRecord brings that file up to date. Only the LRM calls it.
func (b *Barrier) saveRecord(v view) {
	text := cmp.Or(b.record.Fingerprint, noRecord)
	if v.alwaysConsistent() || text == b.saved {
		return
	}
	b.saved = text
	b.env.SaveLocal(survivorFile, []byte(text))
}

// belongsToDisk reports whether an answer of this node is from the current boot, or agrees with the local disk.
// Otherwise the files may be an old copy, and nothing in them shows that this node is the survivor.
func (b *Barrier) belongsToDisk(last ha.Answer) bool {
	keptNoFile := last.Report == 0 && last.Fingerprint == "" // the Perl stack, or a release before 0.19
	if last.Boot == b.boot || keptNoFile {
		return true
	}
	saved, err := b.env.LoadLocal(survivorFile)
	return err == nil && string(saved) == cmp.Or(last.Fingerprint, noRecord)
}

// dropOutdatedRecord ends the record if one of its nodes has written since.
func (b *Barrier) dropOutdatedRecord() error {
	if b.record.Fingerprint == "" {
		return nil
	}
	current, err := b.readFingerprint(b.record.Left)
	if err == nil && current != b.record.Fingerprint {
		b.setLeft(nil)
	}
	return err
}

// hasReturned reports whether a node of a published record may have written since.
func (b *Barrier) hasReturned(record ha.Answer) bool {
	current, err := b.readFingerprint(record.Left)
	return err != nil || current != record.Fingerprint
}

// wasAwayBriefly reports whether this node was the survivor so recently that the others cannot have started
// a guest since. own is its last status.
func (b *Barrier) wasAwayBriefly(v view, own *ha.LRMStatus) bool {
	if !own.Answer.Current || len(b.record.Left) == 0 || !v.quorumAlternates() {
		return false
	}
	refreshed, err := b.env.AgentLockStamp(b.node)
	absence := b.env.Now() - max(own.Timestamp, refreshed)
	if err != nil || absence < 0 || absence > shortAbsence {
		return false
	}
	saved, err := b.env.LoadLocal(survivorFile)
	if err != nil || len(saved) == 0 || string(saved) != b.record.Fingerprint {
		return false
	}
	for _, node := range b.record.Left {
		if !b.knowsShortAbsence(node) {
			return false
		}
	}
	return true
}

// isSurvivorOf reports whether this node has continued without another, which cannot have started a guest since.
func (b *Barrier) isSurvivorOf(node string) bool {
	return b.record.Current && slices.Contains(b.record.Left, node)
}

// knowsShortAbsence reports whether the LRM of a node follows the rule for short absences. Those that issue
// guest reports do.
func (b *Barrier) knowsShortAbsence(node string) bool {
	status, err := b.readStatus(node)
	return err == nil && status.Answer.Report != 0
}

// mayReturnAsSurvivor reports whether an offline node could still come back from a short absence, and start
// guests without a wait.
func (b *Barrier) mayReturnAsSurvivor(v view, node string) bool {
	if !v.quorumAlternates() || b.lastOnline[node] >= b.quorateSince || b.refreshed-b.quorateSince >= SelfFenceTimeout {
		return false
	}
	status, err := b.readStatus(node)
	return err != nil || status.Answer.Report != 0
}

// restoreFromFiles finds the record of a node whose LRM has written none. It may have been stopped, may not have
// known the sync barrier, or may have gone down just after the others.
func (b *Barrier) restoreFromFiles(v view, own *ha.LRMStatus) error {
	// An LRM that waits for the administrator has already refused the record in these files.
	refused := len(own.Answer.Awaits) > 0 && !own.Answer.Timed
	if refused || !b.belongsToDisk(own.Answer) {
		return nil
	}
	if b.outlivedShutdown(v, own) {
		absence := b.env.Now() - own.Timestamp
		b.record = ha.Answer{Left: v.nodes(v.isOffline), Current: absence >= 0 && absence <= shortAbsence}
		return nil
	}
	return b.restoreFromMaster(v, own)
}

// outlivedShutdown reports whether all absent nodes have ended their LRM for a shutdown, and this one has not. Their
// last status is in the local replica, so they wrote it while this node was a member, and cannot be the survivor.
func (b *Barrier) outlivedShutdown(v view, own *ha.LRMStatus) bool {
	if !v.quorumAlternates() || !own.Answer.Current || own.Mode == ha.ModeShutdown {
		return false
	}
	for _, node := range v.nodes(v.isOffline) {
		status, err := b.readStatus(node)
		if err != nil || status.Farewell == "" || len(status.Answer.Left) > 0 {
			return false
		}
		if status.Answer.Report == 0 || status.Answer.Report != b.reports.latest(node) {
			return false
		}
	}
	return true
}

// restoreFromMaster takes the record from the manager status, which shows as well that this node has continued alone.
func (b *Barrier) restoreFromMaster(v view, own *ha.LRMStatus) error {
	master, err := b.env.ReadManagerStatus()
	if ha.OfOneFile(err) {
		return nil
	}
	if err != nil || master.MasterNode != b.node {
		return err
	}
	upgraded := !own.ListsGuests() && own.Timestamp != 0
	age := b.env.Now() - master.Timestamp
	mayBeSameBoot := own.Boot == "" || own.Boot == b.boot
	justUpgraded := upgraded && max(age, -age) < minRejoinTime && mayBeSameBoot
	if !justUpgraded && !v.quorumAlternates() {
		return nil
	}
	absent := v.nodes(v.isOffline)
	for _, node := range absent {
		status, err := b.readStatus(node)
		if err != nil {
			return err
		}
		departureIsKnown := upgraded || master.Fenced[node].Away
		if !outlived(master, node, status) || !departureIsKnown {
			return nil
		}
	}
	b.record = ha.Answer{Left: absent, Current: justUpgraded}
	return nil
}

// outlived reports whether a master has continued without a node. The minority of a partition may also write that the
// other node is lost, but not a minute later.
func outlived(master *ha.ManagerStatus, node string, status *ha.LRMStatus) bool {
	return master.NodeStatus[node] != ha.NodeOnline && master.Timestamp-status.Timestamp > minRejoinTime+maxAnswerAge
}

// Unverified returns the absent nodes that a survivor waits for after a boot, as of the last call of EnsureCurrent.
// One of them may have used a fence device on this node meanwhile, and may run guests without a watchdog. So
// the CRM tries their devices before the wait ends.
func (b *Barrier) Unverified() []string {
	if !b.timed || b.record.Boot == b.boot {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(b.awaits), func(node string) bool { return !slices.Contains(b.record.Left, node) })
}
