package ha

import (
	"encoding/json"
	"iter"

	"pveha/internal/perljson"
)

// MaxStatusSize is the size that pmxcfs allows a file, and so each status, in bytes.
const MaxStatusSize = 1 << 20

// ShortUIDSize is the length of a command's UID when the manager status is nearly full. A UID
// normally has 22 characters.
const ShortUIDSize = 8

const (
	// headSize and nodeSize are upper bounds for the parts of the manager status other than the
	// services. headSize covers the master's fields. nodeSize covers one node with its request,
	// confirmation and fence record, excluding the node's name, which appears up to five times.
	headSize = 320
	nodeSize = 320
	// One byte in moveShare is reserved for the targets of moves and for the master's other
	// optional fields in service entries.
	moveShare = 8
)

// Capacity calculates how many services fit into the manager status. Each service is counted as
// protected and running on the node with the longest name, so that its entry still fits after a
// recovery to any node.
type Capacity struct {
	Services int // the number of services added so far

	size, taken int // in bytes
	entry       int // the size of an entry without its ID
}

// StatusCapacity returns the capacity of the manager status for a cluster with these nodes and
// services. The caller must omit ignored services, which have no entry in the status.
func StatusCapacity(nodes []string, services iter.Seq[SID]) *Capacity {
	r := NewCapacity(MaxStatusSize, nodes)
	for sid := range services {
		r.Add(sid)
	}
	return r
}

// NewCapacity returns the capacity of an empty manager status that is limited to size bytes.
func NewCapacity(size int, nodes []string) *Capacity {
	largest := ServiceStatus{State: Started, Running: true, Guarded: true, UID: shortUID}
	for _, node := range nodes {
		if len(node) > len(largest.Node) {
			largest.Node = node
		}
	}
	return &Capacity{size: max(size-MoveReserve(size)-HeadSize(nodes, nil), 1), entry: largest.Size("")}
}

// Add counts a service, whether it fits or not.
func (r *Capacity) Add(sid SID) {
	r.Services++
	r.taken += r.entry + len(sid)
}

// Fits reports whether there is room for one more service.
func (r *Capacity) Fits(sid SID) bool { return r.taken+r.entry+len(sid) <= r.size }

// Fill returns the used fraction of the capacity. At 1 or more, the master accepts no new services.
func (r *Capacity) Fill() float64 { return float64(r.taken) / float64(r.size) }

// Limit returns how many services fit, if their IDs are as long as those that were counted.
func (r *Capacity) Limit() int {
	if r.Services == 0 {
		return r.size / (r.entry + len("vm:10000"))
	}
	return int(int64(r.size) * int64(r.Services) / int64(r.taken))
}

// MoveReserve returns how many bytes of a manager status of this size are kept for moves.
func MoveReserve(size int) int { return size / moveShare }

// HeadSize returns how many bytes a manager status needs apart from its services. extra has its
// unknown keys.
func HeadSize(nodes []string, extra map[string]json.RawMessage) int {
	size := headSize
	for _, node := range nodes {
		size += nodeSize + 5*len(node)
	}
	for key, value := range extra {
		size += len(`"":,`) + len(key) + len(value)
	}
	return size
}

// Size returns how many bytes the entry takes in the manager status.
func (s *ServiceStatus) Size(sid SID) int {
	w := perljson.Writer{Out: make([]byte, 0, 128)}
	s.write(&w)
	return len(`"":,`) + len(sid) + len(w.Out)
}

// Placeholders with the two lengths of a UID, for size calculations.
const (
	longUID  = "0123456789012345678901"
	shortUID = "01234567"
)

// LeastSize returns the size of the entry without the optional fields that the master can drop to
// save space. now is the size in the current state, and atRest the size in any state other than a
// move. Both include the Guarded flag.
func (s *ServiceStatus) LeastSize(sid SID) (now, atRest int) {
	least := ServiceStatus{State: RequestStart, Node: s.Node, UID: shortUID, Guarded: true, Extra: s.Extra, Raw: s.Raw}
	atRest = least.Size(sid)
	if s.Target == "" && s.Timeout == "" && s.MigrateOptions == "" && len(s.State) <= len(least.State) {
		return atRest, atRest
	}
	least.State, least.Target, least.Timeout, least.MigrateOptions = s.State, s.Target, s.Timeout, s.MigrateOptions
	least.Unforced = s.Unforced
	if s.Target != "" {
		least.UID = longUID // a move keeps its UID
	}
	return max(least.Size(sid), atRest), atRest
}

// Shrink reduces a status that exceeds size bytes by keeping only the exit code of each result. The
// master identifies the command by its UID and needs no more. The LRM status is then smaller than
// the manager status that contains these commands.
func (l *LRMStatus) Shrink(size int) {
	const largest = 256 // a generous upper bound for one entry, in bytes
	if largest*(4+len(l.Results)+len(l.Guards)+len(l.Guests)+len(l.Migrations)+len(l.Hindered)+len(l.Yielded)) <= size || len(l.Encode())+len(`"timestamp":12345678901,`) <= size {
		return
	}
	for uid, result := range l.Results {
		l.Results[uid] = Result{ExitCode: result.ExitCode}
	}
}
