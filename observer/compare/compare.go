package compare

import (
	"cmp"
	"slices"
	"strings"

	"pveha/crm/decide"
	"pveha/crm/placement"
	"pveha/crm/replay"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/lazymap"
)

// The reasons why a decision is not compared. These texts are stored in the history, and are
// printed after "because".
const (
	unseenStatus  = "a status of the master may have been missed"
	unseenLate    = "the status was found too late, or the clocks of the nodes differ"
	unseenFiles   = "a file could not be read"
	unseenChange  = "the cluster changed while the master decided"
	unseenCommand = "a command came and went between two looks"
	unseenLoad    = "the load that the master went by is not known"
	unseenBalance = "only the master knows since when the load was uneven; pve-ha-go would have chosen the same move"
	unseenLoss    = "the node was not seen to leave"
)

// consecutive is the longest interval between two statuses, in seconds, in which no other status
// can have been missed.
const consecutive = 12

// compare compares a new status, and records the result.
func (c *Comparer) compare(now *clusterSample, late bool) {
	r := &round{Comparer: c, now: now, before: c.last.status, after: now.status}
	if r.isQuiet() {
		c.lasting = nil
		return
	}
	v := &verdicts{round: r, before: replay.Describe(r.before), perl: replay.Describe(r.after), lasting: map[history.Difference]bool{}}
	var err error
	switch r.fencing, err = c.src.Fencing(); {
	case c.blind && r.after.Timestamp.Sub(r.before.Timestamp) > consecutive:
		v.skip(unseenStatus)
	case late:
		v.skip(unseenLate)
	case err != nil:
		v.skip(unseenFiles)
	default:
		v.judge()
	}
	c.lasting = v.lasting
	if v.Same+len(v.Unseen)+len(v.Differences) > 0 {
		c.record(history.Event{Kind: history.KindCompared, Stamp: r.after.Timestamp, Compared: new(v.Compared)})
	}
}

// verdicts holds the result of the comparison for each decision of a round.
type verdicts struct {
	*round
	history.Compared
	before, perl map[string]string
	native       []outcome           // the decision of pve-ha-go for each sample
	slow         []map[string]string // the same for each earlier sample; nil until it is needed
	balanced     bool                // rebalancing was enabled for at least one sample
	trials       []trial
	lasting      map[history.Difference]bool
}

// changed returns the sorted subjects in which any of the given statuses differs from the previous
// status.
func (v *verdicts) changed(others ...map[string]string) (subjects []string) {
	for _, other := range others {
		for _, side := range []map[string]string{v.before, other} {
			for subject := range side {
				if v.before[subject] != other[subject] {
					subjects = append(subjects, subject)
				}
			}
		}
	}
	slices.Sort(subjects)
	return slices.Compact(subjects)
}

func (v *verdicts) skip(why string) {
	for range v.changed(v.perl) {
		v.unseen(why)
	}
}

func (v *verdicts) unseen(why string) { lazymap.Set(&v.Unseen, why, v.Unseen[why]+1) }

func (v *verdicts) judge() {
	v.readGuests()
	all := []map[string]string{v.perl}
	for _, l := range v.samples {
		balance := l.in.Scheduling.AutoRebalance.Enabled && v.balances(l)
		v.balanced = v.balanced || balance
		o := v.decide(v.inputs(l, balance))
		o.words = words(o.status)
		o.inputs = func() *inputs { return v.inputs(l, balance) }
		v.native, all = append(v.native, o), append(all, o.words)
	}
	found := false
	for _, subject := range v.changed(all...) {
		found = v.judgeOne(subject) || found
	}
	if found {
		before := new(*v.native[0].trace.Inputs.Status)
		before.NodeStatus = v.round.before.NodeStatus
		after := v.after.Clone() // add the fields that only pve-ha-go sets, so that a replay shows no difference in them
		after.Proofs = &ha.Proofs{}
		for sid, s := range after.ServiceStatus {
			s.Guarded = v.native[0].status.IsProtected(sid)
		}
		for _, e := range replay.Store(before, after, v.native[0].trace) {
			v.record(e)
		}
	}
}

