package fence

import (
	"cmp"
	"fmt"
	"math"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/crm/nodestate"
	"pveha/internal/ha"
	"pveha/internal/platform"
)

// Margin is added to a self-fencing timeout, in seconds. One second covers the master's rounding,
// and five are a safety margin.
const Margin = 6

// MinAbsence is how many seconds a node must have been offline before its free lock counts, unless
// it has published a longer self-fencing timeout.
//
// The watchdog resets an isolated node at most 92 seconds after the last refresh of its lock. The
// lock lasts 120 seconds, so this normally costs no time. But pmxcfs measures that lifetime by the
// wall clock of one node, and frees the lock too early if the clock is set forward. The same
// happens after a refresh that no other node has seen.
const MinAbsence = 100

// ResetBound returns that time for a node that has published these timeouts; zero for none.
func ResetBound(published ha.Timeouts) ha.Seconds {
	return max(MinAbsence, published.SelfFenceTimeout()+Margin)
}

// Method is how a fencing was confirmed. The values appear in JSON output and in the history.
type Method string

// The fencing methods.
const (
	ByLock          Method = "lock"            // its lock has expired
	BySelfFencing   Method = "promise"         // it has been offline for its self-fencing timeout
	ByDevice        Method = "device"          // a fence device has confirmed that it is off
	ByBoth          Method = "device and lock" // its lock has expired, and a device was used too
	ByShutdown      Method = "shutdown"        // its LRM has stopped all guests and released its lock, and then it has left
	ByAdministrator Method = "person"          // the administrator has stated that it is off
	ByReturn        Method = "return"          // it has rejoined, and its LRM reports that its guests are gone
)

// methodNames are the names in all text for people: the commands, the logs, the web interface and the manual.
var methodNames = map[Method]string{
	ByLock:          "lock expiry",
	BySelfFencing:   "self-fencing timeout",
	ByDevice:        "fence device",
	ByBoth:          "fence device and lock expiry",
	ByShutdown:      "orderly shutdown",
	ByAdministrator: "manual confirmation",
	ByReturn:        "rejoin without {guests}",
}

// Name returns the name of the method for people. That of a method of a later release is its value, in quotes.
func (m Method) Name() string {
	if name, known := methodNames[m]; known {
		return platform.Text(name)
	}
	return fmt.Sprintf("%.40q", string(m))
}

// Plan has the methods that can fence the holder of a lock before the lock expires.
type Plan struct {
	// SelfFenceTime is the number of seconds offline after which the holder has been reset. It is
	// zero if the holder has published no usable timeout.
	SelfFenceTime ha.Seconds
	// Levels are the fence devices to use.
	Levels []hacfg.FenceLevel
	// OffSuffices means that a confirmed power-off completes the fencing without a wait for the
	// lock.
	OffSuffices bool
	// LastResort means that Levels includes connections that are otherwise withheld.
	LastResort bool
}

// Plan returns the plan for a node that has published these timeouts, which are zero if it has not.
// The node may have lengthened them for a new corosync.conf, and been lost before it could publish
// that. With "fencing: both", a node that has devices is never fenced before its lock expires.
func (c Config) Plan(node string, published ha.Timeouts) Plan {
	var p Plan
	if c.Mode.UsesDevices() {
		p.Levels = c.levelsInUse(node)
		p.LastResort = c.lastResort && len(c.Withheld(node)) > 0
	}
	p.OffSuffices = len(p.Levels) > 0 && c.Mode == hacfg.FencingHardware
	silence := published.Fit(max(c.Corosync.Hang(0), c.RecentHang)).SelfFenceTimeout() + Margin
	switch {
	case !c.Promises: // the administrator has turned this method off
	case published == ha.Timeouts{}:
	case silence >= ha.LockLifetime: // the lock expires sooner
	case p.NeedsBoth():
	case c.Mode == hacfg.FencingBoth && c.Failing[node]:
	default:
		p.SelfFenceTime = silence
	}
	return p
}

// NeedsBoth reports whether the lock counts only after the devices have confirmed, or failed.
func (p Plan) NeedsBoth() bool { return len(p.Levels) > 0 && !p.OffSuffices }

// LongDelay is the delay of the Perl stack before it fences a node.
const LongDelay ha.Seconds = nodestate.FenceDelay

// DeviceDelay returns for how many seconds a node must have been offline before it is switched
// off. The short delay is for a node that was lost while its LRM was active and kept its
// lock. Any other node may just be booting or shutting down.
func (c Config) DeviceDelay(active bool, members Members) ha.Seconds {
	delay := LongDelay
	switch {
	case !active:
	case c.DelayGiven:
		delay = c.Delay
	default:
		delay = min(c.SafeDelay(len(members)), delay)
	}
	if c.runsSecond(members) {
		delay += headStart
	}
	return delay
}

// PairSize is the number of nodes in a cluster where either node may be the only one left.
const PairSize = 2

// IsPerlNodeOfPair reports whether an LRM status is that of a node with the Perl stack, in a cluster of two nodes.
//
// Such a node never gets the short delay. A Perl CRM does not become master while its node is in state fence, so
// nothing is recovered if the master is lost before the fencing has ended. With [LongDelay] the node enters that state
// no sooner than under a Perl master.
func IsPerlNodeOfPair(lrm *ha.LRMStatus, nodes int) bool {
	written := lrm != nil && lrm.Timestamp != 0
	if nodes != PairSize || !written {
		return false
	}
	return !lrm.AcknowledgesCommands() && lrm.Promise == 0
}

