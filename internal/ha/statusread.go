package ha

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"pveha/internal/perljson"
)

var (
	// ErrEmptyStatus is returned for a status file without content. The Perl stack
	// treats it like that of a cluster where HA has never run. But the cluster file
	// system shows an empty file for a moment while a status is replaced, so a reader
	// should read the file again first. A missing file is a different case, which the
	// caller handles.
	ErrEmptyStatus = errors.New("the file is empty")
	// ErrNoStatus is returned for JSON without any key of a status.
	ErrNoStatus = errors.New("the file holds no status")
)

// StatusError is returned for a status file that cannot be used.
type StatusError struct {
	File string
	Line int // of the SyntaxError, from 1
	perljson.SyntaxError
	// Err is ErrEmptyStatus, ErrNoStatus, or the error of reading the file. If it is
	// nil, SyntaxError has the reason.
	Err error
	// Damaged is true if the file is not JSON. No release writes such a file; other
	// releases may only write values that this one does not expect.
	Damaged bool
}

func (e *StatusError) Error() string {
	if e.Err == nil || errors.Is(e.Err, ErrNoStatus) {
		return fmt.Sprintf("cannot read %s: %v", e.File, &e.SyntaxError)
	}
	return fmt.Sprintf("cannot read %s: %v", e.File, e.Err)
}

func (e *StatusError) Unwrap() error { return e.Err }

// OfOneFile reports whether err is a [*StatusError]. Such an error concerns a single file, so the
// caller can go on to read others.
func OfOneFile(err error) bool {
	_, is := errors.AsType[*StatusError](err)
	return is
}

// ParseManagerStatus reads ha/manager_status, written by this stack or by the Perl
// stack. file is the name for errors, which are *StatusError: for text that is not
// complete JSON, for service states that are no object, and for JSON without any key of a
// manager status.
//
// Unknown keys are kept in Extra, and so are known ones whose value has an unknown shape.
// An entry of a service without a readable node is kept in Raw.
func ParseManagerStatus(file string, data []byte) (*ManagerStatus, error) {
	m := &ManagerStatus{}
	err := parseStatus(file, data, &m.Extra, "a manager status", func(p *statusParser, key string) bool {
		return p.managerKey(m, key)
	})
	if err != nil {
		return nil, err
	}
	return m, nil
}

// ParseLRMStatus reads nodes/NODE/lrm_status in the same way as ParseManagerStatus. A
// result that it cannot read is left out.
func ParseLRMStatus(file string, data []byte) (*LRMStatus, error) {
	l := &LRMStatus{}
	err := parseStatus(file, data, &l.Extra, "an LRM status", func(p *statusParser, key string) bool {
		return p.lrmKey(l, key)
	})
	if err != nil {
		return nil, err
	}
	return l, nil
}

// statusParser fills the status types from JSON text.
type statusParser struct {
	*perljson.Reader
	services []ServiceStatus // allocated but not yet used
}

// parseStatus parses a status file. The read callback consumes the value of one key, stores it in
// extra if the key is unknown, and reports whether the key is specific to this kind of status.
func parseStatus(file string, data []byte, extra *map[string]json.RawMessage, kind string, read func(*statusParser, string) bool) error {
	p := &statusParser{Reader: perljson.NewReader(data)}
	known := false
	_, name, _ := strings.Cut(kind, " ")
	p.Object("the "+name, func(key string) { known = read(p, key) || known })
	p.End()
	switch {
	case p.Err != nil && len(data) == 0:
		return &StatusError{File: file, Line: 1, SyntaxError: *p.Err, Err: ErrEmptyStatus, Damaged: true}
	case p.Err != nil:
		line := 1 + bytes.Count(data[:min(p.Err.Offset, len(data))], []byte("\n"))
		return &StatusError{File: file, Line: line, SyntaxError: *p.Err, Damaged: !json.Valid(data)}
	case !known && *extra != nil:
		return &StatusError{File: file, Line: 1, SyntaxError: perljson.SyntaxError{Want: kind, Got: "'{'"}, Err: ErrNoStatus}
	}
	return nil
}

