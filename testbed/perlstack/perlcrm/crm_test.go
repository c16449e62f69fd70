package perlcrm

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// damaged is a cluster with a file that no recording has. A round that gets past it calls what is not there.
type damaged struct {
	Env
	state  ha.NodeState
	lrmErr error
}

func (d damaged) NodeName() string                { return "node1" }
func (d damaged) Monotonic() ha.Instant           { return 0 }
func (d damaged) ManagerLock() bool               { return true }
func (d damaged) Scheduling() (scheduling, error) { return scheduling{Mode: modeBasic}, nil }
func (d damaged) Members() (map[string]member, error) {
	return map[string]member{"node1": {Online: true}}, nil
}
func (d damaged) ReadLRMStatus(string) (*ha.LRMStatus, error) { return &ha.LRMStatus{}, d.lrmErr }
func (d damaged) Log(ha.Entry)                                {}

func (d damaged) ReadManagerStatus() (*ha.ManagerStatus, error) {
	return &ha.ManagerStatus{NodeStatus: map[string]ha.NodeState{"node1": d.state}}, nil
}

func TestDamagedFileEndsEveryRound(t *testing.T) {
	for want, env := range map[string]damaged{
		"detected unknown node state 'levitating' of node 'node1'": {state: "levitating"},
		"not JSON": {state: ha.NodeOnline, lrmErr: &ha.StatusError{File: "lrm_status", Err: errors.New("not JSON")}},
	} {
		c := New(env, Config{})
		c.enter(ha.CRMMaster)
		require.ErrorContains(t, c.manager.round(), want)
	}
}
