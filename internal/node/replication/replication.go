// Package replication reads the state of the storage replication jobs that run on this node.
package replication

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"

	"pveha/internal/ha"
)

// StateFile is written by pve-guest-common, ReplicationState.pm.
const StateFile = "/var/lib/pve-manager/pve-replication-state.json"

// jobState is an entry of that file. Perl may write a number as a string.
type jobState struct {
	LastSync  json.Number `json:"last_sync"`
	FailCount json.Number `json:"fail_count"`
	PID       json.Number `json:"pid"` // while it runs
	Error     string      `json:"error"`
}

// Read returns the content of a state file in the form of [ha.Conditions.Replicas]. An empty file counts as missing.
func Read(path string) (map[string]map[string]ha.Replica, error) {
	raw, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	if len(raw) == 0 {
		return nil, fmt.Errorf("%s is empty: %w", path, os.ErrNotExist)
	}
	var states map[string]map[string]jobState
	if err := json.Unmarshal(raw, &states); err != nil {
		return nil, fmt.Errorf("%s is not understood: %w", path, err)
	}
	all := make(map[string]map[string]ha.Replica, len(states))
	for guest, jobs := range states {
		all[guest] = map[string]ha.Replica{}
		for key, state := range jobs {
			if target, ok := strings.CutPrefix(key, "local/"); ok {
				all[guest][target] = state.replica()
			}
		}
	}
	return all, nil
}

func (s jobState) replica() ha.Replica {
	lastSync, _ := s.LastSync.Int64() // 0 if it is absent
	failures, _ := s.FailCount.Int64()
	return ha.Replica{
		Error: fmt.Sprintf("%.200s", strings.TrimSpace(s.Error)), Failures: int(failures), LastSync: ha.Epoch(lastSync), Running: s.PID != "",
	}
}
