package cluster

import (
	"fmt"
	"slices"
	"time"

	"pveha/internal/ha"
	"pveha/internal/lazymap"
	"pveha/testbed/storm/scenario"
)

// obstacles has the periods in which guests cannot start on a node. The event "calm" does not end them. Guests that
// run already are not affected.
type obstacles struct {
	storage Outage // [ServiceStorage] cannot be activated
	// startsHang is the part of it in which a start hangs before it fails.
	startsHang Outage
	// lastHang ends when the last such start has failed, which may be long after the storage has returned.
	lastHang Outage
	bridge   Outage // [ServiceBridge] does not exist
	refusal  Outage // every start fails, for a reason that nothing reports
	// files has the periods in which the [LocalFile] of a guest is missing, and fileReports those in which the node's
	// check says so, rightly or not.
	files, fileReports map[string]*Outage // by ID
}

// hangingStartTime is how long each futile start took in the public log of a failover drill.
const hangingStartTime = 300 * time.Second

const storageIsOffline = "storage '" + ServiceStorage + "' is not online"

// TakeStorageOffline lets every activation of the shared storage fail for a while.
func (n *Node) TakeStorageOffline(lasts time.Duration, startsHang bool) {
	if startsHang {
		n.obstacles.startsHang.extend(n.Cluster.Loop.Now(), lasts)
	}
	n.beginStorageFault(lasts, &n.obstacles.storage, &n.Partial.probe)
}

// RemoveBridge removes the bridge of the guests for a while.
func (n *Node) RemoveBridge(lasts time.Duration) {
	n.obstacles.bridge.extend(n.Cluster.Loop.Now(), lasts)
}

// RefuseStarts lets all starts fail for a while, although all reports are fine.
func (n *Node) RefuseStarts(lasts time.Duration) {
	n.obstacles.refusal.extend(n.Cluster.Loop.Now(), lasts)
}

// RemoveFile removes the local file of a guest for a while.
func (n *Node) RemoveFile(sid ha.SID, lasts time.Duration) {
	n.extendFileOutage(n.obstacles.files, sid, lasts)
	n.MisreportFile(sid, lasts)
}

// MisreportFile lets the node's check miss the local file of a guest for a while.
func (n *Node) MisreportFile(sid ha.SID, lasts time.Duration) {
	n.extendFileOutage(n.obstacles.fileReports, sid, lasts)
}

func (n *Node) extendFileOutage(outages map[string]*Outage, sid ha.SID, lasts time.Duration) {
	file := n.Cluster.needs[sid].file
	if file == nil {
		return
	}
	if outages[file.ID] == nil {
		outages[file.ID] = &Outage{}
	}
	outages[file.ID].extend(n.Cluster.Loop.Now(), lasts)
}

// lacksFile reports whether one of these outages affects the local file of a guest now.
func (n *Node) lacksFile(outages map[string]*Outage, sid ha.SID) bool {
	file := n.Cluster.needs[sid].file
	return file != nil && outages[file.ID] != nil && outages[file.ID].Lasts(n.Cluster.Loop.Now())
}

func (n *Node) lacksStorage(sid ha.SID) bool {
	return n.Cluster.needs[sid].storage && n.obstacles.storage.Lasts(n.Cluster.Loop.Now())
}

// bridges returns the function that lists the node's bridges for the status of its LRM. It is nil in scenarios without
// obstacles, so that their statuses do not change.
func (n *Node) bridges() func() []string {
	if !n.Cluster.HasObstacles {
		return nil
	}
	return func() []string {
		if n.obstacles.bridge.Lasts(n.Cluster.Loop.Now()) {
			return []string{"vmbr0"}
		}
		return []string{"vmbr0", ServiceBridge}
	}
}

// fileConditions returns what the node's check of the local files has found.
func (n *Node) fileConditions() (files map[string]ha.Condition) {
	for sid, needed := range n.Cluster.needs {
		if needed.file == nil {
			continue
		}
		var found ha.Condition
		if n.lacksFile(n.obstacles.fileReports, sid) {
			found = n.obstacles.fileReports[needed.file.ID].condition(n.Cluster.Loop.Now(), 0)
		}
		lazymap.Set(&files, needed.file.ID, found)
	}
	return files
}

// StartError is why the start of a guest fails on a node.
type StartError struct {
	Text string // the error of the task, "" if the start works
	// Known means that the node's own checks or the configuration show the cause.
	Known bool
}

