package cluster

import (
	"errors"
	"slices"

	"pveha/internal/ha"
)

// localHost implements lrm.Host.
type localHost struct{ node *Node }

func (h localHost) CheckWatchdog() error {
	if h.node.Mux.Resetting || h.node.LacksMux() {
		return errNoMux
	}
	return nil
}

func (h localHost) CheckCRM() error {
	if h.node.CRM == nil || h.node.CRM.Dead() {
		return errors.New("its CRM does not run")
	}
	return nil
}

func (h localHost) MayStillAct(sid ha.SID) bool {
	return slices.ContainsFunc(h.node.TaskLog, func(t *Task) bool { return t.SID == sid && t.Running() })
}
