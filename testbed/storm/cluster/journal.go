package cluster

import (
	"slices"
	"time"
)

// writebackTime is when Linux writes a changed page to the disk by itself: vm.dirty_expire_centisecs and one interval of
// vm.dirty_writeback_centisecs. journald forces that only every five minutes (SyncIntervalSec in journald.conf).
const writebackTime = 35 * time.Second

// SyncJournal is "journalctl --sync". From then on, the journal shows the current boot even after a crash.
func (n *Node) SyncJournal() {
	if !n.IsJournalSynced() {
		n.journal = append(n.journal, n.BootID())
	}
}

// IsJournalSynced reports whether the current boot has reached the journal on the disk.
func (n *Node) IsJournalSynced() bool { return slices.Contains(n.journal, n.BootID()) }

// BootAfter returns the boot that follows another in the journal, or "".
func (n *Node) BootAfter(id string) string {
	boots := slices.Compact(append(slices.Clone(n.journal), n.BootID()))
	if i := slices.Index(boots, id); i >= 0 && i+1 < len(boots) {
		return boots[i+1]
	}
	return ""
}
