package fence

import (
	"fmt"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/crm/nodestate"
	"pveha/internal/ha"
)

// Margin is added to a promise, in seconds. One is for the master, which counts whole
// seconds. One is for a second refresh within the second of the lock's stamp. One is for
// clocks and watchdog devices that run up to 1 % too slowly.
const Margin = 3

// minPromise is less than any node can promise with valid timeouts.
const minPromise = 20

// Proof is a way to prove that a node is dead.
type Proof string

// The proofs.
const (
	ByLock    Proof = "lock"            // its lock has expired
	ByPromise Proof = "promise"         // its lock was not refreshed for as long as it promised
	ByDevice  Proof = "device"          // a fence device has confirmed that it is off
	ByBoth    Proof = "device and lock" // its lock has expired, and a device was used too
	ByPerson  Proof = "person"          // a person has stated that it is off
)

// Plan says what proves that the holder of a lock is dead, beside the expiry of the lock.
type Plan struct {
	// Silence is after how many seconds without a refresh the holder is dead. Zero: it has
	// no promise that counts.
	Silence ha.Epoch
	// Levels are the fence devices to use.
	Levels []hacfg.FenceLevel
	// OffSuffices means that a confirmed "off" is proof without the lock.
	OffSuffices bool
}

// Plan returns the plan for a node that has made a promise, in seconds; zero for none. With
// "fencing: both" a node that has devices gets no shortcut.
func (c Config) Plan(node string, promise ha.Epoch) Plan {
	var p Plan
	if c.Mode.UsesDevices() {
		p.Levels = c.Levels(node)
	}
	p.OffSuffices = len(p.Levels) > 0 && c.Mode == hacfg.FencingHardware
	if c.Promises && promise >= minPromise && promise < ha.LockLifetime-Margin && !p.NeedsBoth() {
		p.Silence = promise + Margin
	}
	return p
}

// NeedsBoth reports whether the lock counts only after the devices have confirmed, or failed.
func (p Plan) NeedsBoth() bool { return len(p.Levels) > 0 && !p.OffSuffices }

// DeviceDelay returns for how many seconds a node must have been offline before its devices are
// used. The short delay is for a node that was lost while its LRM was active and kept its
// lock. Any other node may just be booting or shutting down.
func (c Config) DeviceDelay(active bool) ha.Epoch {
	if active {
		return c.Delay
	}
	return nodestate.FenceDelay
}

// Estimate says how the death of a node would be proven. Scripts read its JSON form.
type Estimate struct {
	Node  string `json:"node"`
	Proof Proof  `json:"proof"`
	// Seconds count from the failure, without the time that fence agents take.
	Seconds ha.Epoch `json:"seconds"`
	// Fallback is the same if all devices fail.
	Fallback ha.Epoch `json:"fallback_seconds"`
}

// String returns "by promise after 95 s" and the like.
func (e Estimate) String() string {
	text := fmt.Sprintf("by %s after %d s", e.Proof, e.Seconds)
	if e.Fallback != e.Seconds {
		text += fmt.Sprintf(" (%d s if the devices fail)", e.Fallback)
	}
	return text
}

// Estimate returns what would prove the death of a node that fails now, from the status of
// the master and that of the node's LRM.
func (c Config) Estimate(node string, master *ha.ManagerStatus, lrm *ha.LRMStatus) Estimate {
	e := Estimate{Node: node, Proof: ByLock, Seconds: ha.LockLifetime, Fallback: ha.LockLifetime}
	if master.Promise == 0 {
		return e // a master of the Perl stack, or one of ours that has nothing but the lock
	}
	promise, isMaster := lrm.Promise, node == master.MasterNode
	if isMaster && promise != 0 {
		promise = max(promise, master.Promise) // both of its locks must be taken
	}
	p := c.Plan(node, promise)
	if p.Silence > 0 {
		e.Proof, e.Seconds, e.Fallback = ByPromise, p.Silence, p.Silence
	}
	if !c.Minority(1, len(master.NodeStatus)) {
		return e
	}
	active := lrm.State == ha.LRMActive && lrm.Mode == ha.ModeActive
	detection := c.Corosync.Detection(len(master.NodeStatus)).Round(time.Second)
	off := ha.Epoch(detection.Seconds()) + c.DeviceDelay(active)
	switch {
	case p.NeedsBoth():
		e.Proof = ByBoth
	case p.OffSuffices && off < e.Seconds && (!isMaster || MasterNeedsOff(master)):
		e.Proof, e.Seconds = ByDevice, off
	}
	return e
}

// MasterNeedsOff reports whether a lost master may be switched off to replace it sooner.
// That is so only if its node has to be fenced anyway. Otherwise guests outside of HA may
// go on running there.
func MasterNeedsOff(master *ha.ManagerStatus) bool {
	return ha.CountActiveServices(master.ServiceStatus, master.MasterNode) > 0
}
