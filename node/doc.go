// Package node has what the environments of the CRM and the LRM share on a real node: the clock and its wake-up
// events, quorum, status files, configuration, locks and the watchdog. The environments themselves are crm/pve and
// lrm/pve.
//
// Files, locks and membership come from the cluster store (package store). Every call reads them again, but an
// unchanged file is not parsed again. Any part of the node may hang or be missing, so each call has a timeout, and
// no error terminates a daemon.
//
// [Node.Watch] wakes the daemon when something has changed. Without it everything still works, but rounds start
// only on schedule.
package node
