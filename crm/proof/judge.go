// Package proof says when a node is lost, and what proves its death. A [Detector] lives as long as its CRM,
// since a slave watches too and may have to replace the master. A [Term] adds what only a master knows.
//
// Both are told what was seen, and what time it is on the monotonic clock. They do no I/O: package crm asks
// the fence devices, and takes or breaks the locks. docs/reference/proofs.md explains why the proofs hold.
package proof

import (
	"fmt"
	"maps"

	"pveha/crm/fence"
	"pveha/internal/ha"
)

// Detector knows what was seen of the nodes and their locks, and which proofs are configured.
type Detector struct {
	Watch *fence.Watch

	config   fence.Config
	unread   bool              // every try to read config has failed
	hangSeen ha.Epoch          // when corosync.conf last had config.RecentHang
	doubt    string            // why no lock is proof, as the log says already
	brakes   map[string]string // by node: why its devices are not used, as the log says already
	deadline ha.Epoch          // when the next round is needed; 0: no need
}

// NewDetector returns the judge of a node that has seen nothing.
func NewDetector(self string, now ha.Epoch) *Detector {
	return &Detector{Watch: fence.NewWatch(self, now), brakes: map[string]string{}}
}

// Config returns the configuration that applies.
func (j *Detector) Config() fence.Config { return j.config }

// Configure applies a configuration. A lost node may have the timeouts for an earlier
// corosync.conf, so the longest hang is kept for as long as a lock lives.
func (j *Detector) Configure(config fence.Config, now ha.Epoch) {
	config.RecentHang = j.config.RecentHang
	if hang := config.Corosync.Hang(0); hang >= config.RecentHang || now-j.hangSeen > ha.LockLifetime {
		config.RecentHang, j.hangSeen = hang, now
	}
	j.config, j.unread = config, false
}

// MarkConfigUnreadable notes that the configuration could not be read. The last one is kept, if there is one.
func (j *Detector) MarkConfigUnreadable() { j.unread = j.config.RecentHang == 0 }

// Observe notes a look, and reports whether a node has joined or left.
func (j *Detector) Observe(look fence.Sample) (changed bool) {
	maps.DeleteFunc(j.brakes, func(node, _ string) bool { return look.Members[node].Online })
	return j.Watch.Update(look)
}

// Doubt returns why lost nodes may have quorum too, or "". A change comes with a line for the log.
func (j *Detector) Doubt(members fence.Members) (doubt string, news *ha.Entry) {
	if doubt = j.config.SplitBrainRisk(members); j.unread {
		doubt = "the settings of the quorum cannot be read"
	}
	switch doubt {
	case j.doubt:
	case "":
		news = &ha.Entry{Level: ha.LevelNotice, Text: "fencing: locks and promises count as proof again"}
	default:
		news = &ha.Entry{Level: ha.LevelWarning, Text: "fencing: no lock or promise is proof that a node is dead - " + doubt}
	}
	j.doubt = doubt
	return doubt, news
}

// Reached reports whether a time has come. If not, it asks for a round then.
func (j *Detector) Reached(t, now ha.Epoch) bool {
	if now < t {
		j.WakeAt(t)
	}
	return now >= t
}

// WakeAt asks for a round at a time.
func (j *Detector) WakeAt(t ha.Epoch) {
	if j.deadline == 0 || t < j.deadline {
		j.deadline = t
	}
}

// TakeDeadline returns when the next round is needed, at the latest at end.
func (j *Detector) TakeDeadline(end ha.Epoch) ha.Epoch {
	j.WakeAt(end)
	end, j.deadline = j.deadline, 0
	return end
}

// Suspect is a node whose death is to be proven, with one of its locks.
type Suspect struct {
	Node      string
	Plan      fence.Plan
	Lock      fence.LockHistory
	Active    bool                      // its LRM had announced no shutdown, restart or maintenance
	Confirmed bool                      // a person has stated that it is off
	Records   map[string]ha.FenceRecord // what fence devices have done, on any node
	// LostBeforeBoot means that it was already lost when this node went down. boot-delay does not protect it,
	// because that is for nodes that boot together.
	LostBeforeBoot bool

	lostWith bool        // it was lost while it kept that lock, see [fence.Watch.AgentLock]
	farewell ha.Farewell // what its LRM has said in the boot that was seen to end
	promise  ha.Timeouts // of its LRM
	deadBy   ha.Epoch    // by the reset that its LRM has announced; 0: it has not
}

// CheckSelfFenced reports whether the holder is dead by its own promise.
func (j *Detector) CheckSelfFenced(h Suspect, now ha.Epoch) bool {
	if !h.lostWith || h.Plan.SelfFenceTime == 0 || j.config.SplitBrainRisk(j.Watch.Members()) != "" {
		return false
	}
	from, until := j.Watch.StableInterval(now)
	if until-from < h.Plan.SelfFenceTime {
		j.WakeAt(max(from+h.Plan.SelfFenceTime, now+1))
		return false
	}
	return true
}

// Turn is how far it is the turn of the fence devices of a node.
type Turn int

// The turns.
const (
	Never    Turn = iota // it has none, or is not known to be offline
	Later                // their delay is not over
	IfOff                // the same, but they may be asked for its state: a node that is off has no delay
	Switched             // it is to be switched off, unless there is a [Detector.Brake]
)

// Devices returns whether it is the turn of the devices of the holder.
func (j *Detector) Devices(h Suspect, now ha.Epoch) Turn {
	since, absent := j.Watch.Absent(h.Node)
	switch {
	case len(h.Plan.Levels) == 0 || !absent:
		return Never
	case j.Reached(since+j.config.DeviceDelay(h.lostWith && h.Active, j.Watch.Members()), now):
		return Switched
	case j.MayAsk(h, now):
		return IfOff
	}
	return Later
}

// MayAsk reports whether the devices of the holder are asked for its state before their delay is over.
func (j *Detector) MayAsk(h Suspect, now ha.Epoch) bool {
	return h.Plan.OffSuffices && h.lostWith && h.Active && j.config.Inhibit(h.Node, j.Watch, h.Records, now) == ""
}

// Brake reports whether the devices of the holder must not be used now. A new reason comes with a line for
// the log.
func (j *Detector) Brake(h Suspect, now ha.Epoch) (braked bool, news *ha.Entry) {
	config := j.config
	if h.LostBeforeBoot {
		config.BootDelay = 0
	}
	brake := config.Inhibit(h.Node, j.Watch, h.Records, now)
	if brake != "" && brake != j.brakes[h.Node] {
		news = &ha.Entry{Level: ha.LevelWarning, Node: h.Node, Text: fmt.Sprintf("fencing: not using the devices of node '%s' - %s", h.Node, brake)}
	}
	j.brakes[h.Node] = brake
	return brake != "", news
}