// SafeDelay returns for how many seconds a healthy node may be offline: while its corosync
// restarts, or when corosync has dropped it for a round.
func (c Config) SafeDelay(nodes int) ha.Seconds {
	dropped := c.Corosync.Detection(nodes) + hacfg.Reconnect
	return max(hacfg.DefaultFenceOptions().Delay, ha.Seconds(math.Ceil(dropped.Seconds())))
}

// Estimate predicts how a node would be fenced. Scripts read its JSON form.
type Estimate struct {
	Node   string `json:"node"`
	Method Method `json:"proof"`
	// Seconds count from the failure. They include the run time of fence agents only if a drill has
	// measured it, and are zero if the administrator has to confirm the fencing.
	Seconds ha.Seconds `json:"seconds"`
	// Fallback is the same if all devices fail.
	Fallback ha.Seconds `json:"fallback_seconds"`
}

// String returns "by self-fencing timeout after 106 s" and the like.
func (e Estimate) String() string {
	text := fmt.Sprintf("by %s after %d s", e.Method.Name(), e.Seconds)
	switch {
	case e.Method == ByAdministrator:
		return "only by " + ByAdministrator.Name()
	case e.Fallback == 0:
		return text + " (by " + ByAdministrator.Name() + " if the devices fail)"
	case e.Fallback != e.Seconds:
		return text + fmt.Sprintf(" (%d s if the devices fail)", e.Fallback)
	}
	return text
}

// Estimate predicts the fencing of a node that fails now, from the manager status and the status of
// the node's LRM.
func (c Config) Estimate(node string, master *ha.ManagerStatus, lrm *ha.LRMStatus) Estimate {
	e := Estimate{Node: node, Method: ByLock, Seconds: ha.LockLifetime, Fallback: ha.LockLifetime}
	members := after(master, node)
	c = c.among(members)
	detection := ha.Seconds(c.Corosync.Detection(len(members)).Round(time.Second).Seconds())
	p, isMaster := c.Plan(node, lrm.PublishedTimeouts()), node == master.MasterNode
	silence := p.SelfFenceTime
	if own := c.Plan(node, master.PublishedTimeouts()).SelfFenceTime; isMaster && silence > 0 {
		silence = max(silence, cmp.Or(own, ha.LockLifetime)) // both of its locks must be taken
	}
	switch {
	case !master.TracksProtection() && isMaster && c.OnlyPerl: // the next one begins its fence delay when it has the manager lock
		e.Seconds, e.Fallback = ha.LockLifetime+LongDelay, ha.LockLifetime+LongDelay
	case !master.TracksProtection(): // a master of the Perl stack, or of an earlier release
	case c.SplitBrainRisk(members) != "":
		e.Method, e.Seconds, e.Fallback = ByAdministrator, 0, 0
	case silence > 0 && master.Promise != 0 && detection+silence < ha.LockLifetime:
		e.Method, e.Seconds, e.Fallback = BySelfFencing, detection+silence, detection+silence
	default:
		e.Seconds = max(e.Seconds, detection+ResetBound(lrm.PublishedTimeouts()))
		e.Fallback = e.Seconds
	}
	if !c.masterUsesDevices(master, members) {
		return e
	}
	active := lrm.State == ha.LRMActive && lrm.Mode == ha.ModeActive
	off := detection + c.DeviceDelay(active && !IsPerlNodeOfPair(lrm, len(members)), members)
	if len(p.Levels) > 0 {
		off += c.Wiring.Proof(node, p.Levels[0]).Seconds
	}
	inVain := ha.Seconds(c.FailingFirst[node]) * c.Timeout // a device that fails may do so by not answering
	off += inVain
	if c.Mode == hacfg.FencingBoth && inVain > 0 && e.Method != ByAdministrator {
		if isMaster { // its successor tries the devices only when it has the manager lock
			e.Seconds += inVain
		}
		e.Seconds = max(e.Seconds, off)
		e.Fallback = e.Seconds
	}
	deviceIsFaster := off < e.Seconds || e.Method == ByAdministrator
	maySwitchOff := !isMaster || MasterNeedsOff(master)
	switch {
	case p.NeedsBoth():
		e.Method, e.Seconds = ByBoth, max(e.Seconds, ha.LockLifetime)
	case p.OffSuffices && deviceIsFaster && maySwitchOff:
		e.Method, e.Seconds = ByDevice, off
	}
	return e
}

// masterUsesDevices reports whether the master that has written a status would use fence devices on the offline members.
func (c Config) masterUsesDevices(master *ha.ManagerStatus, members Members) bool {
	switch {
	case master.Promise == 0: // it goes by the lock alone
		return false
	case c.QuorumInhibit(members) != "":
		return false
	case !master.TracksProtection(): // a release before 0.17
		return c.SplitBrainRisk(members) == ""
	}
	return true
}

// after returns the members after the loss of a node, beside those that the master misses already.
func after(master *ha.ManagerStatus, lost string) Members {
	members := Members{}
	for node, state := range master.NodeStatus {
		if state != ha.NodeGone {
			isMember := state == ha.NodeOnline || state == ha.NodeMaintenance
			members[node] = nodestate.Member{Online: isMember && node != lost}
		}
	}
	return members
}

// MasterNeedsOff reports whether a lost master may be switched off to replace it sooner.
// That is so only if its node has to be fenced anyway. Otherwise guests outside of HA may
// continue running there.
func MasterNeedsOff(master *ha.ManagerStatus) bool {
	return ha.CountActiveServices(master.ServiceStatus, master.MasterNode) > 0
}
