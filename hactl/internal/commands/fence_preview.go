package commands

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/hactl/cmdline"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/platform"
)

// confirmationPreview describes which services a fencing confirmation recovers, and the consequences of a
// false one. It is the output of "fence confirm --dry-run".
type confirmationPreview struct {
	Node      string             `json:"node"`
	Recovered []recoveredService `json:"recovered"`
	Staying   []stayingService   `json:"staying"`
	Disarmed  bool               `json:"disarmed,omitempty"` // nothing is recovered until HA is armed again
	// NotYet says why the confirmation itself would be refused at the moment. It is the last warning too.
	NotYet string `json:"not_yet,omitempty"`
	// Warnings are whole paragraphs. The first introduces the lists of services.
	Warnings []string `json:"warnings"`
}

type recoveredService struct {
	SID   ha.SID `json:"sid"`
	State string `json:"state"`
}

type stayingService struct {
	SID    ha.SID `json:"sid"`
	Reason string `json:"reason"`
}

func previewConfirmation(s *snapshot.Snapshot, node string, c hacfg.Corosync) confirmationPreview {
	p := confirmationPreview{Node: node, Disarmed: s.IsDisarmed(), Warnings: confirmationWarnings(s, node, c)}
	for _, l := range stuckOn(s, node) {
		if why := staysOnLostNode(s, l); why != "" {
			p.Staying = append(p.Staying, stayingService{l.SID, why})
		} else {
			p.Recovered = append(p.Recovered, recoveredService{l.SID, l.State})
		}
	}
	for _, l := range heldBy(s, node) {
		p.Recovered = append(p.Recovered, recoveredService{l.SID, "waits on " + l.Status.Node})
	}
	return p
}

// postpone notes that the confirmation has to wait for the successor of a lost master.
func (p *confirmationPreview) postpone(master string) {
	p.NotYet = fmt.Sprintf("The master on %s is lost. You can confirm as soon as another node has taken over, which takes up to two minutes.", master)
	p.Warnings = append(p.Warnings, p.NotYet)
}

func confirmationWarnings(s *snapshot.Snapshot, node string, c hacfg.Corosync) []string {
	warnings := []string{
		fmt.Sprintf("Node '%s' is not a member of the cluster. That does not prove that it is off.", node),
		platform.Text("If the node still runs one of these {guests}, the {guest} will run twice and destroy its {disks}." +
			" Cut the power of the node first, or see for yourself that it is off."),
	}
	if s.Awaited(node) {
		warnings = append(warnings,
			fmt.Sprintf("Node '%s' may have continued alone and have newer files. The cluster will use the files of this side."+
				" What that node did alone may be lost, or may come back and replace the changes of this side when it returns.", node),
			platform.Text("That includes {guests} that were created, removed or moved, disks and snapshots in their configurations,"+
				" and HA settings. A {guest} on replicated storage starts from the last replica that this side has received."+
				" If that node was the last one to run, it is better to start it instead."))
	}
	if s.Awaited(node) || othersMayHaveQuorum(s, c) {
		warnings = append(warnings, platform.Sprintf("Keep node '%s' off until it can reach this node again. If it boots while the"+
			" network between them is down, it can get quorum and run the same {guests}.", node))
	}
	return warnings
}

// othersMayHaveQuorum reports whether the offline nodes can have quorum by themselves. A QDevice may vote for them.
func othersMayHaveQuorum(s *snapshot.Snapshot, c hacfg.Corosync) bool {
	votes, needed := c.Quorum(func(node string) bool { return !s.Online[node] }, slices.Collect(maps.Keys(s.Online)))
	split, _ := c.Split()
	return !c.Agreed() && (votes >= needed || split != "")
}

// text formats the preview for display.
func (p confirmationPreview) text() string {
	var recovered, staying []string
	for _, service := range p.Recovered {
		recovered = append(recovered, fmt.Sprintf("%s (%s)", service.SID, service.State))
	}
	for _, service := range p.Staying {
		staying = append(staying, fmt.Sprintf("%s (%s)", service.SID, service.Reason))
	}
	if recovered == nil {
		recovered = []string{"none now, but any that is added on this node later"}
	}
	title := "These services will be recovered on other nodes"
	if p.Disarmed {
		title += ", once HA is armed again"
	}
	var b strings.Builder
	fmt.Fprintln(&b, p.Warnings[0])
	cmdline.Section(&b, title, recovered, 0)
	cmdline.Section(&b, "These stay", staying, 0)
	fmt.Fprintln(&b)
	for _, warning := range p.Warnings[1:] {
		fmt.Fprintln(&b, cmdline.Fill("", "", warning, cmdline.Columns))
	}
	return b.String()
}