// managerKey reads the value of one key, and reports whether the key identifies the file as a
// manager status.
func (p *statusParser) managerKey(m *ManagerStatus, key string) bool {
	switch key {
	case "master_node":
		m.MasterNode = field(p, &m.Extra, key, "the name of the master node", p.Scalar)
	case "timestamp":
		m.Timestamp = Epoch(field(p, &m.Extra, key, "a time in seconds", p.Int))
		return false
	case "node_status":
		m.NodeStatus = field(p, &m.Extra, key, "node states", p.nodeStatus)
	case "service_status":
		m.ServiceStatus = p.serviceStatuses()
	case "node_request":
		m.NodeRequest = field(p, &m.Extra, key, "node requests", p.nodeRequests)
	case "disarm":
		m.Disarm = field(p, &m.Extra, key, "the disarm request", p.disarm)
	case "imbalance":
		p.imbalance(m, key)
	case "promise":
		m.Promise = p.legacyTimeout()
		return false
	case "watchdog":
		m.Watchdog = p.watchdog()
		return false
	case "proofs":
		m.Proofs = p.masterRecords()
		return false
	case "fenced":
		m.Fenced = ownMap[string, Fenced](p, key)
		return false
	case "fencing":
		m.Fencing = p.fenceRecords()
		return false
	default:
		p.Extra(&m.Extra, key)
		return false
	}
	return true
}

// imbalance reads a value that is only displayed. If it is not a number, the rest of
// the status is still valid.
func (p *statusParser) imbalance(m *ManagerStatus, key string) {
	p.Extra(&m.Extra, key)
	if x, err := strconv.ParseFloat(string(m.Extra[key]), 64); err == nil {
		m.Imbalance = &x
		delete(m.Extra, key)
	}
	if len(m.Extra) == 0 {
		m.Extra = nil
	}
}

// legacyTimeout reads a self-fencing timeout in seconds. Any other value counts as missing.
func (p *statusParser) legacyTimeout() (seconds Seconds) {
	if p.Attempt(func() { seconds = Seconds(p.Int("a time in seconds")) }) != nil {
		return 0
	}
	return max(seconds, 0)
}

// fenceRecords reads the records of fence devices. If they have an unknown form, the rest
// of the status is still valid.
func (p *statusParser) fenceRecords() (records map[string]FenceRecord) {
	var raw map[string]json.RawMessage
	p.Extra(&raw, "fencing")
	if json.Unmarshal(raw["fencing"], &records) != nil || len(records) == 0 {
		return nil
	}
	return records
}

// masterRecords reads the key "proofs". A value of an unknown form is treated as missing.
func (p *statusParser) masterRecords() (records *Proofs) {
	var raw map[string]json.RawMessage
	p.Extra(&raw, "proofs")
	if json.Unmarshal(raw["proofs"], &records) != nil || records == nil {
		return nil
	}
	if len(records.Confirmed) == 0 {
		records.Confirmed = nil
	}
	if len(records.Waiting) == 0 {
		records.Waiting = nil
	}
	return records
}

func (p *statusParser) nodeStatus(what string) map[string]NodeState {
	if p.Null() {
		return nil
	}
	nodes := map[string]NodeState{}
	p.Object(what, func(node string) {
		delete(nodes, node)
		if p.Null() {
			return
		}
		if p.Attempt(func() { nodes[node] = NodeState(p.Scalar("the state of a node")) }) != nil {
			nodes[node] = NodeUnknown // the master determines it again
		}
	})
	return nodes
}

func (p *statusParser) nodeRequests(what string) map[string]NodeRequest {
	if p.Null() {
		return nil
	}
	requests := map[string]NodeRequest{}
	p.Object(what, func(node string) {
		request := NodeRequest{}
		if !p.Null() {
			if raw := p.Attempt(func() { p.nodeRequest(&request) }); raw != nil {
				request = NodeRequest{Raw: raw}
			}
		}
		requests[node] = request
	})
	return requests
}

func (p *statusParser) nodeRequest(request *NodeRequest) {
	p.Object("the request for a node", func(key string) {
		if key == "maintenance" {
			request.Maintenance = p.Bool("a truth value")
			return
		}
		p.Extra(&request.Extra, key)
	})
}

func (p *statusParser) disarm(what string) *Disarm {
	if p.Null() {
		return nil
	}
	d := &Disarm{}
	p.Object(what, func(key string) {
		switch key {
		case "mode":
			d.Mode = DisarmMode(field(p, &d.Extra, key, "a disarm mode", p.Scalar))
		case "state":
			d.State = DisarmState(field(p, &d.Extra, key, "a disarm state", p.Scalar))
		default:
			p.Extra(&d.Extra, key)
		}
	})
	return d
}

