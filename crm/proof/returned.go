package proof

import (
	"pveha/crm/fence"
	"pveha/internal/ha"
)

// A node that rejoins during its fencing ends every proof that rests on its absence. Its LRM can give a
// better one, see [ha.FenceAck].

// announcedReset is the latest answer of a node whose watchdog is running out.
type announcedReset struct {
	ack    ha.FenceAck
	deadBy ha.Epoch
}

// Acknowledges reports whether an LRM's answer is about the fencing that a status has for its node.
func Acknowledges(status *ha.ManagerStatus, node string, ack ha.FenceAck) bool {
	if ack.Order == "" {
		return false
	}
	for _, s := range status.ServiceStatus {
		if s.UID == ack.Order && s.Node == node && s.State == ha.Fence {
			return true
		}
	}
	return false
}

// BeganFencing reports whether this master has put a node into the state fence.
func (t *Term) BeganFencing(node string) bool {
	_, began := t.since[node]
	return began
}

// NoteReturn takes such an answer. It returns [fence.ByReturn] if the guests are gone, so
// that the lock may be broken, and otherwise "".
//
// An announced reset only lets the expired lock count. The LRM would carry on if a join took the state fence
// away, and would then refresh the lock.
func (t *Term) NoteReturn(node string, ack ha.FenceAck, now ha.Epoch) fence.Method {
	if ack.ResetIn == 0 {
		return fence.ByReturn
	}
	if t.resets[node].ack != ack {
		t.resets[node] = announcedReset{ack, now + ack.ResetIn + fence.Margin}
	}
	return ""
}
