package ha

import (
	"encoding/json"
	"iter"

	"pveha/internal/perljson"
)

// MaxStatusSize is the size that pmxcfs allows a file, and so each status, in bytes.
const MaxStatusSize = 1 << 20

// ShortUIDSize is the length of the UID of a command in a crowded status. Others have 22 characters.
const ShortUIDSize = 8

const (
	// What the manager status needs apart from its services, at most: for the master, and for each
	// node with its request, confirmation and fence record. They have its name up to five times.
	headSize = 320
	nodeSize = 320
	// moveShare is the part of the status that is not given to services: one in so many bytes. It is
	// for the targets of moves, and for what the master notes about services.
	moveShare = 8
)

// Capacity is the account of how many services the manager status holds. Each is counted as protected and
// running on the node with the longest name, so that it fits wherever it is recovered.
type Capacity struct {
	Services int // that were counted

	size, taken int // in bytes
	entry       int // the size of an entry without its ID
}

// StatusCapacity returns the room in the manager status of a cluster with these nodes and services.
// Services that are requested to be ignored take none, and must be left out.
func StatusCapacity(nodes []string, services iter.Seq[SID]) *Capacity {
	r := NewCapacity(MaxStatusSize, nodes)
	for sid := range services {
		r.Add(sid)
	}
	return r
}

// NewCapacity returns the room in an empty manager status that may have size bytes.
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

// Fill returns how full the status is. From 1 on the master takes up no more services.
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

// Stand-ins for the two kinds of UID.
const (
	longUID  = "0123456789012345678901"
	shortUID = "01234567"
)

// LeastSize returns the bytes that the entry needs whatever the master leaves out for room, as it is
// and in any state that does not move it. Both include the flag Guarded.
func (s *ServiceStatus) LeastSize(sid SID) (now, atRest int) {
	least := ServiceStatus{State: RequestStart, Node: s.Node, UID: shortUID, Guarded: true, Extra: s.Extra, Raw: s.Raw}
	atRest = least.Size(sid)
	if s.Target == "" && s.Timeout == "" && s.MigrateOptions == "" && len(s.State) <= len(least.State) {
		return atRest, atRest
	}
	least.State, least.Target, least.Timeout, least.MigrateOptions = s.State, s.Target, s.Timeout, s.MigrateOptions
	if s.Target != "" {
		least.UID = longUID // a move keeps its UID
	}
	return max(least.Size(sid), atRest), atRest
}

// Shrink makes the status fit into size bytes, if it does not. It leaves out what the results say
// about their commands, which a master knows by the UID. Then it is smaller than the manager status
// with these commands.
func (l *LRMStatus) Shrink(size int) {
	const largest = 256 // bytes of a result or a guard, by far
	if largest*(4+len(l.Results)+len(l.Guards)+len(l.Guests)) <= size || len(l.Encode())+len(`"timestamp":12345678901,`) <= size {
		return
	}
	for uid, result := range l.Results {
		l.Results[uid] = Result{ExitCode: result.ExitCode}
	}
}
