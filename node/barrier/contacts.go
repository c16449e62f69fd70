package barrier

import (
	"encoding/json"
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/store"
)

// Each LRM keeps a record of its last contact with every other node. The record is on the local disk, so it outlasts
// restarts and boots, and no join can roll it back. It is written only when the membership changes. evidence.go
// draws the conclusions.
//
// The record is only as good as the watch behind it. Whatever may hide a contact therefore discards it: a stopped
// or suspended LRM, and a node that pmxcfs has met before the LRM started.

// contactsFile has the record on the local disk.
const contactsFile = "contacts.json"

// contact is what this node knows about its last contact with another one.
type contact struct {
	Online bool `json:"online,omitempty"`
	// Met means that the node has been a member since pmxcfs started, which therefore knows its address.
	Met bool `json:"met,omitempty"`
	// Since is when the node may last have left. It is kept when the node returns.
	Since ha.Epoch `json:"since"`
	// Evidence holds for the guest report with the version Report, and ends when the node is seen again.
	Evidence ha.Evidence `json:"evidence,omitempty"`
	Report   int64       `json:"report,omitempty"`
	// Witnesses have been members at the last contact and ever since.
	Witnesses []string `json:"witnesses,omitempty"`
	// Inherited are the witnesses at the end of the previous boot, if the node has not been met in this one.
	Inherited []string `json:"inherited,omitempty"`
}

// contacts is the record. Its times are from the monotonic clock of the boot that it names.
type contacts struct {
	Boot    string             `json:"boot"`
	Version int64              `json:"version"` // of the membership
	Nodes   map[string]contact `json:"nodes"`
	// QuorateSince is the start of the current period of quorum, or 0 without quorum.
	QuorateSince ha.Epoch `json:"quorate_since,omitempty"`
	// Stopped is when the LRM exited while its node stayed up. It is 0 if the LRM has watched until the node went down.
	Stopped ha.Epoch `json:"stopped,omitempty"`

	looked  ha.Epoch // when the membership was last read
	unsaved bool
}

// resume returns what remains valid of a saved record when an LRM starts.
func (c contacts) resume(boot string, members store.Members, now ha.Epoch) contacts {
	sameBoot, stopped := c.Boot == boot, c.Stopped != 0
	if sameBoot && stopped {
		c.looked = c.Stopped
		c.Stopped = 0
		c.unsaved = true
		return c
	}
	fresh := newContacts(boot, members, now)
	if sameBoot || stopped { // the node may have voted for any length of time without its LRM
		return fresh
	}
	for node, earlier := range c.Nodes {
		if next, known := fresh.Nodes[node]; known && !next.Met {
			next.Evidence, next.Report, next.Inherited = earlier.Evidence, earlier.Report, earlier.Witnesses
			fresh.Nodes[node] = next
		}
	}
	return fresh
}

// newContacts returns a record that begins now.
func newContacts(boot string, members store.Members, now ha.Epoch) contacts {
	c := contacts{Boot: boot, Version: members.Version, Nodes: map[string]contact{}, looked: now, unsaved: true}
	for node, m := range members.Nodes {
		c.Nodes[node] = contact{Met: m.IP != "", Since: now}
	}
	return c
}

// observe updates the record with the current membership.
func (c *contacts) observe(members store.Members, now ha.Epoch) {
	if now-c.looked >= minRejoinTime {
		*c = newContacts(c.Boot, members, now)
	}
	c.looked = now
	if c.matches(members) {
		return
	}
	restarted := c.pmxcfsHasRestarted(members)
	missedChange := restarted || !c.accountsFor(members)
	online := slices.DeleteFunc(slices.Sorted(maps.Keys(members.Nodes)), func(node string) bool { return !members.Nodes[node].Online })
	nodes := make(map[string]contact, len(members.Nodes))
	for node, m := range members.Nodes {
		next, known := c.Nodes[node]
		left := next.Online && !m.Online
		mayHaveBeenMet := m.IP != "" || restarted
		mayHaveLeftUnseen := missedChange && mayHaveBeenMet
		if !known || left || mayHaveLeftUnseen {
			next.Since = now
		}
		switch {
		case m.Online:
			next = contact{Since: next.Since, Witnesses: online}
		case mayHaveLeftUnseen:
			next.Witnesses, next.Inherited = nil, nil
		default:
			next.Witnesses = slices.DeleteFunc(slices.Clone(next.Witnesses), func(w string) bool { return !members.Nodes[w].Online })
		}
		next.Online, next.Met = m.Online, m.IP != ""
		nodes[node] = next
	}
	c.Nodes = nodes
	c.Version = members.Version
	c.unsaved = true
	if !members.Quorate() || restarted {
		c.QuorateSince = 0
	}
	if members.Quorate() && c.QuorateSince == 0 {
		c.QuorateSince = now
	}
}

