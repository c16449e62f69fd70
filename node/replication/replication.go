// Package replication reads the state of the storage replication jobs that run on this node.
package replication

import (
	"bytes"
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
	Error     string      `json:"error"`
	// PID and StartTime identify the process of a run. They stay in the file if that process is killed.
	PID       json.Number `json:"pid"`
	StartTime json.Number `json:"ptime"`
}

// Read returns the content of a state file as [ha.Conditions.Replicas]. It sets [ha.Conditions.ReplicationFault]
// instead if the file is no JSON object, because Proxmox VE then runs no job (ReplicationState.pm, read_state). After an
// error nothing is known. An empty file counts as missing.
func Read(path string) (ha.Conditions, error) {
	raw, err := os.ReadFile(path)
	if err != nil {
		return ha.Conditions{}, err
	}
	if len(raw) == 0 {
		return ha.Conditions{}, fmt.Errorf("%s is empty: %w", path, os.ErrNotExist)
	}
	if raw[0] != '{' || !json.Valid(raw) {
		return ha.Conditions{ReplicationFault: StateFile + " is damaged"}, nil
	}
	var states map[string]map[string]jobState
	if err := json.Unmarshal(raw, &states); err != nil {
		return ha.Conditions{}, fmt.Errorf("%s is not understood: %w", path, err)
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
	return ha.Conditions{Replicas: all}, nil
}

func (s jobState) replica() ha.Replica {
	lastSync, _ := s.LastSync.Int64() // 0 if it is absent
	failures, _ := s.FailCount.Int64()
	return ha.Replica{
		Error: fmt.Sprintf("%.200s", strings.TrimSpace(s.Error)), Failures: int(failures), LastSync: ha.Epoch(lastSync), Running: s.running(),
	}
}

// The fields of /proc/PID/stat, counted from the one after the name of the program.
const (
	statState     = 0
	statStartTime = 19
)

// running reports whether the process of a run exists, and is not a later one with the same ID.
func (s jobState) running() bool {
	pid, err := s.PID.Int64()
	if err != nil {
		return false
	}
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return false
	}
	fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	return len(fields) > statStartTime && fields[statState] != "Z" && fields[statStartTime] == s.StartTime.String()
}
