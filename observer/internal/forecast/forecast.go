// Package forecast computes how pve-ha-go would have handled the outages of a cluster that runs the Perl
// stack.
//
// It has no rules of its own for when a node is fenced or may start guests. It feeds the observations into
// the code of the daemons: package fence in master.go, and package barrier in barrier.go. It adds only
// what cannot be observed, namely the locks and what a pve-ha-go LRM would have published. It assumes that
// all nodes have switched, with the default timeouts and without fence devices.
package forecast

import (
	"maps"
	"slices"

	"pveha/crm/fence"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/store"
)

// Sample is the cluster at one moment, as a node with quorum sees it.
type Sample struct {
	At       ha.Instant
	Wall     ha.Epoch // by the monotonic clock and the wall clock
	Members  fence.Members
	Version  fence.MembersVersion
	Status   *ha.ManagerStatus
	LRMs     map[string]*ha.LRMStatus
	Services map[ha.SID]ha.ServiceConfig
	Fencing  fence.Config
	Policy   ha.ShutdownPolicy
}

func (s *Sample) online(node string) bool { return s.Members[node].Online }

func (s *Sample) version() fence.VersionSample {
	return fence.VersionSample{MembersVersion: s.Version, Known: true, Began: s.At, Ended: s.At}
}

// lrm returns the status of an LRM, which is empty if there is none.
func (s *Sample) lrm(node string) *ha.LRMStatus {
	if status := s.LRMs[node]; status != nil {
		return status
	}
	return &ha.LRMStatus{}
}

// monotonic converts the time of a status.
func (s *Sample) monotonic(written ha.Epoch) ha.Instant {
	return s.At.Add(-max(0, s.Wall.Sub(written)))
}

// lockHasExpired reports whether a lock with this last refresh is free. A pmxcfs that has restarted gives
// every lock its whole lifetime again.
func (s *Sample) lockHasExpired(refreshed ha.Instant) bool {
	return s.At >= max(refreshed, s.monotonic(ha.Epoch(s.Version.Start)))+ha.LockLifetime
}

// runsWithout reports whether another node is the master, and the cluster needs no vote of this one.
func (s *Sample) runsWithout(node string) bool {
	others := func(other string) bool { return other != node && s.online(other) }
	votes, needed := s.Fencing.Corosync.Quorum(others, slices.Collect(maps.Keys(s.Members)))
	return votes >= needed && s.Status.MasterNode != node && s.Wall.Sub(s.Status.Timestamp) <= recentStatus
}

// Disk keeps small files across a boot of the observer's node.
type Disk interface {
	LoadLocal(name string) ([]byte, error)
	SaveLocal(name string, text []byte)
}

// Times, in seconds.
const (
	// maxGap is the longest time between two samples over which an outage is followed. Writes and reads
	// hang for a part of it when a node leaves.
	maxGap = 40
	// recentStatus is the age up to which a status shows that its master is running.
	recentStatus = 15
	// eagerTime is how long after a change of the membership an LRM is expected to start.
	eagerTime = 300
)

// Forecaster follows the outages of nodes. It is not safe for concurrent use.
type Forecaster struct {
	node    string
	record  history.Sink
	barrier *syncBarrier

	last    *Sample // nil: there was no quorum, or a gap
	began   ha.Instant
	changed ha.Instant // when the membership has changed last
	// hadNoQuorum is set from a boot or a loss of quorum until the next sample.
	hadNoQuorum bool
	outages     map[string]*outage // by node
	// The observer cannot distinguish a node that crashed from one that was isolated and fenced itself. A
	// pve-ha-go node would self-fence later than a Perl node, so each case has its own simulated master.
	ifCrashed, ifCutOff *master
}

// New returns the forecaster of a node. boot differs for each boot. own is the status of the node's LRM at the start of
// the observer, or nil. record gets an event of kind [history.KindCompared] for each outage that the Perl stack ends.
func New(node, boot string, own *ha.LRMStatus, disk Disk, record history.Sink) *Forecaster {
	r := newSyncBarrier(node, boot, own, disk)
	return &Forecaster{node: node, record: record, barrier: r, hadNoQuorum: r.hasBooted()}
}

