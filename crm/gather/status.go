// Package gather reads the inputs of package decide. It changes nothing in the cluster.
package gather

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/crm/decide"
	"pveha/crm/nodestate"
	"pveha/internal/ha"
	"pveha/internal/release"
)

// StatusReader reads the manager status.
type StatusReader interface {
	ReadManagerStatus() (*ha.ManagerStatus, error)
}

// Status reads the manager status, and fails if the master cannot safely continue from it. With a
// disarm record of an unknown form, it could only arm HA or guess the mode.
func Status(store StatusReader) (*ha.ManagerStatus, error) {
	status, err := store.ReadManagerStatus()
	if err == nil && status.Extra["disarm"] != nil {
		return nil, &ha.StatusError{File: "ha/manager_status", Err: fmt.Errorf("the key 'disarm' has an unknown form: %.200s", status.Extra["disarm"])}
	}
	return status, err
}

// LRMReader reads the status of LRMs.
type LRMReader interface {
	Now() ha.Epoch
	Monotonic() ha.Instant
	ReadLRMStatus(node string) (*ha.LRMStatus, error)
}

// LRMs reads the LRMs of the nodes that have a state or are online.
// If a file is corrupt, no service moves to that node, and the results of its commands are not known: read
// is called after each file, with that problem or nil. An error means that the file system is away.
func LRMs(src LRMReader, states nodestate.States, members map[string]nodestate.Member, read func(problem *ha.Entry)) (map[string]nodestate.Reading, error) {
	nodes := states.Nodes()
	for _, node := range slices.Sorted(maps.Keys(members)) {
		if _, known := states[node]; !known && members[node].Online {
			nodes = append(nodes, node)
		}
	}
	readings := make(map[string]nodestate.Reading, len(nodes))
	for _, node := range nodes {
		status, err := src.ReadLRMStatus(node)
		if _, damaged := errors.AsType[*ha.StatusError](err); damaged {
			readings[node] = nodestate.Reading{}
			read(DamagedLRM(node, err))
			continue
		} else if err != nil {
			return nil, err
		}
		readings[node] = nodestate.Reading{Status: status, At: src.Monotonic(), Wall: src.Now()}
		read(nil)
	}
	return readings, nil
}

// DamagedLRM returns the line for the log about a corrupt status of an LRM.
func DamagedLRM(node string, err error) *ha.Entry {
	advice := "restart its LRM, or remove the file if the node is gone"
	if node == "" || strings.Contains(node, "/") {
		advice = "it is not a valid node name, and is forgotten after an hour"
	}
	return &ha.Entry{Level: ha.LevelErr, Node: node, Text: fmt.Sprintf("node '%s' gets no new services, and the results of its commands cannot be read: %v - %s", node, err, advice)}
}

// ReleaseReader reads which packages a node has.
type ReleaseReader interface {
	NodeRelease(node string) (release.Node, error)
}

// Releases reads what is known of the packages of the nodes in a status.
func Releases(src ReleaseReader, status *ha.ManagerStatus) decide.Releases {
	nodes := release.Cluster{}
	for _, node := range nodestate.States(status.NodeStatus).Nodes() {
		packages, err := src.NodeRelease(node)
		if err != nil {
			return decide.Releases{Err: err}
		}
		nodes[node] = packages
	}
	return decide.Releases{Nodes: nodes}
}
