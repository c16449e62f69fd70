package storm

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
	"pveha/pmxcfsio"
)

// The invariants of policies. That no guest waits for ever is a part of [Runs].
const (
	Restrained = "I15 a policy restarts only a dead guest, and no more often than it allows"
	Parked     = "I16 a cluster that is shut down is safe to switch off in time, and comes back"
)

// Done counts what policies and shutdowns of the cluster have done.
type Done struct {
	Waits, Restarts, Retries, Shutdowns, Blackouts int
}

// String returns the counts in one line.
func (d Done) String() string {
	return fmt.Sprintf("%d waits for the order, %d restarts of dead guests, %d tries out of error, %d shutdowns of the cluster, %d of them with all nodes off",
		d.Waits, d.Restarts, d.Retries, d.Shutdowns, d.Blackouts)
}

func (d *Done) add(o Done) {
	*d = Done{d.Waits + o.Waits, d.Restarts + o.Restarts, d.Retries + o.Retries, d.Shutdowns + o.Shutdowns, d.Blackouts + o.Blackouts}
}

// policies is what the audit knows of them.
type policies struct {
	done     Done
	restarts map[ha.SID][]time.Duration
	parked   bool // the cluster was found safe to switch off
	// versions has the policies of each file that there was, and when another was written.
	versions []policyVersion
}

type policyVersion struct {
	*policy.Applied
	text  []byte
	until time.Duration // 0: it is the last
}

// policyDelay is for how long a daemon may go by the last policies: the longest fault that it survives.
const policyDelay = 5 * time.Minute

func (c *Cluster) hasPolicies() bool { return len(c.audit.policies.versions) > 0 }

// policiesWritten is called with each policy file.
func (a *audit) policiesWritten(text []byte) {
	file, _ := hacfg.ParsePolicies(pmxcfsio.PoliciesFile, text)
	cluster := policy.Cluster{Services: map[ha.SID]ha.ServiceConfig{}, Traits: func(ha.SID) guest.Traits { return guest.Traits{} }}
	for _, g := range a.c.history.Guests {
		cluster.Services[g.SID] = ha.ServiceConfig{}
	}
	if n := len(a.policies.versions); n > 0 {
		a.policies.versions[n-1].until = a.c.loop.Now()
	}
	a.policies.versions = append(a.policies.versions, policyVersion{Applied: policy.Apply(file, cluster), text: text})
}

// allowed reports whether a policy of a guest that a daemon may go by now allows something.
func (a *audit) allowed(typ hacfg.PolicyType, sid ha.SID, allows func(p *hacfg.Policy) bool) bool {
	return slices.ContainsFunc(a.policies.versions, func(v policyVersion) bool {
		p := v.Of(typ)[sid]
		return p != nil && (v.until == 0 || a.c.loop.Now()-v.until < policyDelay || a.c.stillHas(v.text)) && allows(p)
	})
}

// stillHas reports whether a node has this policy file. pmxcfs may have lost the write of a later one.
func (c *Cluster) stillHas(text []byte) bool {
	return slices.ContainsFunc(c.nodes, func(n *node) bool {
		has, err := n.emu.IPC().Config(pmxcfsio.PoliciesFile)
		return err == nil && bytes.Equal(has, text)
	})
}

// restarted is called when a worker has ended a guest that its LRM has found dead.
func (a *audit) restarted(m *machine) {
	now := a.c.loop.Now()
	if a.policies.restarts == nil {
		a.policies.restarts = map[ha.SID][]time.Duration{}
	}
	// The LRM counts from when it decides, and by the wall clocks.
	window := time.Hour - policyDelay - a.c.clockSteps()
	recent := append(slices.DeleteFunc(a.policies.restarts[m.sid], func(at time.Duration) bool { return now-at >= window }), now)
	a.policies.restarts[m.sid] = recent
	a.policies.done.Restarts++
	switch {
	case !m.isDead():
		a.violated(Restrained, "%s is restarted on %s, and is not dead (%q)", m.sid, m.node.name, m.ailment)
	case !a.allowed(hacfg.HealthPolicy, m.sid, func(p *hacfg.Policy) bool { return len(recent) <= p.MaxRestarts }):
		a.violated(Restrained, "%s is restarted on %s, %d times in an hour", m.sid, m.node.name, len(recent))
	}
}

// clockSteps returns by how much the wall clocks have been set so far, in all.
func (c *Cluster) clockSteps() (sum time.Duration) {
	for _, e := range c.history.Events {
		if e.Verb == "step" && e.At <= c.loop.Now() {
			d, _ := parseSeconds(e.Args[1]) // it was checked
			sum += d.Abs()
		}
	}
	return sum
}

// noteRetries is called with a new manager status, while a.status is still the last one.
func (a *audit) noteRetries(status *ha.ManagerStatus) {
	if status.Cluster().Stopping() && (a.status == nil || !a.status.Cluster().Stopping()) {
		a.policies.done.Shutdowns++
	}
	for _, sid := range slices.Sorted(maps.Keys(status.ServiceStatus)) {
		s := status.ServiceStatus[sid]
		if !a.was(sid, ha.Error) || s.Retry.Tries <= a.status.ServiceStatus[sid].Retry.Tries {
			continue
		}
		a.policies.done.Retries++
		failed := a.status.ServiceStatus[sid].Retry.Failed
		if !a.allowed(hacfg.RetryPolicy, sid, func(p *hacfg.Policy) bool {
			return failed != 0 && (p.Tries == 0 || s.Retry.Tries <= p.Tries) && (status.Timestamp-failed >= p.Pause || a.c.clockSteps() > 0)
		}) {
			a.violated(Restrained, "%s has try %d, %d s after it failed", sid, s.Retry.Tries, status.Timestamp-failed)
		}
	}
}

// noteEvent is called with each event that a daemon records.
func (a *audit) noteEvent(e history.Event) {
	if e.Remark != nil && e.Remark.Subject == history.SubjectOrder && strings.Contains(e.Remark.Text, " waits until ") {
		a.policies.done.Waits++
	}
}

// orderSlack returns how much later a guest may start than after some time, because it waits for the others.
// That ends before the next faults begin.
func (c *Cluster) orderSlack(after time.Duration) time.Duration {
	if !c.hasPolicies() {
		return 0
	}
	return min(time.Duration(len(c.history.Guests)-1)*(longestPause+longestTimeout)*time.Second, max(failureTime-after, 0))
}
