package ceph

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// While Proxmox VE restarts Ceph's daemons one by one, it holds a key with this prefix. It
// ignores a key that is older than the lifetime, or that it cannot decode.
const (
	restartLockPrefix   = "pve/ceph-bulk-restart/lock/"
	restartLockLifetime = 4 * time.Hour
)

// restartLocks is the output of 'ceph config-key dump' for that prefix.
type restartLocks map[string]string

type restartLock struct {
	Host  string `json:"host"`
	Taken int64  `json:"timestamp"`
}

func (l *restartLocks) complete() bool {
	return *l != nil
}

func (l *restartLocks) refusals(now time.Time) []string {
	var refusals []string
	for _, key := range slices.Sorted(maps.Keys(*l)) {
		var lock restartLock
		err := json.Unmarshal([]byte((*l)[key]), &lock)
		held := err == nil && now.Sub(time.Unix(lock.Taken, 0)) < restartLockLifetime
		if held {
			scope := strings.TrimPrefix(key, restartLockPrefix)
			refusals = append(refusals, fmt.Sprintf("Proxmox VE is restarting Ceph daemons (%s, started on %s)", scope, lock.Host))
		}
	}
	return refusals
}
