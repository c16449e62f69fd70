package storm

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
	whole  bool // with files and rounds
	events []history.Event
	at     []time.Duration // of each event, by the clock of the cluster
	seq    map[history.Source]uint64
	parsed map[string]*ha.ManagerStatus // the last few statuses, by their text
}

// unsynced is how long an event takes to reach the disk, which is about one sync of a hard disk.
const unsynced = 20 * time.Millisecond

func (d *daemon) source() history.Source {
	return history.SourceOf(d.node.name, history.Program(d.name))
}

// record is the sink of a daemon.
func (d *daemon) record(e history.Event) {
	r := &d.node.c.records
	if d.Dead() || !r.whole && (e.Kind == history.KindFile || e.Kind == history.KindRound) {
		return
	}
	if r.seq == nil {
		r.seq = map[history.Source]uint64{}
	}
	d.node.c.observer.Recorded(e)
	e.By, e.Time = d.source(), history.At(d.node.clocks.wall())
	r.seq[e.By]++
	e.Seq = r.seq[e.By]
	r.events, r.at = append(r.events, e), append(r.at, d.node.c.loop.Now())
}

// beginRecord is called when a pve-ha-go daemon starts.
func (d *daemon) beginRecord() history.Sink {
	d.recording = true
	d.record(history.Event{Kind: history.KindStart, Start: &history.Start{Release: version.Number, Boot: strconv.Itoa(d.node.boots)}})
	if d.name == nameLRM {
		d.witness = recorder.NewChangeRecorder(d.record)
		d.observe()
	}
	return d.record
}

// endRecord is called when a daemon dies. What it had not written yet is lost.
func (d *daemon) endRecord() {
	if d == nil || !d.recording {
		return
	}
	r, now := &d.node.c.records, d.node.c.loop.Now()
	d.recording, d.diedAt = false, now
	for i := len(r.events) - 1; i >= 0 && now-r.at[i] < unsynced; i-- {
		if r.events[i].By == d.source() {
			r.seq[d.source()]--
			r.events, r.at = slices.Delete(r.events, i, i+1), slices.Delete(r.at, i, i+1)
		}
	}
}

// observe passes the node's view to the LRM's change recorder, as the file watcher does on a real
// node. It does not count as a call of the daemon, so it does not affect the course of a history.
func (d *daemon) observe() {
	n := d.node
	if d.witness == nil || n.c.skipsRecorders || !d.recording || d.Frozen() {
		return
	}
	now := n.c.loop.Now()
	if pause := now - d.looked; d.looked != 0 && pause > recorder.ObservationGap {
		d.witness.RecordPause(n.clocks.wall().Add(-pause))
	}
	d.looked = now
	if n.emu.State() != cfsemu.StateRunning || now < n.stalledUntil {
		d.witness.ObserveView(history.View{})
		return
	}
	view, online := history.View{Files: true, Quorate: n.emu.Quorate(), Nodes: map[string]history.Member{}}, n.emu.Online()
	for _, other := range n.c.nodes {
		view.Nodes[other.name] = history.Member{Online: slices.Contains(online, other.name)}
	}
	news := d.witness.ObserveView(view)
	for _, name := range recorder.WatchedFiles {
		raw, _ := n.emu.IPC().Config(name) // it may be missing
		d.witness.ObserveFile(name, raw)
	}
	if status := n.c.records.status(n); status != nil && (status != d.status || d.witness.Behind()) {
		n.c.observer.StatusRead(n, status)
		d.status, news = status, d.witness.ObserveStatus(status) || news
	}
	d.witness.ObserveGuests(n.placeOf)
	if !news {
		return
	}
	for _, other := range n.c.nodes {
		raw, _ := n.emu.IPC().Config(store.LRMStatusFile(other.name))
		d.witness.ObserveLRM(other.name, raw)
	}
}

// status returns the manager status as a node has it.
func (r *records) status(n *node) *ha.ManagerStatus {
	raw, err := n.emu.IPC().Config(store.ManagerStatusFile)
	if err != nil {
		return &ha.ManagerStatus{}
	}
	return r.parse(raw)
}

// keptStatuses is how many parsed statuses are kept. The replicas of the nodes rarely have more versions.
const keptStatuses = 32

// parse returns a manager status, or nil if it is invalid. The audits and the change recorders share the
// result, and must not modify it.
func (r *records) parse(raw []byte) *ha.ManagerStatus {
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
func (n *node) placeOf(vmid string) string {
	has := func(node string) bool {
		return n.has("nodes/"+node+"/qemu-server/"+vmid+".conf") || n.has("nodes/"+node+"/lxc/"+vmid+".conf")
	}
	if last := n.places[vmid]; last != "" && has(last) {
		return last
	}
	for _, other := range n.c.nodes {
		if has(other.name) {
			n.places[vmid] = other.name
			return other.name
		}
	}
	return ""
}

// tape wraps a master's recorder and also informs the audit. It stores rounds only if the full
// record was requested.
type tape struct {
	*replay.Recorder
	master *daemon
}

// TookOver implements [crm.Observer].
func (t tape) TookOver(status *ha.ManagerStatus) {
	t.master.node.c.observer.TookOver(status.Clone())
	t.Recorder.TookOver(status)
}

// Wrote implements [crm.Observer].
func (t tape) Wrote(status *ha.ManagerStatus) {
	t.master.wrote = append(t.master.wrote, t.master.node.c.loop.Now())
	t.master.node.c.observer.StatusAcknowledged(t.master, status.Clone())
	t.Recorder.Wrote(status)
}

// RoundEnded implements [crm.Observer].
func (t tape) RoundEnded(trace *decide.Trace, err error) {
	if t.master.node.c.records.whole {
		t.Recorder.RoundEnded(trace, err)
	}
}

// observeSoon schedules an observation by every change recorder, as follows a change of a file.
func (c *Cluster) observeSoon() { c.loop.After(newsDelay/2, c.observe) }

func (c *Cluster) observe() {
	for _, n := range c.nodes {
		if n.lrm != nil {
			n.lrm.observe()
		}
	}
}

// pollInterval is the time between two observations of a change recorder when nothing changes.
const pollInterval = 10 * time.Second

func (c *Cluster) poll() {
	c.observe()
	c.loop.After(pollInterval, c.poll)
}

// wroteAfter reports whether a pve-ha-go master has learnt that a status was written after a time, and has
// lived to record it.
func (d *daemon) wroteAfter(at time.Duration) bool {
	i, _ := slices.BinarySearch(d.wrote, at)
	return i < len(d.wrote) && (d.diedAt == 0 || d.diedAt-d.wrote[i] >= unsynced)
}

// startRecorders lets the change recorders poll.
func (c *Cluster) startRecorders() { c.loop.After(pollInterval, c.poll) }
