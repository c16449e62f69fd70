package crm

import (
	"pveha/crm/fencestate"
	"pveha/internal/ha"
	"pveha/internal/history"
)

// SuspensionNotice returns the notification with which a node reports a suspended fence device. It has the type of
// Proxmox's own notifications about fencing, so that it reaches the same people.
func SuspensionNotice(from string, s fencestate.Suspension) Notice {
	return Notice{Master: from, Type: "fencing", Subject: s.Subject(), Text: s.Text()}
}

// RecordSuspension adds a suspension to the history of each node that it concerns. That explains the boot of one that
// was hit by mistake.
func RecordSuspension(record history.Sink, by string, s fencestate.Suspension) {
	step := ha.FenceRecord{By: by, Device: s.Device, Step: ha.FenceSuspended, Time: s.Time, Error: s.Reason}
	for _, node := range append([]string{s.Node}, s.Reached...) {
		record.Record(history.Event{Kind: history.KindDevice, Node: node, Device: &step})
	}
}
