package barrier

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"pveha/internal/ha"
	"pveha/pmxcfsio"
)

// Each half of a cluster with a QDevice can get quorum, so a half that comes up alone cannot tell from the
// votes whether its files are the newest. The half that has continued without the other one records that in
// [ha.Answer.Left], as a Galera node does with safe_to_bootstrap. It is the last survivor.
//
// The record is in the node's own copy of the files. So it survives a boot, and it is lost together with
// the data that it vouches for if a join replaces the copy. It ends when the other half returns. A node
// writes a question before it does anything else, so the copy shows the return even if no daemon was running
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

// takesTurns reports whether both the online and the offline nodes can have quorum, but never at the same
// time. Only then does waiting with quorum show that the others have fenced themselves.
func (v view) takesTurns() bool {
	return !v.split() && v.mayGoOn(v.isOnline) && v.mayGoOn(v.isOffline)
}

// fingerprint identifies the last writes of a node's daemons. asked is the text of [pmxcfsio.RollCallFile].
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
	return questions(append(writes, node...)).digest()
}

// readFingerprint returns the fingerprint of some nodes, which is "" for none.
func (r *Barrier) readFingerprint(nodes []string) (string, error) {
	if len(nodes) == 0 {
		return "", nil
	}
	asked, err := r.env.Read(pmxcfsio.RollCallFile)
	if err != nil {
		return "", err
	}
	var all []byte
	for _, node := range nodes {
		status, err := r.readStatus(node)
		if err != nil {
			return "", err
		}
		all = append(all, fingerprint(node, asked, status)...)
	}
	return questions(all).digest(), nil
}

// readStatus reads the status of an LRM. One that is damaged counts as empty.
func (r *Barrier) readStatus(node string) (*ha.LRMStatus, error) {
	status, err := r.env.ReadLRMStatus(node)
	if ha.OfOneFile(err) {
		return &ha.LRMStatus{}, nil
	}
	return status, err
}

// setLeft changes the record. Its fingerprint is taken before it is published.
func (r *Barrier) setLeft(nodes []string) {
	if !slices.Equal(r.record.Left, nodes) {
		r.record.Left = nodes
		r.record.Fingerprint = ""
	}
}

// sealRecord gives the record its fingerprint, and reports whether it has one. The membership is read last,
// so that the writes of a node that is just returning cannot become part of it.
func (r *Barrier) sealRecord() bool {
	if len(r.record.Left) == 0 || r.record.Fingerprint != "" {
		return true
	}
	current, err := r.readFingerprint(r.record.Left)
	if err != nil {
		return false
	}
	members, err := r.env.ClusterMembers()
	if err != nil || members.Version != r.last.version {
		return false
	}
	r.record.Fingerprint = current
	return true
}

// survivorFile on the local disk repeats the fingerprint of the record, or has noRecord. pmxcfs does
// not sync each write, so a crash can bring back a record that had ended. This file is synced.
const (
	survivorFile = "survivor"
	noRecord     = "none"
)

// saveRecord brings that file up to date. Only the LRM calls it.
func (r *Barrier) saveRecord(v view) {
	text := cmp.Or(r.record.Fingerprint, noRecord)
	if v.alike() || text == r.saved {
		return
	}
	r.saved = text
	r.env.SaveLocal(survivorFile, []byte(text))
}

// endedBeforeBoot reports whether the local disk contradicts the record of an earlier boot.
func (r *Barrier) endedBeforeBoot(record ha.Answer) bool {
	saved, err := r.env.LoadLocal(survivorFile)
	return err == nil && record.Fingerprint != "" && string(saved) == noRecord
}

// dropOutdatedRecord ends the record if one of its nodes has written since.
func (r *Barrier) dropOutdatedRecord() error {
	if r.record.Fingerprint == "" {
		return nil
	}
	current, err := r.readFingerprint(r.record.Left)
	if err == nil && current != r.record.Fingerprint {
		r.setLeft(nil)
	}
	return err
}

// hasReturned reports whether a node of a published record may have written since.
func (r *Barrier) hasReturned(record ha.Answer) bool {
	current, err := r.readFingerprint(record.Left)
	return err != nil || current != record.Fingerprint
}

// wasAwayBriefly reports whether this node was the survivor so recently that the others cannot have started
// a guest since. own is its last status.
func (r *Barrier) wasAwayBriefly(v view, own *ha.LRMStatus) bool {
	if !own.Answer.Current || len(r.record.Left) == 0 || !v.takesTurns() {
		return false
	}
	refreshed, err := r.env.AgentLockStamp(r.node)
	absence := r.env.Now() - max(own.Timestamp, refreshed)
	if err != nil || absence < 0 || absence > shortAbsence {
		return false
	}
	saved, err := r.env.LoadLocal(survivorFile)
	if err != nil || len(saved) == 0 || string(saved) != r.record.Fingerprint {
		return false
	}
	for _, node := range r.record.Left {
		if !r.knowsShortAbsence(node) {
			return false
		}
	}
	return true
}

// knowsShortAbsence reports whether the LRM of a node follows the rule for short absences. Those that issue
// guest reports do.
func (r *Barrier) knowsShortAbsence(node string) bool {
	status, err := r.readStatus(node)
	return err == nil && status.Answer.Report != 0
}

// mayReturnAsSurvivor reports whether an offline node could still come back from a short absence, and start
// guests without a wait.
func (r *Barrier) mayReturnAsSurvivor(v view, node string) bool {
	if !v.takesTurns() || r.met[node] >= r.quorateSince || r.seen-r.quorateSince >= SelfFenceTimeout {
		return false
	}
	status, err := r.readStatus(node)
	return err != nil || status.Answer.Report != 0
}

// recallFromMaster finds the record of a node whose LRM has written none, because it was stopped or did not
// know the roll call. The manager status shows as well that this node has continued alone.
func (r *Barrier) recallFromMaster(v view, own *ha.LRMStatus) error {
	master, err := r.env.ReadManagerStatus()
	if ha.OfOneFile(err) {
		return nil
	}
	if err != nil || master.MasterNode != r.node {
		return err
	}
	upgraded := own.Guests == nil && own.Timestamp != 0
	age := r.env.Now() - master.Timestamp
	justUpgraded := upgraded && max(age, -age) < aMoment && (own.Boot == "" || own.Boot == r.boot)
	if !justUpgraded && !v.takesTurns() {
		return nil
	}
	absent := v.nodes(v.isOffline)
	for _, node := range absent {
		status, err := r.readStatus(node)
		if err != nil {
			return err
		}
		if !outlived(master, node, status) || !upgraded && !master.Fenced[node].Away {
			return nil
		}
	}
	r.record = ha.Answer{Left: absent, Current: justUpgraded}
	return nil
}

// outlived reports whether a master has continued without a node. The loser of a cut may also write that the
// other node is lost, but not a minute later.
func outlived(master *ha.ManagerStatus, node string, status *ha.LRMStatus) bool {
	return master.NodeStatus[node] != ha.NodeOnline && master.Timestamp-status.Timestamp > aMoment+maxAnswerAge
}

// Unverified returns the absent nodes that a survivor waits for after a boot, as of the last call of Current.
// One of them may have used a fence device on this node meanwhile, and may run guests without a watchdog. So
// the CRM tries their devices before the wait ends.
func (r *Barrier) Unverified() []string {
	if !r.timed || r.record.Boot == r.boot {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(r.awaits), func(node string) bool { return !slices.Contains(r.record.Left, node) })
}