// balances reports whether the Perl master has moved the guest that pve-ha-go would move to even out the load.
func (v *verdicts) balances(l *clusterSample) bool {
	for _, e := range v.decide(v.inputs(l, true)).effects {
		if r, ok := e.(decide.Record); ok && r.Reason != nil && r.Reason.Cause == history.CauseBalance {
			is := history.EntryOf(v.after.ServiceStatus[r.SID])
			anyway := words(v.decide(v.inputs(l, false)).status)[string(r.SID)] == v.perl[string(r.SID)]
			return !anyway && (is.Target == r.Node || strings.HasSuffix(is.Cmd, " "+r.Node))
		}
	}
	return false
}

// judgeOne adds the verdict on one subject, and reports whether it is a finding, that is, an
// unexplained difference.
func (v *verdicts) judgeOne(subject string) (found bool) {
	perl, native := v.perl[subject], v.native[0].words[subject]
	agrees := func(o outcome) bool { return o.words[subject] == perl }
	sid := ha.SID(subject)
	_, timed := v.nodes.counted[v.source(sid)]
	switch same := slices.ContainsFunc(v.native, agrees); {
	case same && perl == v.before[subject]:
		return false // neither stack needed to act yet; a later round decides
	case same && !timed && v.takenAway(sid), v.before[subject] == string(ha.NodeGone) && !same:
		v.unseen(unseenLoss)
		return false
	case same && v.balanced && words(v.decide(v.inputs(v.now, false)).status)[subject] != perl:
		v.unseen(unseenBalance)
		return false
	case same:
		v.Same++
		return false
	}
	const none = "not in the status"
	d := history.Difference{Subject: subject, Before: cmp.Or(v.before[subject], none), Perl: cmp.Or(perl, none), Native: cmp.Or(native, none)}
	if k := v.kindOf(subject); k != nil {
		d.Kind, d.Why = k.Name, k.Why
	}
	if d.Kind == "" && !v.Comparer.lasting[d] && v.inputsChanged(subject) {
		v.unseen(unseenChange) // if the difference is real, the next status has it too
		return false
	}
	v.lasting[d] = true
	switch {
	case v.Comparer.lasting[d]: // the same difference was already counted for the previous status
	case d.Kind == "" && v.queue.missed():
		v.unseen(unseenCommand)
	case d.Kind == "" && v.byLoad(sid):
		v.unseen(unseenLoad)
	default:
		v.Differences = append(v.Differences, d)
		return d.Kind == ""
	}
	return false
}

// inputsChanged reports whether the decision on a subject depends on the moment at which the master read the cluster.
func (v *verdicts) inputsChanged(subject string) bool {
	if v.slow == nil {
		for _, l := range v.earlier {
			balance := l.in.Scheduling.AutoRebalance.Enabled && v.balances(l)
			v.slow = append(v.slow, words(v.decide(v.inputs(l, balance)).status))
		}
	}
	sid := ha.SID(subject)
	differsFromFirst := func(o outcome) bool { return o.words[subject] != v.native[0].words[subject] }
	agreesWithPerl := func(decided map[string]string) bool { return decided[subject] == v.perl[subject] }
	configMoved := v.takenAway(sid) && v.home(sid) != v.samples[0].in.Services[sid].Node
	return configMoved || slices.ContainsFunc(v.native, differsFromFirst) || slices.ContainsFunc(v.slow, agreesWithPerl)
}

// byLoad reports whether the Perl master may have chosen a node from different load data than
// pve-ha-go.
func (v *verdicts) byLoad(sid ha.SID) bool {
	s := v.now.in.Scheduling
	if s.Mode != placement.SchedulerDynamic && v.load.Err == nil {
		return false
	}
	was := history.EntryOf(v.round.before.ServiceStatus[sid])
	perl := history.EntryOf(v.after.ServiceStatus[sid])
	native := history.EntryOf(v.native[0].status.ServiceStatus[sid])
	moves := func(e history.Entry) bool {
		return e.Moving() && !was.Moving() || v.takenAway(sid) && e.Node != was.Node
	}
	return moves(perl) && (moves(native) || s.AutoRebalance.Enabled && perl.Moving()) ||
		s.RebalanceOnStart && (perl.State == ha.RequestStartBalance || native.State == ha.RequestStartBalance)
}
