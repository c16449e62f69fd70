package inventory

// IsVacant reports whether no managed guest has had a process here since the node has booted, or since its guests were stopped and
// verified in place of a reset.
//
// An empty guest list does not show that much. A guest that has crashed while its storage hangs leaves writes in the kernel, which
// reach its disks when the storage returns. Only a reset of this node discards them.
func (inv *Inventory) IsVacant() bool { return !inv.mayHaveWrites && len(inv.guests) == 0 }

// NotePredecessor records that another LRM has run since the boot, so that guests may have run unseen.
func (inv *Inventory) NotePredecessor() { inv.mayHaveWrites = true }
