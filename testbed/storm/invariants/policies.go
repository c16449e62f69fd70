package invariants

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/cfgparse/policy"
	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/store"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// PolicyCounts counts what policies and shutdowns of the cluster have done.
type PolicyCounts struct {
	Waits, Restarts, Retries, Shutdowns, Blackouts int
}

// String returns the counts in one line.
func (d PolicyCounts) String() string {
	return fmt.Sprintf("%d waits for the order, %d restarts of dead guests, %d tries out of error, %d shutdowns of the cluster, %d of them with all nodes off",
		d.Waits, d.Restarts, d.Retries, d.Shutdowns, d.Blackouts)
}

// Add adds the counts of another run.
func (d *PolicyCounts) Add(o PolicyCounts) {
	*d = PolicyCounts{d.Waits + o.Waits, d.Restarts + o.Restarts, d.Retries + o.Retries, d.Shutdowns + o.Shutdowns, d.Blackouts + o.Blackouts}
}

// policies is the state for checking the invariants of policies.
type policies struct {
	a               *Audit
	counts          PolicyCounts
	restarts        map[ha.SID][]time.Duration
	safeToSwitchOff bool // the cluster was found safe to switch off
	// versions holds every version of the policy file, with the time at which it was replaced.
	versions []policyVersion
}

type policyVersion struct {
	*policy.Applied
	text  []byte
	until time.Duration // 0: it is the last
}

// policyDelay is how long a daemon may keep using a replaced policy file. It equals the longest
// fault that a daemon survives.
const policyDelay = 5 * time.Minute

func (w *policies) hasPolicies() bool { return len(w.versions) > 0 }

// policiesWritten is called with each policy file.
func (w *policies) policiesWritten(text []byte) {
	file, _ := hacfg.ParsePolicies(store.PoliciesFile, text)
	view := policy.Cluster{Services: map[ha.SID]ha.ServiceConfig{}, Traits: func(ha.SID) guest.Traits { return guest.Traits{} }}
	for _, g := range w.a.c.Scenario.Guests {
		view.Services[g.SID] = ha.ServiceConfig{}
	}
	if n := len(w.versions); n > 0 {
		w.versions[n-1].until = w.a.c.Loop.Now()
	}
	w.versions = append(w.versions, policyVersion{Applied: policy.Apply(file, view), text: text})
}

// allowed reports whether allows is true for any version of the guest's policy that a daemon may
// still be using.
func (w *policies) allowed(typ hacfg.PolicyType, sid ha.SID, allows func(p *hacfg.Policy) bool) bool {
	return slices.ContainsFunc(w.versions, func(v policyVersion) bool {
		p := v.Of(typ)[sid]
		return p != nil && (v.until == 0 || w.a.c.Loop.Now()-v.until < policyDelay || w.stillHas(v.text)) && allows(p)
	})
}

// stillHas reports whether a node has this policy file. pmxcfs may have lost the write of a later one.
func (w *policies) stillHas(text []byte) bool {
	return slices.ContainsFunc(w.a.c.Nodes, func(n *cluster.Node) bool {
		has, err := n.Emu.IPC().Config(store.PoliciesFile)
		return err == nil && bytes.Equal(has, text)
	})
}

// restarted is called when a worker has ended a guest that its LRM has found dead.
func (w *policies) restarted(m *cluster.Instance) {
	now := w.a.c.Loop.Now()
	if w.restarts == nil {
		w.restarts = map[ha.SID][]time.Duration{}
	}
	// The LRM counts from when it decides, and by the wall clocks.
	window := time.Hour - policyDelay - w.clockSteps()
	recent := append(slices.DeleteFunc(w.restarts[m.SID], func(at time.Duration) bool { return now-at >= window }), now)
	w.restarts[m.SID] = recent
	w.counts.Restarts++
	switch {
	case !m.IsDead():
		w.a.violated(PolicyLimits, "%s is restarted on %s, and is not dead (%q)", m.SID, m.Node.Name, m.Fault)
	case !w.allowed(hacfg.HealthPolicy, m.SID, func(p *hacfg.Policy) bool { return len(recent) <= p.MaxRestarts }):
		w.a.violated(PolicyLimits, "%s is restarted on %s, %d times in an hour", m.SID, m.Node.Name, len(recent))
	}
}

