package fence

import (
	"fmt"
	"maps"
	"time"

	"pveha/internal/ha"
)

// Detector is the failure detector of one CRM. It combines what was seen of the nodes and their locks with the
// fencing configuration. A standby CRM has one too, because it may have to replace the master.
//
// All times are from the monotonic clock. A method whose name begins with "check" may log its result, and asks
// for a round at the time when that result changes, see [Detector.TakeDeadline].
type Detector struct {
	Watch *Watch

	log           func(ha.Entry)
	config        Config
	unread        bool              // every try to read config has failed
	hangSeen      ha.Instant        // when corosync.conf last had config.RecentHang
	inheritedHang time.Duration     // config.RecentHang of the previous CRM, until the next configuration is applied
	risk          string            // the current split-brain risk, "" for none
	inhibits      map[string]string // by node: why its devices are not used, as it was last logged
	absentRetryAt ha.Instant        // the end of the pause after a failure of [Detector.PowerOffAbsent]
	deadline      ha.Instant        // when the next round is needed; 0: no need
	perlPeer      bool              // see [Detector.ObservePeer]
}

// NewDetector returns the detector of a node that has seen nothing yet. log may be nil.
func NewDetector(self string, now ha.Instant, log func(ha.Entry)) *Detector {
	return &Detector{Watch: NewWatch(self, now), log: log, inhibits: map[string]string{}}
}

func (d *Detector) logf(level ha.Level, node, format string, args ...any) {
	if d.log != nil {
		d.log(ha.Entry{Level: level, Node: node, Text: fmt.Sprintf(format, args...)})
	}
}

// Config returns the configuration that applies.
func (d *Detector) Config() Config { return d.config }

// Configure applies a configuration. A lost node may still use the timeouts for an earlier corosync.conf, so the
// longest hang is remembered for the lifetime of a lock.
func (d *Detector) Configure(config Config, now ha.Instant) {
	config.RecentHang = max(d.config.RecentHang, d.inheritedHang)
	d.inheritedHang = 0
	if hang := config.Corosync.Hang(0); hang >= config.RecentHang || now.Sub(d.hangSeen) > ha.LockLifetime {
		config.RecentHang = hang
		d.hangSeen = now
	}
	d.config = config
	d.unread = false
}

// Restrict replaces the devices of the configuration with those that a guard permits. It must not be called during an attempt.
func (d *Detector) Restrict(g *Guard) { d.config.Devices = g.permitted() }

// plan returns the plan for an offline node. needsDevice means that self-fencing cannot reach the goal.
func (d *Detector) plan(node string, published ha.Timeouts, needsDevice bool) Plan {
	if needsDevice {
		return d.config.AsLastResort().Plan(node, published)
	}
	return d.config.among(d.Watch.Members()).Plan(node, published)
}

// MarkConfigUnreadable notes that the configuration could not be read. The last one is kept, if there is one.
func (d *Detector) MarkConfigUnreadable() { d.unread = d.config.RecentHang == 0 }

// Observe takes a sample of the members and locks, and reports whether a node has joined or left.
func (d *Detector) Observe(sample Sample) (changed bool) {
	maps.DeleteFunc(d.inhibits, func(node, _ string) bool { return sample.Members[node].Online })
	return d.Watch.Update(sample)
}

// ObservePeer takes the LRM status of the other node of a pair, when that node has left. See [IsPerlNodeOfPair].
func (d *Detector) ObservePeer(lrm *ha.LRMStatus) { d.perlPeer = IsPerlNodeOfPair(lrm, PairSize) }

// updateRisk works out whether the offline nodes may have quorum too, and logs a change.
func (d *Detector) updateRisk(members Members) {
	risk := d.config.SplitBrainRisk(members)
	if d.unread {
		risk = "the settings of the quorum cannot be read"
	}
	switch risk {
	case d.risk:
	case "":
		d.logf(ha.LevelNotice, "", "fencing: the split-brain risk has ended, self-fencing is trusted again")
	default:
		d.logf(ha.LevelWarning, "", "fencing: possible split-brain, recovery needs a fence device or 'ha-manager fence confirm' - %s", risk)
	}
	d.risk = risk
}

// checkTime reports whether a time has come.
func (d *Detector) checkTime(t, now ha.Instant) bool {
	if now < t {
		d.WakeAt(t)
	}
	return now >= t
}

// WakeAt asks for a round at a time.
func (d *Detector) WakeAt(t ha.Instant) {
	if d.deadline == 0 || t < d.deadline {
		d.deadline = t
	}
}

