// Package ceph asks Ceph whether the daemons of a node may stop or be lost, and sets the flag noout
// on its OSDs. It runs the program ceph, and keeps no state.
//
// Ceph learns of a failure with a delay. An OSD that hangs or has lost power counts as up until
// its heartbeats are overdue, by default for 20 seconds, and no answer shows that earlier.
package ceph