// matches reports whether the membership is as it was at the last look.
func (c *contacts) matches(members store.Members) bool {
	sameNodes := maps.EqualFunc(c.Nodes, members.Nodes, func(last contact, m store.Member) bool {
		return last.Online == m.Online && last.Met == (m.IP != "")
	})
	return sameNodes && c.Version == members.Version && members.Quorate() == (c.QuorateSince != 0)
}

// pmxcfsHasRestarted reports whether pmxcfs has lost its counter or an address. corosync has voted meanwhile, for
// nodes that this one could not see.
func (c *contacts) pmxcfsHasRestarted(members store.Members) bool {
	for node, m := range members.Nodes {
		if c.Nodes[node].Met && m.IP == "" {
			return true
		}
	}
	return members.Version < c.Version
}

// accountsFor reports whether the visible differences explain the version of the membership. pmxcfs counts each new
// membership, and each address that it learns. A node that has come and gone has caused two memberships.
func (c *contacts) accountsFor(members store.Members) bool {
	var memberships, addresses int64
	for node, m := range members.Nodes {
		if m.Online != c.Nodes[node].Online {
			memberships = 1
		}
		if m.IP != "" && !c.Nodes[node].Met {
			addresses++
		}
	}
	return members.Version-c.Version <= memberships+addresses
}

// note records evidence about an offline node.
func (c *contacts) note(node string, evidence ha.Evidence, report int64) {
	next := c.Nodes[node]
	if next.Evidence == evidence && next.Report == report {
		return
	}
	next.Evidence, next.Report = evidence, report
	c.Nodes[node] = next
	c.unsaved = true
}

// WatchMembers keeps the record of contacts up to date while the node has no quorum, and the daemon has no other use
// for the barrier.
func (b *Barrier) WatchMembers() {
	if !b.invalidated.Load() {
		return
	}
	if members, err := b.env.ClusterMembers(); err == nil {
		b.observeMembers(members)
		b.saveContacts()
	}
}

// StopWatching must be called when the LRM exits and its node stays up.
func (b *Barrier) StopWatching() {
	b.contacts.Stopped = b.contacts.looked
	b.contacts.unsaved = true
	b.saveContacts()
}

func (b *Barrier) observeMembers(members store.Members) {
	if len(members.Nodes) == 0 {
		return // a single node, or pmxcfs has not reached corosync yet
	}
	now := b.env.Monotonic()
	if b.contacts.Nodes == nil {
		b.contacts = b.loadContacts(members, now)
	}
	b.contacts.observe(members, now)
}

// keepsContacts reports whether this daemon has its record on the disk. A CRM gets the conclusions from the LRMs.
func (b *Barrier) keepsContacts() bool { return b.daemon == lrmDaemon }

func (b *Barrier) loadContacts(members store.Members, now ha.Epoch) contacts {
	if !b.keepsContacts() {
		return newContacts(b.boot, members, now)
	}
	var saved contacts
	text, err := b.env.LoadLocal(contactsFile)
	if err == nil && text != nil {
		err = json.Unmarshal(text, &saved)
	}
	if err != nil {
		b.reports.warn("ignoring %s, so starts may wait longer for absent nodes - %v", contactsFile, err)
	}
	if err != nil || saved.Nodes == nil {
		return newContacts(b.boot, members, now)
	}
	return saved.resume(b.boot, members, now)
}

func (b *Barrier) saveContacts() {
	if !b.keepsContacts() || !b.contacts.unsaved || b.contacts.Nodes == nil {
		return
	}
	b.contacts.unsaved = false
	text, _ := json.Marshal(b.contacts) // it has only strings and numbers
	b.env.SaveLocal(contactsFile, text)
}
