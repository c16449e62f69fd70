package snapshot

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"pveha/hactl/internal/cli"
	"pveha/internal/ha"
	"pveha/pmxcfsio"
)

// Unknown is shown in place of what a damaged file would say.
const Unknown = "unknown"

// DamagedFile is a status file that cannot be parsed.
type DamagedFile struct {
	File  string `json:"file" doc:"Path of the file."`
	Line  int    `json:"line" doc:"Line in the file, from 1."`
	Cause string `json:"cause" doc:"What is wrong there."`
}

func (d DamagedFile) String() string { return fmt.Sprintf("%s line %d (%s)", d.File, d.Line, d.Cause) }

// noteDamage keeps an error that is about the content of a status file, and reports whether it is.
func (s *State) noteDamage(err error) bool {
	damage, is := errors.AsType[*ha.StatusError](err)
	if is {
		s.Damaged = append(s.Damaged, damage)
	}
	return is
}

// nodesAlone stands in for a damaged manager status: it has the nodes of the cluster, in an unknown state.
func nodesAlone(ctx context.Context, q *cli.Query) (*ha.ManagerStatus, error) {
	nodes, err := q.Nodes(ctx)
	if err != nil {
		return nil, err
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

func (s *State) isDamaged(name string) bool {
	return slices.ContainsFunc(s.Damaged, func(e *ha.StatusError) bool { return e.File == cli.Path(name) })
}

// ManagerDamaged reports whether the status of the master cannot be parsed.
func (s *State) ManagerDamaged() bool { return s.isDamaged(pmxcfsio.ManagerStatusFile) }

// LRMDamaged reports the same of the LRM of a node.
func (s *State) LRMDamaged(node string) bool { return s.isDamaged(pmxcfsio.LRMStatusFile(node)) }

// DamagedFiles returns all status files that cannot be parsed.
func (s *State) DamagedFiles() (files []DamagedFile) {
	for _, e := range s.Damaged {
		files = append(files, DamagedFile{e.File, e.Line, e.SyntaxError.Error()})
	}
	return files
}

// FailIfDamaged ends a command that has shown what the other files say.
func FailIfDamaged(q *cli.Query, s *State) error {
	if len(s.Damaged) == 0 {
		return nil
	}
	for _, e := range s.Damaged {
		fmt.Fprint(q.Stdio.Err, cli.ErrorText(e))
	}
	return cli.ExitError(cli.ExitFailed)
}
