package cluster

import (
	"slices"
	"strconv"
	"time"

	"pveha/crm/decide"
	"pveha/crm/replay"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/store"
	"pveha/internal/version"
	"pveha/node/recorder"
	"pveha/testbed/cfsemu"
)

// records are the flight recorders of all nodes.
type records struct {
	Complete bool // with files and rounds
	Events   []history.Event
	at       []time.Duration // of each event, by the clock of the cluster
	seq      map[history.Source]uint64
	parsed   map[string]*ha.ManagerStatus // the last few statuses, by their text
}

// unsynced is how long an event takes to reach the disk, which is about one sync of a hard disk.
const unsynced = 20 * time.Millisecond

func (d *Daemon) source() history.Source {
	return history.SourceOf(d.Host.Name, history.Program(d.Name))
}

// record is the sink of a daemon.
func (d *Daemon) record(e history.Event) {
	r := &d.Host.Cluster.Records
	if d.Dead() || !r.Complete && (e.Kind == history.KindFile || e.Kind == history.KindRound) {
		return
	}
	if r.seq == nil {
		r.seq = map[history.Source]uint64{}
	}
	d.Host.Cluster.Observer.Recorded(e)
	e.By, e.Time = d.source(), history.At(d.Host.Clocks.Wall())
	r.seq[e.By]++
	e.Seq = r.seq[e.By]
	r.Events, r.at = append(r.Events, e), append(r.at, d.Host.Cluster.Loop.Now())
}

// beginRecord is called when a pve-ha-go daemon starts.
func (d *Daemon) beginRecord() history.Sink {
	d.recording = true
	d.record(history.Event{Kind: history.KindStart, Start: &history.Start{Release: version.Number, Boot: strconv.Itoa(d.Host.Boots)}})
	if d.Name == NameLRM {
		d.changes = recorder.NewChangeRecorder(d.record)
		d.observe()
	}
	return d.record
}

// endRecord is called when a daemon dies. What it had not written yet is lost.
func (d *Daemon) endRecord() {
	if d == nil || !d.recording {
		return
	}
	r, now := &d.Host.Cluster.Records, d.Host.Cluster.Loop.Now()
	d.recording, d.diedAt = false, now
	for i := len(r.Events) - 1; i >= 0 && now-r.at[i] < unsynced; i-- {
		if r.Events[i].By == d.source() {
			r.seq[d.source()]--
			r.Events, r.at = slices.Delete(r.Events, i, i+1), slices.Delete(r.at, i, i+1)
		}
	}
}

// observe passes the node's view to the LRM's change recorder, as the file watcher does on a real
// node. It does not count as a call of the daemon, so it does not affect the course of a scenario.
func (d *Daemon) observe() {
	n := d.Host
	if d.changes == nil || n.Cluster.SkipsRecorders || !d.recording || d.Frozen() {
		return
	}
	now := n.Cluster.Loop.Now()
	if pause := now - d.observedAt; d.observedAt != 0 && pause > recorder.ObservationGap {
		d.changes.RecordPause(n.Clocks.Wall().Add(-pause))
	}
	d.observedAt = now
	if n.Emu.State() != cfsemu.StateRunning || now < n.StalledUntil {
		d.changes.ObserveView(history.View{})
		return
	}
	view, online := history.View{Files: true, Quorate: n.Emu.Quorate(), Nodes: map[string]history.Member{}}, n.Emu.Online()
	for _, other := range n.Cluster.Nodes {
		view.Nodes[other.Name] = history.Member{Online: slices.Contains(online, other.Name)}
	}
	news := d.changes.ObserveView(view)
	for _, name := range recorder.WatchedFiles {
		raw, _ := n.Emu.IPC().Config(name) // it may be missing
		d.changes.ObserveFile(name, raw)
	}
	if status := n.Cluster.Records.Status(n); status != nil && (status != d.status || d.changes.Behind()) {
		n.Cluster.Observer.StatusRead(n, status)
		d.status = status
		news = d.changes.ObserveStatus(status) || news
	}
	d.changes.ObserveGuests(n.placeOf)
	if !news {
		return
	}
	for _, other := range n.Cluster.Nodes {
		raw, _ := n.Emu.IPC().Config(store.LRMStatusFile(other.Name))
		d.changes.ObserveLRM(other.Name, raw)
	}
}

