package perlcrm

import (
	"errors"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/internal/ha"
)

// readOnlyEnv is an environment that refuses every change.
type readOnlyEnv struct {
	Env
	notes []string // warnings and errors
}

var errReadOnly = errors.New("an explanation changes nothing")

// Log keeps warnings and errors of the scheduler for the explanation.
func (o *readOnlyEnv) Log(e ha.Entry) {
	if e.Level == ha.LevelWarning || e.Level == ha.LevelErr {
		o.notes = append(o.notes, e.Text)
	}
}

func (o *readOnlyEnv) WriteManagerStatus(*ha.ManagerStatus) error    { return errReadOnly }
func (o *readOnlyEnv) TakeCommands() (string, error)                 { return "", errReadOnly }
func (o *readOnlyEnv) UpdateServices(map[ha.SID]ServiceChange) error { return errReadOnly }
func (o *readOnlyEnv) WriteRules(*hacfg.Rules) error                 { return errReadOnly }
func (o *readOnlyEnv) DeleteGroups() error                           { return errReadOnly }
func (o *readOnlyEnv) Current() bool                                 { return true } // the proof would be a write
func (o *readOnlyEnv) Confirm(string, ha.Confirmation) error         { return errReadOnly }
func (o *readOnlyEnv) ManagerLock() bool                             { return false }
func (o *readOnlyEnv) ReleaseManagerLock() bool                      { return false }
func (o *readOnlyEnv) ManagerLockKept() bool                         { return false }
func (o *readOnlyEnv) AgentLock(string) bool                         { return false }
func (o *readOnlyEnv) ReturnAgentLock(string) bool                   { return false }
func (o *readOnlyEnv) OpenWatchdog() (ha.Watchdog, error)            { return nil, errReadOnly }

func (o *readOnlyEnv) RemoveLocks(ha.SID, []string, string) (string, error) { return "", errReadOnly }
func (o *readOnlyEnv) Steal(ha.SID, string, string) error                   { return errReadOnly }

func (o *readOnlyEnv) BreakAgentLock(string, ha.Epoch) bool { return false }
func (o *readOnlyEnv) BreakManagerLock(ha.Epoch) bool       { return false }
func (o *readOnlyEnv) TakeoverLock() bool                   { return false }
func (o *readOnlyEnv) ReleaseTakeoverLock()                 {}
func (o *readOnlyEnv) StartAgent(fence.Call) fence.Run      { return fence.Answered{Err: errReadOnly} }
