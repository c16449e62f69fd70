package doctor

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"pveha/internal/ha"
	"pveha/internal/store"
)

// The keys of the status files that we act on. If one is among the extra keys, its value has a
// shape that this release does not know. Other extra keys are only passed on, which is no problem.
// Without "disarm" and the "state" of a service nothing can be managed: see newerStack.
var (
	managerKeys = []string{"master_node", "node_request", "node_status", "timestamp"}
	serviceKeys = []string{"cmd", "failed_moves", "failed_nodes", "maintenance_node", "migrate-options", "running", "target", "timeout", "uid"}
	lrmKeys     = []string{"mode", "release", "results", "state", "timestamp"}
)

// shapes reports the values of an unknown shape in a status file. of says whose they are.
func (x *checkRun) shapes(file, of string, sid ha.SID, keys []string, extra map[string]json.RawMessage) {
	for _, key := range keys {
		if value := extra[key]; value != nil {
			const effect = " has an unknown shape, perhaps of a newer release, and is not acted on"
			x.addFindingAt(file, 0, "'%s' of %s"+effect+": %.200q", key, of, string(value)).mergeableAs(sid, "'"+key+"' of ", effect)
		}
	}
}

func newerStack(x *checkRun) {
	const file = store.ManagerStatusFile
	x.shapes(file, "the manager", "", []string{"disarm"}, x.Manager.Extra)
	for _, sid := range x.sids {
		s := x.Manager.ServiceStatus[sid]
		x.shapes(file, "service '"+string(sid)+"'", sid, []string{"state"}, s.Extra)
		if s.State != "" && !slices.Contains(ha.ServiceStates, s.State) {
			x.addFindingAt(file, 0, "service '%s' is in the unknown state '%s'", sid, s.State).mergeableAs(sid, "", " are in the unknown state '"+string(s.State)+"'")
		}
	}
}

func managerValues(x *checkRun) {
	const file = store.ManagerStatusFile
	x.shapes(file, "the manager", "", managerKeys, x.Manager.Extra)
	for _, node := range sorted(x.Manager.NodeStatus) {
		if node == "" || strings.Contains(node, "/") {
			x.addFindingAt(file, 0, "'%s' is not a valid node name: the master forgets it after an hour", node)
		}
	}
	for _, sid := range x.sids {
		s := x.Manager.ServiceStatus[sid]
		if s.Raw != nil {
			x.addFindingAt(file, 0, "service '%s' is not managed, because its entry cannot be read: %s", sid, s.Raw).
				mergeableAs(sid, "", " are not managed, because their entries cannot be read")
		}
		x.shapes(file, "service '"+string(sid)+"'", sid, serviceKeys, s.Extra)
	}
}

func damagedManager(x *checkRun) { x.damage(store.ManagerStatusFile) }

// damage reports a status file that cannot be parsed, with the line.
func (x *checkRun) damage(file string, nodes ...string) {
	err, data, line := x.ParseErrs[file], x.Contents[file], 0
	if status, ok := errors.AsType[*ha.StatusError](err); ok {
		line = bytes.Count(data[:min(status.Offset, len(data))], []byte("\n")) + 1
	}
	if err != nil {
		x.addFindingAt(file, line, "%s", err).onNodes(nodes...)
	}
}

func queuedCommands(x *checkRun) {
	for i, line := range ha.CommandLines(string(x.Contents[store.CommandsFile])) {
		if _, err := ha.ParseCommand(line); err != nil {
			x.addFindingAt(store.CommandsFile, i+1, "%s", err)
		}
	}
}

func lrmFiles(x *checkRun) {
	for _, node := range x.Nodes {
		file := store.LRMStatusFile(node)
		x.damage(file, node)
		if lrm := x.LRMs[node]; lrm != nil {
			x.shapes(file, "the LRM", "", lrmKeys, lrm.Extra)
		}
	}
}
