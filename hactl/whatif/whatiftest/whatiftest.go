// Package whatiftest builds the model for predictions from the environment of a CRM, for tests whose cluster has no store.
package whatiftest

import (
	"time"

	"pveha/crm/feasible"
	"pveha/crm/nodestate"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/node/hang"
)

// Env is the environment of a CRM.
type Env interface {
	whatif.Source
	Now() ha.Epoch
	NodeName() string
	Quorate() bool
	Members() (map[string]nodestate.Member, error)
	ReadManagerStatus() (*ha.ManagerStatus, error)
	ReadLRMStatus(node string) (*ha.LRMStatus, error)
}

// Take returns the model of the cluster that a CRM sees.
func Take(env Env, faults ...hang.Fault) (*whatif.Model, error) {
	s := &snapshot.Snapshot{
		Node: env.NodeName(), Now: time.Unix(int64(env.Now()), 0), Quorate: env.Quorate(), StoreFaults: faults,
		Online: map[string]bool{}, LRMs: map[string]*ha.LRMStatus{}, Lags: map[string]feasible.Lag{},
	}
	members, err := env.Members()
	if err != nil {
		return nil, err
	}
	for node, m := range members {
		s.Online[node] = m.Online
	}
	if s.Manager, err = env.ReadManagerStatus(); err != nil {
		return nil, err
	}
	for _, node := range s.KnownNodes() {
		if s.LRMs[node], err = env.ReadLRMStatus(node); err != nil {
			s.Unread = append(s.Unread, snapshot.Unread{Name: store.LRMStatusFile(node), Err: err})
		}
		if usage, ok := env.(feasible.Source); ok && s.Online[node] && s.HasOldStatus(node) {
			s.Lags[node] = feasible.New(usage).Lag(node)
		}
	}
	return whatif.New(s, env)
}