// TakeDeadline returns when the next round is needed, at the latest at end, and forgets the requests for it.
func (d *Detector) TakeDeadline(end ha.Instant) ha.Instant {
	d.WakeAt(end)
	deadline := d.deadline
	d.deadline = 0
	return deadline
}

// Suspect is a node that may have to be fenced, with the lock that has to be taken from it.
type Suspect struct {
	Node      string
	Plan      Plan
	Lock      LockHistory
	Active    bool                      // its LRM had announced no shutdown, restart or maintenance
	Confirmed bool                      // the administrator has stated that it is off
	Records   map[string]ha.FenceRecord // what fence devices have done, on any node

	online       bool
	down         bool // see [Cluster.Down]
	lostWithLock bool // see [Watch.AgentLock]
	planned      bool // see [Action.Planned]
	// lostBeforeBoot means that boot-delay does not protect it, because that is for nodes that boot together.
	lostBeforeBoot bool
	// devicesAreLastResort means that its devices are busy with [GoalPowerOff], and may use an unproven connection.
	devicesAreLastResort bool

	cleanShutdown ha.Farewell // what its LRM wrote at the end of the boot in which it was last seen
	timeouts      ha.Timeouts // of its LRM's watchdog
	ack           ha.FenceAck // of the current fencing; zero for none
	resetBy       ha.Instant  // when the reset that its LRM has announced is over; 0 for none
}

// CheckSelfFenced reports whether the suspect's watchdog has certainly reset it.
//
// A daemon updates its watchdog only while it has quorum, and for the grace period after that. So the node is reset once
// it has been without quorum for its self-fencing timeout. That time counts only while the membership is stable,
// because any change may have been a short return. It does not count at all if the node may have its own quorum.
func (d *Detector) CheckSelfFenced(s Suspect, now ha.Instant) bool {
	if !s.lostWithLock || s.Plan.SelfFenceTime == 0 || d.config.SplitBrainRisk(d.Watch.Members()) != "" {
		return false
	}
	from, until := d.Watch.StableInterval(now)
	if until.Sub(from) < s.Plan.SelfFenceTime {
		d.WakeAt(max(from.Add(s.Plan.SelfFenceTime), now+1))
		return false
	}
	return true
}

// deviceReadiness says whether a node's fence devices may be used yet.
type deviceReadiness int

const (
	devicesUnusable     deviceReadiness = iota // the node has none, or is not known to be offline
	devicesDelayed                             // their delay is not over
	devicesMayBeQueried                        // the same, but the delay ends if they find the node already off
	devicesDue                                 // the node is to be powered off, unless that is inhibited
)

func (d *Detector) checkDevices(s Suspect, now ha.Instant) deviceReadiness {
	since, absent := d.Watch.Absent(s.Node)
	perlNodeOfPair := d.perlPeer && len(d.Watch.Members()) == PairSize
	short := s.lostWithLock && s.Active && !perlNodeOfPair
	switch {
	case len(s.Plan.Levels) == 0 || !absent:
		return devicesUnusable
	case d.checkTime(since.Add(d.config.DeviceDelay(short, d.Watch.Members())), now):
		return devicesDue
	case d.mayQuery(s, now):
		return devicesMayBeQueried
	}
	return devicesDelayed
}

// mayQuery reports whether the devices are asked for the power state before their delay is over.
func (d *Detector) mayQuery(s Suspect, now ha.Instant) bool {
	lostWhileActive := s.lostWithLock && s.Active
	return s.Plan.OffSuffices && lostWhileActive && d.config.Inhibit(s.Node, d.Watch, s.Records, now) == ""
}

// checkPowerOffDue reports whether the delay of the devices is over, and nothing inhibits them.
func (d *Detector) checkPowerOffDue(s Suspect, now ha.Instant) bool {
	return d.checkDevices(s, now) == devicesDue && !d.checkInhibit(s, now)
}

// checkInhibit reports whether the devices of the suspect must not be used now.
func (d *Detector) checkInhibit(s Suspect, now ha.Instant) bool {
	config := d.config
	if s.lostBeforeBoot {
		config.BootDelay = 0
	}
	reason := config.Inhibit(s.Node, d.Watch, s.Records, now)
	if reason != "" && reason != d.inhibits[s.Node] {
		d.logf(ha.LevelWarning, s.Node, "fencing: not using the devices of node '%s' - %s", s.Node, reason)
	}
	d.inhibits[s.Node] = reason
	return reason != ""
}
