package perlcrm

import (
	"fmt"
	"time"

	"pveha/crm/prefer"
	"pveha/internal/history"
)

var shakyText = fmt.Sprintf("that node was fenced %d times within an hour", prefer.Fences)

// countFence notes that a node was fenced.
func (r *round) countFence(node string) {
	was := r.status.Fenced[node]
	if !r.native() || was.Away {
		return
	}
	note(&r.status.Fenced, node, prefer.Count(was, r.now()))
	if left := r.shakyFor(node); left > 0 {
		text := fmt.Sprintf("node '%s' was fenced %d times within an hour: for %v it gets only guests that no other node suits", node, prefer.Fences, left)
		r.Record.Remark("", history.Remark{Subject: history.SubjectPlacement, Text: text})
	}
}

// ageFences notes which fenced nodes are back, and forgets old fences.
func (r *round) ageFences() {
	for node, f := range r.status.Fenced {
		f.Away = f.Away && !r.members[node].Online
		r.status.Fenced[node] = f
		if !prefer.Matters(f, r.now()) {
			delete(r.status.Fenced, node)
		}
	}
}

// shakyFor returns for how long a node is still avoided because of its fences.
func (r *round) shakyFor(node string) time.Duration {
	f, fenced := r.status.Fenced[node]
	if !fenced {
		return 0
	}
	return time.Duration(max(prefer.HeldUntil(f, r.now())-r.now(), 0)) * time.Second
}

func (r *round) shaky(node string) prefer.Fit {
	if r.shakyFor(node) == 0 {
		return prefer.Fit{}
	}
	return prefer.Fit{Flaw: prefer.Shaky, Why: shakyText}
}
