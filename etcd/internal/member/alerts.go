package member

import (
	"fmt"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/node/notify"
)

// alertTemplate and alert are the same as in the notifications of the LRM.
const alertTemplate = "pve-ha-go-health"

type alert struct {
	Subject string `json:"subject"`
	Text    string `json:"text"`
	Node    string `json:"node"`
}

// alerter sends a notification when the condition of a member has changed. Every machine follows all members,
// but only one sends: see [sender].
type alerter struct {
	local string
	send  func(notify.Message)
	// By machine, the result of [faults]:
	previous map[string]string // at the last observation
	reported map[string]string
}

func newAlerter(local string, send func(notify.Message)) *alerter {
	return &alerter{local: local, send: send, previous: map[string]string{}, reported: map[string]string{}}
}

// observe reports the changes that it sees for the second time in a row.
func (a *alerter) observe(members []hacfg.StoreMember) {
	for _, m := range members {
		if m.State == "" {
			continue
		}
		current := faults(m)
		stable := current == a.previous[m.Name]
		a.previous[m.Name] = current
		if !stable || current == a.reported[m.Name] {
			continue
		}
		a.reported[m.Name] = current
		if sender(members, m.Name) == a.local {
			a.send(message(m))
		}
	}
}

// sender returns the machine that reports on a member. If possible, that is another node whose disk is not
// full, because mail needs disk space and a witness may have no hook.
func sender(members []hacfg.StoreMember, affected string) string {
	for _, m := range members {
		if m.Name != affected && !m.Witness && m.Disk != hacfg.DiskFull {
			return m.Name
		}
	}
	return members[0].Name
}

// faults describes what is wrong with a member, or returns "".
func faults(m hacfg.StoreMember) string {
	var all []string
	if m.Failed() {
		all = append(all, "is "+string(m.State))
	}
	if m.LacksSpace() {
		all = append(all, fmt.Sprintf("has a %s disk", m.Disk))
	}
	return strings.Join(all, " and ")
}

func message(m hacfg.StoreMember) notify.Message {
	severity, condition := "warning", faults(m)
	text := "A member that cannot write stops voting. Free some space for /var/lib/pve-ha-etcd on that machine."
	switch {
	case m.Failed():
		severity = "error"
		text = "The cluster lacks its vote, so the next failure or shutdown may cost the quorum. See 'ha-manager doctor'."
	case condition == "":
		severity, condition = "info", "is healthy again"
		text = "It votes, and has enough disk space."
	}
	subject := fmt.Sprintf("the etcd member on '%s' %s", m.Name, condition)
	return notify.Message{
		Template: alertTemplate, Severity: severity, Data: alert{subject, text, m.Name},
		Fields: map[string]string{"type": "member", "hostname": m.Name}, Node: m.Name, Summary: subject,
	}
}
