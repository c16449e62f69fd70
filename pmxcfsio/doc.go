// Package pmxcfsio reads, writes, locks and watches pmxcfs, the cluster file system of
// Proxmox VE, which is mounted at /etc/pve.
//
// Reads use the IPC of pmxcfs if they can. A file that is being replaced is missing on every
// node for some milliseconds, for the IPC too, if a process of the writing node has it open.
// So the mount is used to write, lock and list, and to read only when the IPC does not answer
// or misses a file. No call keeps a descriptor or a working directory inside the mount, as
// pmxcfs could then not restart after a crash.
//
// No call blocks longer than its context or the limits of [Config] allow, even if the mount
// hangs. If a call that hung succeeds late, its effect is undone where possible.
//
// [Lock] is a lock that a daemon holds for long. [FS.Domain] holds one during a change.
// lock.go explains how locks work.
package pmxcfsio
