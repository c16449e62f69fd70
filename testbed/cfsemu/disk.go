package cfsemu

// Disk is the copy of the files that one node has in its database. Unlike the mount and the IPC it
// never waits, and can be read while the node is off. It is meant for the audits of a simulation in
// which only one goroutine runs at a time, and takes no lock.
type Disk struct{ tree *tree }

// Disk returns the node's copy of the files. It is valid until the cluster takes its next step.
func (n *Node) Disk() Disk { return Disk{n.pmxcfs.db.tree} }

// Version returns the number of writes. The copy with the highest one wins a join.
func (d Disk) Version() uint64 { return d.tree.root.version }

// File returns the content of a file, or nil if there is none. The caller must not change it.
func (d Disk) File(name string) []byte {
	if e := d.tree.lookup(name); e != nil {
		return e.data
	}
	return nil
}

// Writer returns the ID of the node that last changed a file or directory, or 0 if there is no such
// entry. For a lock that is its holder.
func (d Disk) Writer(name string) int {
	if e := d.tree.lookup(name); e != nil {
		return e.writer
	}
	return 0
}
