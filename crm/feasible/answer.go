// Package feasible answers whether a guest can run on a node, and why not: by its storage,
// devices, networks and CPUs. It depends on the files and the status of pmxcfs, and knows nothing of
// rules or load. The answer is yes, no or unknown. Only a rule of [Refusals] gives a no, or
// the word of a node about a unit or an address. What is not understood is unknown.
package feasible

import (
	"cmp"
	"fmt"
	"slices"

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
	// Migration does the same while a VM runs. For a container it is a relocation.
	Migration
)

// Answer says whether a guest would start on a node. Scripts read its JSON form.
type Answer struct {
	Verdict Verdict  `json:"verdict"`
	Reasons []Reason `json:"reasons,omitempty"` // the worst first
	// NoReplica means that a job replicates disks of the guest, and none to this node.
	NoReplica bool `json:"no_replica,omitempty"`
}

// Reason is one thing that a guest needs. One with the verdict [Yes] is a reservation.
type Reason struct {
	Verdict Verdict `json:"verdict"`
	Subject Subject `json:"subject"`
	// Text is a clause that names neither guest nor node, so that many can share it. "It" is the
	// guest, "there" the node.
	Text string `json:"text"`
	// Rule is the name of the [Refusal] of a [No].
	Rule string `json:"rule,omitempty"`
	// Risk marks an [Unknown] that the files speak against. The master does not go by it, and a prediction
	// does not call the guest safe.
	Risk bool `json:"risk,omitempty"`
}

// Why returns the texts of the reasons that decide.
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

// Question is a guest, the node that has its configuration and its local disks, and a node to run it.
type Question struct {
	SID      ha.SID
	From, To string
	Way      Way
}

// check collects the reasons for one question.
type check struct {
	*Cluster
	Question
	guest     *config
	values    map[string]string // the settings with which it would run there
	reasons   []Reason
	noReplica bool
	// inactive has the storages that are enabled, and not known to be active.
	inactive []string
	// replicated is made by [check.replicates].
	replicated map[string]bool
}

// Ask answers a question. If To is From, the guest has what is local to that node.
func (c *Cluster) Ask(q Question) Answer {
	if q.SID.Guestless() {
		return c.askNode(q)
	}
	k := c.check(q)
	if k.guest.err != nil {
		k.doubt(Setting, "its configuration cannot be read: %v", k.guest.err)
		return k.answer()
	}
	k.settings()
	k.processor()
	if k.moves() {
		k.transfer()
	}
	return k.answer()
}

func (c *Cluster) check(q Question) *check {
	k := &check{Cluster: c, Question: q, guest: c.config(q.SID, q.From)}
	if q.Way == Migration && !k.isVM() {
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
	if len(k.reasons) == 0 {
		return Answer{Verdict: Yes, NoReplica: k.noReplica}
	}
	return Answer{Verdict: k.reasons[0].Verdict, Reasons: k.reasons, NoReplica: k.noReplica}
}

// Load reads the configuration of a guest from a node, for later questions that pretend it is on another.
func (c *Cluster) Load(sid ha.SID, node string) { c.config(sid, node) }

// Lock returns the lock in the configuration of a guest, such as "backup"; "" if there is none
// or the file cannot be read.
func (c *Cluster) Lock(sid ha.SID, node string) string { return c.config(sid, node).current["lock"] }

func (q Question) isVM() bool { return q.SID.Type() == "vm" }

func (q Question) atHome() bool { return q.From == q.To }

// moves reports whether the API moves the guest, and not the master alone.
func (q Question) moves() bool { return q.Way != Recovery && !q.atHome() }

// live reports whether the guest moves while it runs.
func (q Question) live() bool { return q.Way == Migration && !q.atHome() }

func (k *check) add(r Reason) {
	if !slices.Contains(k.reasons, r) {
		k.reasons = append(k.reasons, r)
	}
}

// doubt notes something that the files do not tell.
func (k *check) doubt(subject Subject, format string, args ...any) {
	k.add(Reason{Verdict: Unknown, Subject: subject, Text: fmt.Sprintf(format, args...)})
}

// risk notes something that they speak against, without a certain refusal.
func (k *check) risk(subject Subject, format string, args ...any) {
	k.add(Reason{Verdict: Unknown, Subject: subject, Text: fmt.Sprintf(format, args...), Risk: true})
}

// local notes something that only the guest's own node is known to have.
func (k *check) local(subject Subject, format string, args ...any) {
	if !k.atHome() {
		k.doubt(subject, format, args...)
	}
}