// NoQuorum notes that the node has no quorum, and which members it sees at a time of the monotonic clock.
func (f *Forecaster) NoQuorum(members store.Members, at ha.Instant) {
	f.last = nil
	f.hadNoQuorum = true
	f.barrier.watchWithoutQuorum(members, at)
}

// AwaitsLRM reports whether the LRM of a node is expected to start. No event signals that, so samples
// should be frequent.
func (f *Forecaster) AwaitsLRM() bool {
	if f.last == nil || f.last.At.Sub(f.changed) > eagerTime {
		return false
	}
	return slices.ContainsFunc(slices.Collect(maps.Keys(f.outages)), f.last.online)
}

// Add takes the next sample. There must be one for each change of the membership.
func (f *Forecaster) Add(s *Sample) {
	if f.last == nil || s.At.Sub(f.last.At) > maxGap {
		f.begin(s)
	}
	f.catchUp(s.At)
	if !maps.Equal(f.last.Members, s.Members) {
		f.changed = s.At
	}
	for node := range s.Members {
		if f.last.online(node) && !s.online(node) && f.outages[node] == nil {
			f.outages[node] = newOutage(node, s)
		}
	}
	for _, o := range f.outages {
		o.follow(s)
		if o.sinceQuorum && s.At.Sub(f.began) <= recentStatus && s.runsWithout(f.node) {
			o.joinedLate = true
		}
	}
	f.step(s)
	f.conclude(s)
	f.last = s
}

// begin starts with a sample before which nothing is known. After a time without quorum, the guests of any node may be down.
func (f *Forecaster) begin(s *Sample) {
	f.last = s
	f.began = s.At
	f.changed = s.At
	f.outages = map[string]*outage{}
	f.ifCrashed = newMaster(f.node, s, 0)
	f.ifCutOff = newMaster(f.node, s, timeouts.Grace)
	if !f.hadNoQuorum {
		return
	}
	f.hadNoQuorum = false
	for node := range s.Members {
		f.outages[node] = newOutageSinceQuorum(node, s)
	}
}

// catchUp plays the seconds since the last sample, because the daemons act as soon as a timeout ends.
func (f *Forecaster) catchUp(until ha.Instant) {
	s := *f.last
	for len(f.outages) > 0 && s.At+1 < until {
		s.At++
		s.Wall++
		f.step(&s)
	}
}

func (f *Forecaster) step(s *Sample) {
	allowed := f.barrier.step(s, f.ifCrashed.fenced())
	f.ifCrashed.step(s, f.outages, allowed)
	f.ifCutOff.step(s, f.outages, allowed)
}

// conclude records the outages that are over for both stacks.
func (f *Forecaster) conclude(s *Sample) {
	f.noteWaitForAbsent()
	var result history.Compared
	for _, node := range slices.Sorted(maps.Keys(f.outages)) {
		o := f.outages[node]
		soonest, latest := f.ifCrashed.recoveries[o], f.ifCutOff.recoveries[o]
		switch {
		case o.end == harmless:
		case o.end == pending:
			continue
		case o.absent != nil:
			result.Interventions = append(result.Interventions, o.intervention(history.AbsentNodes, o.absent, s.At))
		case o.joinedLate && o.end == moved:
		case soonest.unconfirmed != "" && o.end == moved:
			result.Interventions = append(result.Interventions, o.intervention(soonest.unconfirmed, []string{node}, s.At))
		case soonest.done && latest.done:
			result.Recoveries = append(result.Recoveries, o.recovery(soonest, latest, s.At))
		default:
			continue // pve-ha-go is slower
		}
		delete(f.outages, node)
	}
	if len(result.Recoveries)+len(result.Interventions) > 0 && !s.Status.TracksProtection() {
		f.record(history.Event{Kind: history.KindCompared, Compared: &result})
	}
}

// noteWaitForAbsent marks the outages if the Perl stack has started guests while pve-ha-go would still wait for an
// administrator. From then on the forecast assumes that confirmation, as it does for a cluster that was running
// already when the observer started.
func (f *Forecaster) noteWaitForAbsent() {
	absent := f.barrier.calls.Awaited()
	continued := len(f.outages) == 0
	for _, o := range f.outages {
		continued = continued || o.end == moved || o.end == restarted
	}
	if len(absent) == 0 || !continued {
		return
	}
	for _, o := range f.outages {
		o.absent = slices.Clone(absent)
	}
	f.barrier.confirm(absent)
}
