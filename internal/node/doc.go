// Package node has the parts that the environments of the CRM and the LRM share on a
// node of a Proxmox VE cluster: the clock and the events that end its waits, quorum,
// status files, configuration, locks and the watchdog. The environments themselves are
// crm/pve and lrm/pve.
//
// Files, locks and membership come from the cluster file system (package pmxcfsio).
// Every call reads them again; a file that has not changed is not parsed again. Any
// part of the node may hang or be missing, so each call has a time limit, and an error
// never ends a daemon.
//
// Watch wakes the daemon when something has changed. Without it everything works, but
// rounds start only by time.
package node
