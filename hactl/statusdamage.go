package hactl

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"pveha/internal/ha"
	"pveha/pmxcfsio"
)

// unknown is shown in place of what a damaged file would say.
const unknown = "unknown"

// damagedFile is a status file that cannot be parsed.
type damagedFile struct {
	File  string `json:"file"`
	Line  int    `json:"line"` // from 1
	Cause string `json:"cause"`
}

func (d damagedFile) String() string { return fmt.Sprintf("%s line %d (%s)", d.File, d.Line, d.Cause) }

// noteDamage keeps an error that is about the content of a status file, and reports whether it is.
func (s *clusterState) noteDamage(err error) bool {
	damage, is := errors.AsType[*ha.StatusError](err)
	if is {
		s.damaged = append(s.damaged, damage)
	}
	return is
}

// nodesAlone stands in for a damaged manager status: it has the nodes of the cluster, in an unknown state.
func (q *Query) nodesAlone(ctx context.Context) (*ha.ManagerStatus, error) {
	nodes, err := q.Cluster.Nodes(ctx)
	if err != nil {
		return nil, fmt.Errorf("cannot list the nodes: %w", err)
	}
	if len(nodes) == 0 { // there is no cluster
		nodes = []string{q.Host.Node()}
	}
	status := &ha.ManagerStatus{NodeStatus: map[string]ha.NodeState{}}
	for _, node := range nodes {
		status.NodeStatus[node] = "" // ha.NodeUnknown would say that it is lost
	}
	return status, nil
}

func (s *clusterState) isDamaged(name string) bool {
	return slices.ContainsFunc(s.damaged, func(e *ha.StatusError) bool { return e.File == path(name) })
}

func (s *clusterState) managerDamaged() bool { return s.isDamaged(pmxcfsio.ManagerStatusFile) }

func (s *clusterState) lrmDamaged(node string) bool { return s.isDamaged(pmxcfsio.LRMStatusFile(node)) }

func (s *clusterState) damagedFiles() (files []damagedFile) {
	for _, e := range s.damaged {
		files = append(files, damagedFile{e.File, e.Line, e.SyntaxError.Error()})
	}
	return files
}

// failIfDamaged ends a command that has shown what the other files say.
func (q *Query) failIfDamaged(s *clusterState) error {
	if len(s.damaged) == 0 {
		return nil
	}
	for _, e := range s.damaged {
		fmt.Fprint(q.Stdio.Err, errorText(e))
	}
	return &exitError{exitFailed}
}
