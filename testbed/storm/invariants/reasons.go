package invariants

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"pveha/crm/feasible"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/storm/cluster"
)

const (
	// silenceLimit is for how long a guest may be down while no valid reason is shown.
	silenceLimit = 30 * time.Second
	// overdueLimit is how many seconds after its deadline a reason is no longer valid.
	overdueLimit = 60
	// skewLimit is how much two wall clocks may differ before the age of a status says nothing.
	skewLimit = 3 * time.Second
)

// reasonAudit checks [Explained]. It gives the files of one member to the function behind "ha-manager status",
// and compares the reason with what really happens. It reads that member's disk, which takes no simulated time.
type reasonAudit struct {
	silentSince map[ha.SID]time.Duration
	lockSeen    map[heldLock]time.Duration // when it last was there
	lrms        map[string]*parsed[*ha.LRMStatus]
}

// heldLock is a lock in the configuration of a guest.
type heldLock struct {
	sid  ha.SID
	name string
}

func newReasonAudit() reasonAudit {
	return reasonAudit{lockSeen: map[heldLock]time.Duration{}, lrms: map[string]*parsed[*ha.LRMStatus]{}}
}

// parsed is the content of a file, which is parsed again only when it has changed.
type parsed[T comparable] struct {
	text  []byte
	value T
}

func (p *parsed[T]) get(text []byte, parse func() T) T {
	var none T
	if p.value == none || !bytes.Equal(text, p.text) {
		p.text, p.value = bytes.Clone(text), parse()
	}
	return p.value
}

// look is called every second.
func (r *reasonAudit) look(a *Audit) {
	c, before := a.c, r.silentSince
	r.silentSince = map[ha.SID]time.Duration{}
	viewer := c.Quorate()
	if viewer == nil {
		return
	}
	var shown *snapshot.Snapshot
	for _, g := range c.Scenario.Guests {
		if a.c.RunsOn(g.SID) != nil || a.RequestedState(viewer, g.SID) != ha.RequestStarted {
			continue
		}
		if shown == nil {
			shown = r.read(a, viewer)
		}
		facts := newReasonFacts(a, viewer, g.SID)
		r.lockSeen[heldLock{g.SID, cluster.LockIn(facts.config)}] = c.Loop.Now()
		flaw := facts.flawOf(shown)
		if flaw == "" || facts.beyondDaemons(shown.LRMs[facts.host.Name]) {
			continue
		}
		since, known := before[g.SID]
		if !known {
			since = c.Loop.Now()
		}
		r.silentSince[g.SID] = since
		if c.Loop.Now()-since >= silenceLimit {
			a.violated(Explained, "%s is down (%s on %s), and %s shows %s", g.SID, facts.entry.State, facts.host.Name, viewer.Name, flaw)
		}
	}
}

// read returns what a command on a member would read.
func (r *reasonAudit) read(a *Audit, viewer *cluster.Node) *snapshot.Snapshot {
	shown := &snapshot.Snapshot{
		Now: viewer.Clocks.Wall(), Quorate: true, Manager: a.ownStatus(viewer),
		Online: map[string]bool{}, LRMs: map[string]*ha.LRMStatus{},
	}
	online := viewer.Emu.Online()
	for _, n := range viewer.Cluster.Nodes {
		shown.Online[n.Name] = n == viewer || slices.Contains(online, n.Name)
		if r.lrms[n.Name] == nil {
			r.lrms[n.Name] = &parsed[*ha.LRMStatus]{}
		}
		name := store.LRMStatusFile(n.Name)
		text := viewer.Emu.Disk().File(name)
		shown.LRMs[n.Name] = r.lrms[n.Name].get(text, func() *ha.LRMStatus {
			status, err := ha.ParseLRMStatus(name, text)
			if err != nil {
				return &ha.LRMStatus{}
			}
			return status
		})
	}
	return shown
}

// flawOf returns what is wrong with the reason that is shown, or "".
func (f reasonFacts) flawOf(shown *snapshot.Snapshot) string {
	d, delayed := shown.DelayOf(f.sid, f.host.Name)
	switch {
	case f.isShownAsPaused():
	case !delayed:
		return "no reason"
	case d.Deadline != 0 && shown.Epoch().Sub(d.Deadline) > overdueLimit:
		return fmt.Sprintf("a wait %s that is %s", d.Wait, d.Ending(shown.Epoch()))
	case !f.supports(d.Wait):
		return fmt.Sprintf("a wait %s, which is not true", d.Wait)
	}
	return ""
}

// isShownAsPaused reports whether "ha-manager status" names the state of a QEMU that does not run its guest.
// pvestatd publishes that state for the VMs that have their configuration on its node.
func (f reasonFacts) isShownAsPaused() bool {
	qemu := f.host.IdleQEMUs[f.sid]
	if qemu == nil || f.entry.State != ha.Started || !f.present(f.host) {
		return false
	}
	return feasible.FaultOfRunState(qemu.State, cluster.LockIn(f.config)) != ""
}