// Status returns the manager status as a node has it.
func (r *records) Status(n *Node) *ha.ManagerStatus {
	raw, err := n.Emu.IPC().Config(store.ManagerStatusFile)
	if err != nil {
		return &ha.ManagerStatus{}
	}
	return r.Parse(raw)
}

// keptStatuses is how many parsed statuses are kept. The replicas of the nodes rarely have more versions.
const keptStatuses = 32

// Parse returns a manager status, or nil if it is invalid. The audits and the change recorders share the
// result, and must not modify it.
func (r *records) Parse(raw []byte) *ha.ManagerStatus {
	status, known := r.parsed[string(raw)]
	if !known {
		if r.parsed == nil || len(r.parsed) > keptStatuses {
			r.parsed = map[string]*ha.ManagerStatus{}
		}
		status, _ = ha.ParseManagerStatus(store.ManagerStatusFile, raw) // audit.written reports an error
		r.parsed[string(raw)] = status
	}
	return status
}

// placeOf returns the node that has the configuration of a guest, as this node sees it.
func (n *Node) placeOf(vmid string) string {
	has := func(node string) bool {
		return n.has("nodes/"+node+"/qemu-server/"+vmid+".conf") || n.has("nodes/"+node+"/lxc/"+vmid+".conf")
	}
	if last := n.places[vmid]; last != "" && has(last) {
		return last
	}
	for _, other := range n.Cluster.Nodes {
		if has(other.Name) {
			n.places[vmid] = other.Name
			return other.Name
		}
	}
	return ""
}

// roundRecorder wraps a master's recorder and also informs the audit. It stores rounds only if the full
// record was requested.
type roundRecorder struct {
	*replay.Recorder
	master *Daemon
}

// TookOver implements [crm.Observer].
func (t roundRecorder) TookOver(status *ha.ManagerStatus) {
	t.master.Host.Cluster.Observer.TookOver(status.Clone())
	t.Recorder.TookOver(status)
}

// Wrote implements [crm.Observer].
func (t roundRecorder) Wrote(status *ha.ManagerStatus) {
	t.master.wrote = append(t.master.wrote, t.master.Host.Cluster.Loop.Now())
	t.master.Host.Cluster.Observer.StatusAcknowledged(t.master, status.Clone())
	t.Recorder.Wrote(status)
}

// RoundEnded implements [crm.Observer].
func (t roundRecorder) RoundEnded(trace *decide.Trace, err error) {
	if t.master.Host.Cluster.Records.Complete {
		t.Recorder.RoundEnded(trace, err)
	}
}

// observeSoon schedules an observation by every change recorder, as follows a change of a file.
func (c *Cluster) observeSoon() { c.Loop.After(wakeDelay/2, c.observe) }

func (c *Cluster) observe() {
	for _, n := range c.Nodes {
		if n.LRM != nil {
			n.LRM.observe()
		}
	}
}

// pollInterval is the time between two observations of a change recorder when nothing changes.
const pollInterval = 10 * time.Second

func (c *Cluster) poll() {
	c.observe()
	c.Loop.After(pollInterval, c.poll)
}

// WroteAfter reports whether a pve-ha-go master has learnt that a status was written after a time, and has
// lived to record it.
func (d *Daemon) WroteAfter(at time.Duration) bool {
	i, _ := slices.BinarySearch(d.wrote, at)
	return i < len(d.wrote) && (d.diedAt == 0 || d.diedAt-d.wrote[i] >= unsynced)
}

// StartRecorders lets the change recorders poll.
func (c *Cluster) StartRecorders() { c.Loop.After(pollInterval, c.poll) }