// StartError returns how a start of a guest would fail now. The texts are those of Proxmox VE.
func (n *Node) StartError(sid ha.SID) StartError {
	now, needed := n.Cluster.Loop.Now(), n.Cluster.needs[sid]
	switch {
	case n.lacksDisk(sid):
		return StartError{fmt.Sprintf("volume '%s:vm-%s-disk-0' does not exist", scenario.LocalStorage, sid.Name()), true}
	case needed.bridge && n.obstacles.bridge.Lasts(now):
		return StartError{fmt.Sprintf("bridge '%s' does not exist", ServiceBridge), true}
	case n.lacksFile(n.obstacles.files, sid):
		return StartError{fmt.Sprintf("'%s' does not exist", needed.file.ID), true}
	case n.lacksStorage(sid):
		isReported := n.Partial.probe.condition(now, n.storageProbeTime()).Fault != ""
		return StartError{storageIsOffline, isReported}
	case n.obstacles.refusal.Lasts(now):
		return StartError{Text: "QEMU exited with code 1"}
	}
	return StartError{}
}

// failsAtObstacle plays the start of a guest that meets an obstacle, and reports whether there is one.
func (a Agent) failsAtObstacle(sid ha.SID, task *Task) bool {
	n := a.Host
	failure := n.StartError(sid)
	if failure.Text == "" {
		return false
	}
	if n.lacksStorage(sid) && n.obstacles.startsHang.Lasts(n.Cluster.Loop.Now()) {
		a.Printf("the start of %s hangs", sid)
		a.Pause(hangingStartTime)
		n.obstacles.lastHang.extend(n.Cluster.Loop.Now(), 0)
		failure.Known = n.StartError(sid).Known
	}
	a.Printf("the start of %s fails: %s", sid, failure.Text)
	task.Error = failure.Text
	n.noteFailedStart(sid, failure.Known)
	return true
}

// noteFailedStart decides whether the administrator may clear the error that can follow. A start with a known cause
// uses up no attempt, so it is never the last one.
func (n *Node) noteFailedStart(sid ha.SID, causeIsKnown bool) {
	c := n.Cluster
	isBeingCleared := c.MayFail[sid]
	switch {
	case !c.HasObstacles || isBeingCleared:
	case causeIsKnown && n.Stacks[NameLRM] == scenario.Native:
		delete(c.MayFail, sid)
	default:
		c.MayFail[sid] = false
	}
}

// WhyNoMigration returns the error with which any migration of a guest from the node would fail now, or "".
func (n *Node) WhyNoMigration(sid ha.SID) string {
	file := n.Cluster.needs[sid].file
	switch {
	case n.lacksDisk(sid):
		return n.StartError(sid).Text
	case n.lacksStorage(sid):
		return storageIsOffline
	case file != nil && !file.movesOffline:
		return fmt.Sprintf("can't migrate the local volume '%s'", file.ID)
	}
	return ""
}

// obstacle returns the error with which a migration fails before it has copied anything, or "". It activates the volumes
// on both nodes. Only a live migration starts the guest on its target.
func (m *Migration) obstacle(online bool) string {
	file := m.Host.Cluster.needs[m.SID].file
	switch {
	case m.To.lacksStorage(m.SID):
		return storageIsOffline
	case online && file != nil && !file.movesLive:
		return fmt.Sprintf("can't migrate the local resource '%s'", file.ID)
	case online && m.To.refusesArrival(m.SID):
		return "the start on the target has failed"
	}
	return m.Host.WhyNoMigration(m.SID)
}

// refusesArrival reports whether the QEMU for a live migration fails to start. The migration brings the local disk.
func (n *Node) refusesArrival(sid ha.SID) bool {
	now := n.Cluster.Loop.Now()
	lacksBridge := n.Cluster.needs[sid].bridge && n.obstacles.bridge.Lasts(now)
	return lacksBridge || n.lacksFile(n.obstacles.files, sid) || n.obstacles.refusal.Lasts(now)
}

// HadObstacle reports whether the node lacks something that a guest needs, or reports that it does, or did so
// within the given time.
func (n *Node) HadObstacle(sid ha.SID, within time.Duration) bool {
	since := max(n.Cluster.Loop.Now()-within, 0)
	outages := []Outage{n.obstacles.storage, n.obstacles.lastHang, n.obstacles.bridge, n.Partial.probe}
	if file := n.Cluster.needs[sid].file; file != nil && n.obstacles.fileReports[file.ID] != nil {
		outages = append(outages, *n.obstacles.fileReports[file.ID])
	}
	return slices.ContainsFunc(outages, func(o Outage) bool { return o.Lasts(since) })
}

// HasObstacle reports whether anything keeps guests from starting on the node now, or is reported to.
func (n *Node) HasObstacle(sid ha.SID) bool {
	return n.HadObstacle(sid, 0) || n.IsUnfit() || n.StartError(sid).Text != ""
}
