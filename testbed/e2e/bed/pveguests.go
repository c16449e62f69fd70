package bed

import (
	"fmt"
	"slices"
	"time"
)

// guestsUnit is pve-guests.service of pve-manager 9.2.11. It starts after the LRM and stops before
// it, and knows nothing of maintenance. It is the last service to start and the first to stop, so
// its notes in the ledger say when its node was away.
const guestsUnit = `[Unit]
Description=PVE guests
After=pve-ha-crm.service pve-ha-lrm.service
[Service]
Type=oneshot
RemainAfterExit=yes
TimeoutSec=infinity
ExecStart=/usr/bin/pvesh create /nodes/localhost/startall
ExecStop=/usr/bin/pvesh create /nodes/localhost/stopall
`

// The notes of that service. They name the node in the place of a guest.
const (
	noteNodeUp   = "node-up"
	noteNodeDown = "node-down"
)

// Absence is the time from the beginning of a node's shutdown to the end of its next boot.
type Absence struct {
	Node  string
	From  time.Time
	Until time.Time // zero while the node is away
}

// Absences returns those of the nodes with [Layer.Pvesh], in the order of their beginnings.
func (l *Ledger) Absences() ([]Absence, error) {
	notes, err := l.Notes()
	var absences []Absence
	for _, n := range notes {
		open := slices.IndexFunc(absences, func(a Absence) bool { return a.Node == n.Node && a.Until.IsZero() })
		switch {
		case n.What == noteNodeDown:
			absences = append(absences, Absence{Node: n.Node, From: n.At})
		case n.What == noteNodeUp && open >= 0:
			absences[open].Until = n.At
		}
	}
	return absences, err
}

// Reboots returns the nodes in the order in which they were shut down. It fails if two were away at once.
func (l *Ledger) Reboots() ([]string, error) {
	absences, err := l.Absences()
	var nodes []string
	for i, a := range absences {
		if i > 0 && !absences[i-1].endedBefore(a.From) {
			return nil, fmt.Errorf("two nodes were away at once: %v and %v", absences[i-1], a)
		}
		nodes = append(nodes, a.Node)
	}
	return nodes, err
}

func (a Absence) endedBefore(t time.Time) bool { return !a.Until.IsZero() && a.Until.Before(t) }

func guestsOutsideHA(node string) []guestName {
	return slices.DeleteFunc(slices.Concat(guestsOn(node, "vm"), guestsOn(node, "ct")), guestName.managedByHA)
}

// startAll waits for quorum, and starts the guests that have onboot: API2/Nodes.pm.
func startAll(node string) error {
	for !quorate() {
		time.Sleep(100 * time.Millisecond)
	}
	if err := (&Ledger{dir: sharedInside}).note(noteNodeUp, node); err != nil {
		return err
	}
	for _, g := range guestsOutsideHA(node) {
		if g.properties(node)["onboot"] == "1" && !g.runs() {
			if err := g.startOn(node); err != nil {
				complain("%s: %v", g, err)
			}
		}
	}
	return nil
}

// stopAll stops the guests outside HA.
func stopAll(node string) error {
	if err := (&Ledger{dir: sharedInside}).note(noteNodeDown, node); err != nil {
		return err
	}
	for _, g := range guestsOutsideHA(node) {
		if err := (actionCall{action: "shutdown", guest: g}).carryOut(); err != nil {
			complain("%s: %v", g, err)
		}
	}
	return nil
}