// lrmKey reads the value of one key, and reports whether the key identifies the file as an LRM
// status.
func (p *statusParser) lrmKey(l *LRMStatus, key string) bool {
	switch key {
	case "state":
		l.State = LRMState(field(p, &l.Extra, key, "a state of the LRM", p.Scalar))
	case "mode":
		l.Mode = LRMMode(field(p, &l.Extra, key, "a mode of the LRM", p.Scalar))
	case "promise":
		l.Promise = p.legacyTimeout()
		return false
	case "watchdog":
		l.Watchdog = p.watchdog()
		return false
	case "hardware_fencing":
		p.Attempt(func() { l.HardwareFencing = p.Bool("a truth value") })
		return false
	case "bridges":
		if p.Attempt(func() { l.Bridges = p.Strings("names") }) != nil {
			l.Bridges = nil
		}
		return false
	case "clean_stop":
		p.Attempt(func() { l.CleanStop = p.Bool("a truth value") })
		return false
	case "going_down":
		p.Attempt(func() { l.GoingDown = p.Bool("a truth value") })
		return false
	case "conditions":
		l.Conditions = ownKey[Conditions](p, key).normalized()
		return false
	case "health":
		l.Health = ownMap[SID, GuestHealth](p, key)
		return false
	case "version":
		l.Version = ownKey[string](p, key)
		return false
	case "boot":
		l.Boot = ownKey[string](p, key)
		return false
	case "guests":
		l.Guests = ownKey[map[SID]Presence](p, key)
		return false
	case "fitness":
		l.Fitness = ownKey[Fitness](p, key)
		return false
	case "hindered":
		if sids := ownKey[[]SID](p, key); len(sids) > 0 {
			l.Hindered = sids
		}
		return false
	case "yielded":
		l.Yielded = ownMap[SID, string](p, key)
		return false
	case "locked_stops":
		if sids := ownKey[[]SID](p, key); len(sids) > 0 {
			l.LockedStops = sids
		}
		return false
	case "migrations":
		l.Migrations = ownMap[SID, Migration](p, key)
		return false
	case "waits":
		l.addWaits(ownMap[SID, Wait](p, key))
		return false
	case "wait_groups":
		l.addWaits(ownKey[GroupedWaits](p, key))
		return false
	case "wait":
		l.NodeWait = ownKey[Wait](p, key)
		return false
	case "watchdog_closed":
		p.Attempt(func() { l.WatchdogClosed = p.Bool("a truth value") })
		return false
	case "unplanned_boot":
		l.UnplannedBoot = ownKey[UnplannedBoot](p, key)
		return false
	case "farewell":
		l.Farewell = ownKey[Farewell](p, key)
		return false
	case "roll_call":
		l.Answer = ownKey[Answer](p, key)
		return false
	case "order":
		l.Order = ownMap[SID, Turn](p, key)
		return false
	case "guards":
		if p.Attempt(func() { l.Guards = p.Strings("UIDs") }) != nil {
			l.Guards = nil
		}
		return false
	case "release":
		l.Release = field(p, &l.Extra, key, "a release", p.Scalar)
		return false
	case "timestamp":
		l.Timestamp = Epoch(field(p, &l.Extra, key, "a time in seconds", p.Int))
		return false
	case "results":
		l.Results = field(p, &l.Extra, key, "results", p.results)
	default:
		p.Extra(&l.Extra, key)
		return false
	}
	return true
}

func (p *statusParser) results(what string) map[string]Result {
	if p.Null() {
		return nil
	}
	results := map[string]Result{}
	p.Object(what, func(uid string) {
		delete(results, uid)
		if !p.Null() && p.Attempt(func() { results[uid] = p.result() }) != nil {
			delete(results, uid)
		}
	})
	return results
}

func (p *statusParser) result() Result {
	var r Result
	p.Object("a result", func(key string) {
		switch key {
		case "sid":
			r.SID = SID(field(p, &r.Extra, key, "a service ID", p.Scalar))
		case "state":
			r.State = ServiceState(field(p, &r.Extra, key, "a service state", p.Scalar))
		case "exit_code":
			r.ExitCode = ExitCode(p.Int("an exit code"))
		default:
			p.Extra(&r.Extra, key)
		}
	})
	return r
}
