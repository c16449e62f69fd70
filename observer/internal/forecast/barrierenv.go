package forecast

import (
	"encoding/json"
	"fmt"
	"strconv"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/node/barrier"
	"pveha/node/barrier/seal"
)

// barrierEnv shows a sync barrier the observed cluster as if all nodes ran the pve-ha-go daemons. What the sync barrier writes
// to the cluster stays in memory.
type barrierEnv struct {
	node   string
	boot   string
	sample *Sample
	own    *ha.LRMStatus
	files  map[string][]byte
	values map[string][]byte    // of this node in the status store
	fenced map[string]ha.Fenced // by the simulated master
	disk   Disk
	words  int

	keptRecord bool // a pve-ha-go LRM would have its record of contacts, because the node has not crashed
	noQuorum   bool // the sample has only the members and the time
}

var _ barrier.Env = (*barrierEnv)(nil)

// reportVersion is that of the guest report of every other node. It never changes, so no join seems to roll back a list.
const reportVersion = 1

// noGuests marks a status as that of an LRM that lists its guests.
var noGuests = map[ha.SID]ha.Presence{}

func (e *barrierEnv) Now() ha.Epoch         { return e.sample.Wall }
func (e *barrierEnv) Monotonic() ha.Instant { return e.sample.At }

func (e *barrierEnv) NewWord() string {
	e.words++
	return strconv.Itoa(e.words)
}

func (e *barrierEnv) ClusterMembers() (store.Members, error) {
	members := store.Members{Node: e.node, Version: e.sample.Version.Changes, Nodes: map[string]store.Member{}}
	if e.noQuorum {
		members.Cluster = &store.Cluster{}
	}
	for node, member := range e.sample.Members {
		members.Nodes[node] = store.Member{Online: member.Online}
	}
	return members, nil
}

func (e *barrierEnv) StoreStart() (int64, error) { return e.sample.Version.Start, nil }

func (e *barrierEnv) Corosync() (hacfg.Corosync, error) { return e.sample.Fencing.Corosync, nil }

func (e *barrierEnv) Read(name string) ([]byte, error) {
	if name == store.FenceOptionsFile && e.sample.Fencing.StartAlone {
		return []byte("start-alone: 1\n"), nil
	}
	return e.files[name], nil
}

func (e *barrierEnv) Write(name string, text []byte) error {
	e.files[name] = text
	return nil
}

func (e *barrierEnv) ReadManagerStatus() (*ha.ManagerStatus, error) {
	status := *e.sample.Status
	status.Fenced = e.fenced
	return &status, nil
}

// ReadLRMStatus lets another node answer the sync barrier whenever its Perl LRM is running. A node that returns to be
// fenced answers too, although its Perl LRM is silent.
func (e *barrierEnv) ReadLRMStatus(node string) (*ha.LRMStatus, error) {
	if node == e.node {
		return e.own, nil
	}
	perl := e.sample.lrm(node)
	status := nativeStatus(perl, e.sample.Policy)
	status.WatchdogClosed = !keptLock(perl)
	isRunning := !hasEnded(perl) && e.sample.Wall.Sub(perl.Timestamp) <= recentStatus
	if e.sample.online(node) && (isRunning || e.sample.Status.NodeStatus[node] == ha.NodeFence) {
		status.Answer.Echo = e.own.Answer.Echo
		e.addAbsences(&status.Answer)
	}
	return status, nil
}

// addAbsences adds what a node knows of the offline ones if the cluster has kept running without the observer's node.
// Otherwise it is assumed to have seen what this node has.
func (e *barrierEnv) addAbsences(answer *ha.Answer) {
	s := e.sample
	if !s.runsWithout(e.node) {
		answer.Contacts = e.own.Answer.Contacts
		return
	}
	answer.Contacts = map[string]ha.Contact{}
	for node := range s.Members {
		if !s.online(node) {
			down := s.Wall.Sub(s.lrm(node).Timestamp) >= barrier.SelfFenceTimeout
			answer.Contacts[node] = ha.Contact{Down: down, Quorate: true, Report: reportVersion}
		}
	}
}

// ReadValue returns the guest report of a node, in the form of the protocol.
func (e *barrierEnv) ReadValue(node, key string) ([]byte, error) {
	if node == e.node {
		return e.values[key], nil
	}
	return fmt.Appendf(nil, `{"reports":{%q:{"version":%d}}}`, node, reportVersion), nil
}

func (e *barrierEnv) SetValue(key string, value []byte) error {
	e.values[key] = value
	return nil
}

func (e *barrierEnv) LoadLocal(name string) ([]byte, error) {
	if name == seal.CleanBootFile && e.keptRecord {
		return []byte(e.boot), nil
	}
	return e.disk.LoadLocal(filePrefix + name)
}

// TakeLocal returns the saved record of contacts as if it had just been handed over.
func (e *barrierEnv) TakeLocal(name string) ([]byte, error) {
	text, err := e.LoadLocal(name)
	if text == nil || !e.keptRecord || name != seal.File {
		return nil, err
	}
	var saved seal.Handover
	if err := json.Unmarshal(text, &saved); err != nil {
		return nil, err
	}
	return seal.Handover{Boot: e.boot, Stopped: e.Monotonic(), Contacts: saved.Contacts}.Encode(), nil
}

func (e *barrierEnv) SaveLocal(name string, text []byte) { e.disk.SaveLocal(filePrefix+name, text) }

// The observer sees no lock, and logs nothing for a daemon that does not exist.

func (*barrierEnv) AgentLockStamp(string) (ha.Epoch, error) { return 0, nil }
func (*barrierEnv) Log(ha.Entry)                            {}
func (*barrierEnv) Poll()                                   {}
