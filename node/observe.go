package node

import (
	"errors"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/store"
	"pveha/internal/supervise"
	"pveha/node/recorder"
)

// observer reads the cluster files for the change recorder. It silently skips a file that cannot be read, because
// the daemon's rounds log that error.
type observer struct {
	*Node
	nodes  []string
	left   departures
	paused atomic.Pointer[time.Time] // the start of a stall of the watch that is not recorded yet
}

// observer returns nil if this daemon does not record changes of files.
func (n *Node) observer() *observer {
	if n.changes == nil || !n.recordsFiles {
		return nil
	}
	return &observer{Node: n}
}

func (o *observer) late(by time.Duration) {
	if by > recorder.ObservationGap {
		o.paused.CompareAndSwap(nil, new(o.clock.Now().Add(-by)))
	}
}

// observe passes a batch of changes to the change recorder. It runs in a goroutine of its own, after the daemon was
// woken. woken says whether the batch mattered to the daemon. If the manager status was merely rewritten, only the
// policy file is read.
func (o *observer) observe(batch []store.Event, woken bool) {
	if since := o.paused.Swap(nil); since != nil {
		o.changes.RecordPause(*since)
	}
	has := func(change store.Change, file string) bool {
		return slices.Contains(batch, store.Event{Change: change, File: file})
	}
	all := has(store.MountBack, "") || has(store.QuorumChanged, "")
	news := false
	if all || has(store.MembersChanged, "") || has(store.MountLost, "") || o.changes.Behind() {
		members, err := o.Files.Members(o.ctx)
		if o.ctx.Err() != nil {
			return // the daemon ends
		}
		news = o.changes.ObserveView(o.left.annotate(o.Node, viewOf(members, err), o.changes.Behind()))
		if err != nil {
			return
		}
		o.nodes = o.nodes[:0]
		for name := range members.Nodes {
			o.nodes = append(o.nodes, name)
		}
		slices.Sort(o.nodes)
	}
	all = all || o.changes.Behind()
	for _, name := range recorder.WatchedFiles {
		sign := name
		if name == recorder.PoliciesFile { // pmxcfs has no event for this file, so check it with each manager status
			sign = store.ManagerStatusFile
		}
		if !all && !has(store.FileChanged, sign) {
			continue
		}
		switch raw, err := o.Read(name); {
		case err == nil:
			o.changes.ObserveFile(name, raw)
		case errors.Is(err, store.ErrTimeout): // further reads would hang too, and delay waking the daemon
			o.changes.ObserveView(history.View{})
			return
		}
	}
	if all || o.changes.NeedsEveryStatus() || woken && has(store.FileChanged, store.ManagerStatusFile) {
		news = o.observeStatus() || news
	}
	if news || has(store.GuestsChanged, "") {
		o.observeGuests()
	}
	if news {
		o.observeLRMs()
	}
	o.left.sample(o.Node, news)
}

func (o *observer) observeStatus() (changed bool) {
	raw, err := o.readStatus(store.ManagerStatusFile)
	status := &ha.ManagerStatus{}
	if err == nil && raw != nil {
		status, err = o.managerStatus.parsed(raw, parseManagerStatus) // the round reuses the cached result
	}
	return err == nil && o.changes.ObserveStatus(status)
}

func (o *observer) observeGuests() {
	if guests, err := o.Files.Guests(o.ctx); err == nil {
		o.changes.ObserveGuests(func(vmid string) string {
			guest, _ := guests.Named(vmid)
			return guest.Node
		})
	}
}

// observeLRMs reads the status of each LRM. pmxcfs has no version counter for these files, and polling them would cost
// CPU time in an idle cluster. A new mode is therefore recorded only when the master acts on it.
func (o *observer) observeLRMs() {
	for _, node := range o.nodes {
		raw, err := o.Read(store.LRMStatusFile(node))
		if errors.Is(err, store.ErrTimeout) {
			return
		}
		o.changes.ObserveLRM(node, raw)
	}
}

// observeMembers records the membership for the daemon that does not record changes of files. last is the time of the
// previous query, by Boot.
func (n *Node) observeMembers(last time.Duration, members store.Members, err error) {
	if n.changes == nil || n.recordsFiles || n.ctx.Err() != nil {
		return
	}
	if pause := n.clock.Boot() - last; last != 0 && pause > 2*recorder.ObservationGap { // a round may wait for a write
		supervise.Call(supervise.Changes, func() { n.changes.RecordPause(n.clock.Now().Add(-pause)) })
		n.members.observed = nil
	}
	view := viewOf(members, err)
	isNew := !reflect.DeepEqual(n.members.observed, &view)
	if isNew && supervise.Call(supervise.Changes, func() { n.changes.ObserveView(view) }) {
		n.members.observed = &view
	}
}

// viewOf converts the result of a membership query for the history.
func viewOf(members store.Members, err error) history.View {
	if err != nil {
		return history.View{}
	}
	v := history.View{Files: true, Quorate: members.Quorate(), Nodes: make(map[string]history.Member, len(members.Nodes))}
	for name, m := range members.Nodes {
		v.Nodes[name] = history.Member{Online: m.Online, Address: m.IP}
	}
	return v
}
