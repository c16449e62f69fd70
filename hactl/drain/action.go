package drain

import (
	"pveha/hactl/drain/record"
	"pveha/internal/ha"
)

// Action is something that a step has decided to do. Each may fail or be repeated: the next survey shows what has become of it.
type Action interface{ isAction() }

// The actions.
type (
	// BeginTask starts a task of Proxmox VE.
	BeginTask struct{ record.Task }
	// QueueCommand queues a command for the master.
	QueueCommand struct{ ha.Command }
	// RequestState changes the requested state of a service.
	RequestState struct {
		SID   ha.SID
		State ha.RequestState
	}
	// SetNoout sets the flag noout on some OSDs.
	SetNoout struct{ OSDs []int }
	// ClearNoout clears it.
	ClearNoout struct{ OSDs []int }
	// BeginUpgrade starts the upgrade of the turn.
	BeginUpgrade struct{}
	// OrderReboot reboots the node of the turn. The record already says so, and no write may delay it after the last check.
	OrderReboot struct{}
	// Notify sends a notification.
	Notify struct{ Notice }
)

func (BeginTask) isAction()    {}
func (QueueCommand) isAction() {}
func (RequestState) isAction() {}
func (SetNoout) isAction()     {}
func (ClearNoout) isAction()   {}
func (BeginUpgrade) isAction() {}
func (OrderReboot) isAction()  {}
func (Notify) isAction()       {}
