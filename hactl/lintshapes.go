package hactl

import "encoding/json"

// The keys of the status files that we act on. If one is among the extra keys, its value has a
// shape that this release does not know. Other extra keys are only passed on, which is no problem.
var (
	managerKeys = []string{"disarm", "master_node", "node_request", "node_status", "timestamp"}
	serviceKeys = []string{"cmd", "failed_moves", "failed_nodes", "maintenance_node", "migrate-options", "running", "state", "target", "timeout", "uid"}
	lrmKeys     = []string{"mode", "release", "results", "state", "timestamp"}
)

// checkShapes reports the values of an unknown shape in a status file. of says whose they are.
func (l *linter) checkShapes(file, of string, keys []string, extra map[string]json.RawMessage) {
	for _, key := range keys {
		if value := extra[key]; value != nil {
			l.add(file, 0, "'%s' of %s has an unknown shape, perhaps of a newer release, and is not acted on: %.200q", key, of, string(value))
		}
	}
}
