package admin

import (
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/etcd/internal/etcdstore"
	"pveha/internal/ha"
	"pveha/internal/safety"
	"pveha/internal/store"
)

// Fresh is what a new cluster begins with.
type Fresh struct {
	Files     map[string][]byte
	Recovered []ha.SID // the services of the other machines, sorted
	Disarmed  bool
}

// Fresh returns the files for a new cluster whose first node is founder. The administrator must have
// confirmed that all other machines are off.
//
// The configuration and the owners are kept. Locks, self-fencing timeouts, protection flags, commands and
// results of the old cluster are discarded. The services of the other nodes get the state that they would
// have after a fencing, so the master places them by the rules. A disarmed cluster stays disarmed, because
// its services may have been started manually on any node.
func (b Backup) Fresh(founder string) (Fresh, error) {
	old := &ha.ManagerStatus{}
	if raw := b.Files[store.ManagerStatusFile]; len(raw) > 0 {
		var err error
		if old, err = ha.ParseManagerStatus(store.ManagerStatusFile, raw); err != nil {
			return Fresh{}, fmt.Errorf("cannot determine whether HA was disarmed: %w", err)
		}
	}
	status := &ha.ManagerStatus{Proofs: &ha.Proofs{}, NodeStatus: map[string]ha.NodeState{}, ServiceStatus: map[ha.SID]*ha.ServiceStatus{}}
	fresh := Fresh{Files: map[string][]byte{}, Disarmed: old.Disarm != nil}
	status.Disarm = old.Disarm
	resources, _ := hacfg.ParseResources(store.ResourcesFile, b.Files[store.ResourcesFile]) // the master reports its problems
	managed := map[string]ha.SID{}
	for sid, r := range resources.ByID {
		if r.State != ha.RequestIgnored {
			managed[sid.Name()] = sid
		}
	}
	for file, data := range b.Files {
		node, name, isOwner := etcdstore.Owner(file)
		switch sid := managed[name]; {
		case !isOwner && isTransient(file):
			continue
		case !isOwner:
		case sid == "": // no master moves it, and its node may never return
			file = strings.Replace(file, "nodes/"+node, "nodes/"+founder, 1)
		case node != founder && !fresh.Disarmed:
			status.ServiceStatus[sid] = &ha.ServiceStatus{State: ha.Recovery, Node: node, UID: rand.Text()}
			safety.ProtectStopped(status.ServiceStatus[sid])
		}
		fresh.Files[file] = data
	}
	fresh.Files[store.ManagerStatusFile], fresh.Recovered = status.Encode(), slices.Sorted(maps.Keys(status.ServiceStatus))
	return fresh, nil
}

// isTransient reports whether a file is valid only for the daemons that wrote it.
func isTransient(file string) bool {
	return strings.HasPrefix(file, "nodes/") || strings.HasPrefix(file, store.ConfirmedFile("")) ||
		file == store.CommandsFile || file == store.BarrierFile
}
