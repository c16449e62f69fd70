// Package feasible determines whether a node has the storage, devices, networks and CPUs that a
// guest needs. It uses the files and the status data of pmxcfs, and does not consider HA rules or
// load.
//
// The answer is yes, no or unknown. It is no only if a rule in [Refusals] applies, or if the node
// itself has refused a systemd unit or an address. Configuration that the package does not
// understand yields unknown.
package feasible

import (
	"cmp"
	"fmt"
	"slices"

	"pveha/internal/guestconf"
	"pveha/internal/ha"
)

// Verdict is yes, no or unknown. Scripts read it.
type Verdict string

// The verdicts.
const (
	Yes     Verdict = "yes"
	Unknown Verdict = "unknown"
	No      Verdict = "no"
)

// worstFirst is the order of the reasons of an answer.
var worstFirst = map[Verdict]int{No: 0, Unknown: 1, Yes: 2}

// Subject is what a reason is about.
type Subject string

// The subjects.
const (
	Storage Subject = "storage"
	Device  Subject = "device"
	Network Subject = "network"
	CPU     Subject = "cpu"
	Setting Subject = "setting" // any other line of the guest's configuration, or the whole file
)

// Way is how a guest comes to a node.
type Way int

const (
	// Recovery moves only the configuration: the old node is dead.
	Recovery Way = iota
	// Relocation stops the guest, and copies its local disks.
	Relocation
	// Migration moves a running VM together with its local disks. For a container it is the same as
	// Relocation.
	Migration
)

// Answer says whether a guest would start on a node. Scripts read its JSON form.
type Answer struct {
	Verdict Verdict  `json:"verdict"`
	Reasons []Reason `json:"reasons,omitempty"` // the worst first
	// NoReplica means that the guest has replication jobs, but none that targets this node.
	NoReplica bool `json:"no_replica,omitempty"`
	// NoLink means that the service would start there, but would lack a network link.
	NoLink bool `json:"no_link,omitempty"`
	// ReplicaTime is the time of the replica from which a recovery would start the guest, if that is known.
	ReplicaTime ha.Epoch `json:"replica_time,omitempty"`
	// ReplicaLag is by how many seconds another node's replica is newer than that one.
	ReplicaLag ha.Seconds `json:"-"`
	// LeavesData means that the guest has disks or directories that are not known to be shared, and that the question is about another
	// node than theirs. It is also set if that cannot be determined.
	LeavesData bool `json:"-"`

	oneWay bool // see [OneWay]
}

// Reason is the finding about one requirement of a guest. A Reason with the verdict [Yes] is a
// caveat.
type Reason struct {
	Verdict Verdict `json:"verdict"`
	Subject Subject `json:"subject"`
	// Text is a clause that names neither guest nor node, so that many can share it. "It" is the
	// guest, "there" the node.
	Text string `json:"text"`
	// Rule is the name of the [Refusal] of a [No].
	Rule string `json:"rule,omitempty"`
	// Risk marks an [Unknown] for which the configuration suggests that the start would fail. The
	// master ignores the flag, but a prediction does not report such a guest as safe.
	Risk bool `json:"risk,omitempty"`
	// Unreported marks an [Unknown] for something that the target would normally publish about itself.
	Unreported bool `json:"-"`
	// NoWorse marks a risk that the guest has on its present node too, so that a move does not add it.
	NoWorse bool `json:"-"`
	// Doubt is set for an [Unknown] that makes another node the better target of a move.
	Doubt Doubt `json:"-"`
}

// Why returns the texts of the reasons that determined the verdict.
func (a Answer) Why() (texts []string) {
	for _, r := range a.Reasons {
		if r.Verdict == a.Verdict {
			texts = append(texts, r.Text)
		}
	}
	return texts
}

// Lacks reports whether something of that subject is known to be missing.
func (a Answer) Lacks(subject Subject) bool {
	return slices.ContainsFunc(a.Reasons, func(r Reason) bool { return r.Verdict == No && r.Subject == subject })
}

// Question asks whether a guest can run on the node To. From is the node that has the guest's
// configuration and local disks.
type Question struct {
	SID      ha.SID
	From, To string
	Way      Way
	// Origin is set for a guest that has not run since a recovery. Its local disks are then on that node, and not on From.
	Origin string
}

// check collects the reasons for one question.
type check struct {
	*Cluster
	Question
	guest     *config
	values    map[string]string // the settings with which it would run there
	reasons   []Reason
	noReplica bool
	noLink    bool
	oneWay    bool
	// See [Answer.LeavesData].
	leavesData bool
	// See [Answer.ReplicaTime] and [Answer.ReplicaLag].
	replicaTime ha.Epoch
	replicaLag  ha.Seconds
	// inactive has the storages that are enabled, and not known to be active.
	inactive []string
	// replicated caches the results of [check.replicates].
	replicated map[string]bool
}

