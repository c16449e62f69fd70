package safety

import (
	"fmt"

	"pveha/internal/ha"
)

// TakePermit allows to move the configuration of one guest away from a node that has not handed it over.
type TakePermit struct {
	sid      ha.SID
	from, to string
}

// Recovery is what the master knows when it proposes to take a configuration from a lost node.
type Recovery struct {
	SID   ha.SID
	Entry *ha.ServiceStatus
	Owner string // the node that has the configuration
	To    string
	// Revived means that the state recovery was inherited from another master, and may be older than a return of the node.
	Revived bool
	// SplitBrainRisk is why the offline nodes may have quorum too, or "".
	SplitBrainRisk string
}

// PermitRecovery returns the permit for a recovery. The master has waited for all of its conditions before it chooses a node,
// so each of them is an assertion.
//
// A service enters the state recovery only when the master has taken the agent lock of its node. That lock shows that the
// watchdog of the node has fired or is closed, which says something about the guest only if the service is protected.
func PermitRecovery(r Recovery) (TakePermit, error) {
	act := takeAct(r.SID, r.Owner)
	switch {
	case r.Entry.State != ha.Recovery:
		return TakePermit{}, violated(act, "the service is not in state 'recovery'")
	case r.Entry.Node != r.Owner:
		return TakePermit{}, violated(act, fmt.Sprintf("the node that was fenced is '%s'", r.Entry.Node))
	case !LockSuffices(r.Entry, r.SplitBrainRisk):
		return TakePermit{}, violated(act, "no watchdog has protected it")
	case r.Revived:
		return TakePermit{}, violated(act, "that node may have returned since its fencing")
	}
	return TakePermit{sid: r.SID, from: r.Owner, to: r.To}, nil
}

// PermitReclaim returns the permit for an LRM to take back the configuration of a guest that runs on its node. It asserts that
// this is the verdict of [JudgeCopy].
func PermitReclaim(sid ha.SID, c GuestCopy, e Evidence) (TakePermit, error) {
	if verdict, _ := JudgeCopy(c, e); verdict != VerdictReclaim {
		return TakePermit{}, violated(takeAct(sid, c.Owner), "the local copy is not known to be the only one")
	}
	return TakePermit{sid: sid, from: c.Owner, to: c.Here}, nil
}

// Stealer is the part of the master's environment that moves configurations.
type Stealer interface {
	Steal(sid ha.SID, from, to string) error
}

// Steal moves a configuration for the master.
func (p TakePermit) Steal(files Stealer, sid ha.SID, from, to string) error {
	if err := p.covers(sid, from, to); err != nil {
		return err
	}
	return files.Steal(sid, from, to)
}

// Reclaimer is the part of an LRM's environment that moves a configuration to the local node.
type Reclaimer interface {
	Reclaim(sid ha.SID, from string) error
}

// Reclaim moves a configuration to the local node, which is here.
func (p TakePermit) Reclaim(files Reclaimer, sid ha.SID, from, here string) error {
	if err := p.covers(sid, from, here); err != nil {
		return err
	}
	return files.Reclaim(sid, from)
}

func (p TakePermit) covers(sid ha.SID, from, to string) error {
	if p.sid == "" || p != (TakePermit{sid: sid, from: from, to: to}) {
		return violated(takeAct(sid, from), "there is no permit for this move")
	}
	return nil
}

func takeAct(sid ha.SID, from string) string {
	return fmt.Sprintf("to take the configuration of %s from node '%s'", sid, from)
}