// clockSteps returns by how much the wall clocks have been set so far, in all.
func (w *policies) clockSteps() (sum time.Duration) {
	for _, e := range w.a.c.Timetable {
		if e.Verb == "step" && e.At <= w.a.c.Loop.Now() {
			d, _ := scenario.ParseSeconds(e.Args[1]) // it was checked
			sum += d.Abs()
		}
	}
	return sum
}

// noteRetries is called with a new manager status, while a.status is still the last one.
func (w *policies) noteRetries(status *ha.ManagerStatus) {
	if status.Cluster().Stopping() && (w.a.status == nil || !w.a.status.Cluster().Stopping()) {
		w.counts.Shutdowns++
	}
	for _, sid := range slices.Sorted(maps.Keys(status.ServiceStatus)) {
		s := status.ServiceStatus[sid]
		if !w.a.was(sid, ha.Error) || s.Retry.Tries <= w.a.status.ServiceStatus[sid].Retry.Tries {
			continue
		}
		w.counts.Retries++
		failed := w.a.status.ServiceStatus[sid].Retry.Failed
		if !w.allowed(hacfg.RetryPolicy, sid, func(p *hacfg.Policy) bool {
			return failed != 0 && (p.Tries == 0 || s.Retry.Tries <= p.Tries) && (status.Timestamp.Sub(failed) >= p.Pause || w.clockSteps() > 0)
		}) {
			w.a.violated(PolicyLimits, "%s has try %d, %d s after it failed", sid, s.Retry.Tries, status.Timestamp.Sub(failed))
		}
	}
}

// noteEvent is called with each event that a daemon records.
func (w *policies) noteEvent(e history.Event) {
	if e.Remark != nil && e.Remark.Subject == history.SubjectOrder && strings.Contains(e.Remark.Text, " waits until ") {
		w.counts.Waits++
	}
}

// orderSlack returns the additional time, beyond after, that a guest may spend waiting for its turn
// in the start order. The result is capped so that it ends before the next faults begin.
func (w *policies) orderSlack(after time.Duration) time.Duration {
	if !w.hasPolicies() {
		return 0
	}
	return min(time.Duration(len(w.a.c.Scenario.Guests)-1)*(scenario.LongestPause+scenario.LongestTimeout)*time.Second, max(scenario.FailureTime-after, 0))
}

// safe checks, at the deadline of a cluster shutdown, that no watchdog is open and no managed guest
// runs. The cluster was settled before the shutdown.
func (w *policies) safe() {
	for _, n := range w.a.c.Nodes {
		if n.Mux != nil && (n.Mux.Armed(cluster.NameLRM) || n.Mux.Armed(cluster.NameCRM)) {
			w.a.violated(CleanShutdown, "the watchdog of %s is open", n.Name)
		}
		for _, g := range w.a.c.Scenario.Guests {
			if n.Guests[g.SID] != nil && w.a.status.ServiceStatus[g.SID] != nil { // else HA is to ignore it
				w.a.violated(CleanShutdown, "%s runs on %s", g.SID, n.Name)
			}
		}
	}
	w.safeToSwitchOff = true
}

// back checks that the guests run again once the cluster has had time to start after a shutdown.
// The administrator has confirmed a missing node only in a two-node cluster.
func (w *policies) back() {
	if w.a.c.Quorate() == nil {
		return // it needs the node that is missing
	}
	_, started := w.a.wanted()
	for _, sid := range started {
		if w.a.c.HasObstacles && w.a.ableNodes(sid) == nil {
			continue
		}
		if s := w.a.status.ServiceStatus[sid]; w.a.c.RunsOn(sid) == nil && s.State != ha.Error {
			w.a.violated(CleanShutdown, "%s does not run after the start of the cluster, its state is %s", sid, s.State)
		}
	}
	w.counts.Blackouts++
}