// Ask answers a question. If To equals From, the guest's node-local resources are assumed to exist.
func (c *Cluster) Ask(q Question) Answer { return c.ask(q, func(*check) {}) }

// ask makes the usual checks, and one more.
func (c *Cluster) ask(q Question, more func(*check)) Answer {
	if q.SID.Guestless() {
		return c.askNode(q)
	}
	k := c.check(q)
	if k.guest.err != nil {
		k.addUnknown(Setting, "its configuration cannot be read: %v", k.guest.err)
		k.leavesData = !k.atHome()
		return k.answer()
	}
	k.settings()
	k.processor()
	if k.moves() {
		k.transfer()
	}
	if k.live() {
		k.liveState()
	}
	more(k)
	return k.answer()
}

func (c *Cluster) check(q Question) *check {
	k := &check{Cluster: c, Question: q, guest: c.config(q.SID, q.From)}
	if q.Origin != "" {
		k.From, k.Way = q.Origin, Recovery
	}
	if k.Way == Migration && !k.isVM() {
		k.Way = Relocation
	}
	k.values = k.guest.next
	if k.live() {
		k.values = k.guest.current
	}
	return k
}

func (k *check) answer() Answer {
	slices.SortStableFunc(k.reasons, func(a, b Reason) int { return cmp.Compare(worstFirst[a.Verdict], worstFirst[b.Verdict]) })
	a := Answer{Verdict: Yes, Reasons: k.reasons, NoReplica: k.noReplica, NoLink: k.noLink, ReplicaTime: k.replicaTime, ReplicaLag: k.replicaLag}
	a.oneWay = k.oneWay
	a.LeavesData = k.leavesData
	if len(k.reasons) > 0 {
		a.Verdict = k.reasons[0].Verdict
	}
	return a
}

// Startable answers whether a guest can be started at all. [Cluster.Ask] leaves that out, because it does not depend on
// the node, and does not keep a stopped guest from moving.
func (c *Cluster) Startable(sid ha.SID, node string) Answer {
	k := &check{Cluster: c}
	if !sid.Guestless() && guestconf.IsTrue(c.config(sid, node).current["template"]) {
		k.refuse(isTemplate)
	}
	return k.answer()
}

// Load reads and caches a guest's configuration from its actual node, so that later questions can
// assume that the guest is on another node.
func (c *Cluster) Load(sid ha.SID, node string) { c.config(sid, node) }

// Lock returns the lock in the configuration of a guest, such as "backup"; "" if there is none
// or the file cannot be read.
func (c *Cluster) Lock(sid ha.SID, node string) string { return c.config(sid, node).current["lock"] }

func (q Question) isVM() bool { return q.SID.Type() == "vm" }

func (q Question) atHome() bool { return q.From == q.To }

// moves reports whether the guest is moved by a migration task, as opposed to a recovery, in which
// the master moves only the configuration file.
func (q Question) moves() bool { return q.Way != Recovery && !q.atHome() }

// live reports whether the guest moves while it runs.
func (q Question) live() bool { return q.Way == Migration && !q.atHome() }

func (k *check) add(r Reason) {
	if !slices.Contains(k.reasons, r) {
		k.reasons = append(k.reasons, r)
	}
}

// caveat adds a [Yes] reason for something that does not prevent the start.
func (k *check) caveat(subject Subject, format string, args ...any) {
	k.add(Reason{Verdict: Yes, Subject: subject, Text: fmt.Sprintf(format, args...)})
}

// addUnknown adds an [Unknown] reason for something that cannot be determined from the files.
func (k *check) addUnknown(subject Subject, format string, args ...any) {
	k.add(Reason{Verdict: Unknown, Subject: subject, Text: fmt.Sprintf(format, args...)})
}

// unreported adds an [Unknown] reason for something that the target has not published.
func (k *check) unreported(subject Subject, format string, args ...any) {
	k.add(Reason{Verdict: Unknown, Subject: subject, Text: fmt.Sprintf(format, args...), Unreported: true})
}

// risk adds an [Unknown] reason for something that is likely, but not certain, to prevent the
// start.
func (k *check) risk(subject Subject, format string, args ...any) {
	k.add(Reason{Verdict: Unknown, Subject: subject, Text: fmt.Sprintf(format, args...), Risk: true, Doubt: k.ifMoved(MayFail)})
}

// local adds an [Unknown] reason for a resource that only the guest's current node is known to
// have.
func (k *check) local(subject Subject, format string, args ...any) {
	if !k.atHome() {
		k.addUnknown(subject, format, args...)
	}
}
