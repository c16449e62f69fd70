package ha

import (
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

// ParseManagerStatus reads ha/manager_status, written by this stack or by the Perl
// stack. file is the name for errors, which are *StatusError: for text that is not
// complete JSON, for a value of the wrong type, and for JSON without any key of a
// manager status.
//
// Unknown keys are kept in Extra. An entry of a service or node that this version
// cannot read is kept in Raw.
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

// parseStatus reads a status file. read consumes the value of a key, keeps it in
// extra if it is unknown, and tells whether only this kind of status has it.
func parseStatus(file string, data []byte, extra *map[string]json.RawMessage, kind string, read func(*statusParser, string) bool) error {
	p := &statusParser{Reader: perljson.NewReader(data)}
	known := false
	_, name, _ := strings.Cut(kind, " ")
	p.Object("the "+name, func(key string) { known = read(p, key) || known })
	p.End()
	switch {
	case p.Err != nil && len(data) == 0:
		return &StatusError{File: file, SyntaxError: *p.Err, Err: ErrEmptyStatus, Damaged: true}
	case p.Err != nil:
		return &StatusError{File: file, SyntaxError: *p.Err, Damaged: !json.Valid(data)}
	case !known && *extra != nil:
		return &StatusError{File: file, SyntaxError: perljson.SyntaxError{Want: kind, Got: "'{'"}, Err: ErrNoStatus}
	}
	return nil
}

// managerKey reads the value of one key. It reports whether only this file has such a
// key.
func (p *statusParser) managerKey(m *ManagerStatus, key string) bool {
	switch key {
	case "master_node":
		m.MasterNode = p.Scalar("the name of the master node")
	case "timestamp":
		m.Timestamp = Epoch(p.Int("a time in seconds"))
		return false
	case "node_status":
		m.NodeStatus = p.nodeStatus()
	case "service_status":
		m.ServiceStatus = p.serviceStatuses()
	case "node_request":
		m.NodeRequest = p.nodeRequests()
	case "disarm":
		m.Disarm = p.disarm()
	case "imbalance":
		p.imbalance(m, key)
	case "promise":
		m.Promise = p.promise()
		return false
	case "watchdog":
		m.Watchdog = p.watchdog()
		return false
	case "proofs":
		m.Proofs = p.proofs()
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

// promise reads a number of seconds. Anything else promises nothing.
func (p *statusParser) promise() (seconds Epoch) {
	if p.Attempt(func() { seconds = Epoch(p.Int("a time in seconds")) }) != nil {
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

// proofs reads the key of that name. In an unknown form it counts as missing.
func (p *statusParser) proofs() (proofs *Proofs) {
	var raw map[string]json.RawMessage
	p.Extra(&raw, "proofs")
	if json.Unmarshal(raw["proofs"], &proofs) != nil || proofs == nil {
		return nil
	}
	if len(proofs.Confirmed) == 0 {
		proofs.Confirmed = nil
	}
	if len(proofs.Waiting) == 0 {
		proofs.Waiting = nil
	}
	return proofs
}

func (p *statusParser) nodeStatus() map[string]NodeState {
	if p.Null() {
		return nil
	}
	nodes := map[string]NodeState{}
	p.Object("node states", func(node string) {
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

func (p *statusParser) nodeRequests() map[string]NodeRequest {
	if p.Null() {
		return nil
	}
	requests := map[string]NodeRequest{}
	p.Object("node requests", func(node string) {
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

func (p *statusParser) disarm() *Disarm {
	if p.Null() {
		return nil
	}
	d := &Disarm{}
	p.Object("the disarm request", func(key string) {
		switch key {
		case "mode":
			d.Mode = DisarmMode(p.Scalar("a disarm mode"))
		case "state":
			d.State = DisarmState(p.Scalar("a disarm state"))
		default:
			p.Extra(&d.Extra, key)
		}
	})
	return d
}

func (p *statusParser) serviceStatuses() map[SID]*ServiceStatus {
	if p.Null() {
		return nil
	}
	// A service takes at least 60 bytes.
	services := make(map[SID]*ServiceStatus, p.Left()/100)
	p.Object("service states", func(sid string) {
		delete(services, SID(sid))
		if p.Null() {
			return
		}
		if raw := p.Attempt(func() { services[SID(sid)] = p.service() }); raw != nil {
			services[SID(sid)] = &ServiceStatus{Raw: raw}
		}
	})
	return services
}

// serviceBlock is how many services are allocated at once, at most.
const serviceBlock = 128

func (p *statusParser) service() *ServiceStatus {
	if len(p.services) == 0 {
		p.services = make([]ServiceStatus, min(serviceBlock, 1+p.Left()/60))
	}
	s := &p.services[0]
	p.services = p.services[1:]
	p.Object("the state of a service", func(key string) {
		switch key {
		case "state":
			s.State = ServiceState(p.Scalar("a service state"))
		case "node":
			s.Node = p.Scalar("the name of a node")
		case "uid":
			s.UID = p.Scalar("a UID")
		case "target":
			s.Target = p.Scalar("the name of a node")
		case "cmd":
			s.Cmd, s.CmdOptions = p.waitingCommand()
		case "migrate-options":
			s.MigrateOptions = readMigrateOptions(p.Reader)
		case "running":
			s.Running = p.Bool("a truth value")
		case "guarded": // only the value that we write counts
			var value string
			s.Guarded = p.Attempt(func() { value = p.Scalar("a truth value") }) == nil && value == "1"
		case "failed_nodes":
			s.FailedNodes = p.Strings("names of nodes")
		case "maintenance_node":
			s.MaintenanceNode = p.Scalar("the name of a node")
		case "timeout":
			s.Timeout = p.Scalar("a time in seconds")
		default:
			p.Extra(&s.Extra, key)
		}
	})
	return s
}

// waitingCommand reads the task and its argument. A third part is the options of a move.
func (p *statusParser) waitingCommand() (words []string, options MigrateOptions) {
	if p.Null() {
		return nil, ""
	}
	words, parts := []string{}, 0
	p.List("words of a command", func() {
		switch parts++; {
		case parts <= 2:
			words = append(words, p.Scalar("a word of a command"))
		case parts == 3:
			options = readMigrateOptions(p.Reader)
		default:
			p.Mismatch("the end of a command")
		}
	})
	return words, options
}

// lrmKey reads the value of one key. It reports whether only this file has such a key.
func (p *statusParser) lrmKey(l *LRMStatus, key string) bool {
	switch key {
	case "state":
		l.State = LRMState(p.Scalar("a state of the LRM"))
	case "mode":
		l.Mode = LRMMode(p.Scalar("a mode of the LRM"))
	case "promise":
		l.Promise = p.promise()
		return false
	case "watchdog":
		l.Watchdog = p.watchdog()
		return false
	case "hardware_fencing":
		p.Attempt(func() { l.HardwareFencing = p.Bool("a truth value") })
		return false
	case "guards":
		if p.Attempt(func() { l.Guards = p.Strings("UIDs") }) != nil {
			l.Guards = nil
		}
		return false
	case "release":
		l.Release = p.Scalar("a release")
		return false
	case "timestamp":
		l.Timestamp = Epoch(p.Int("a time in seconds"))
		return false
	case "results":
		l.Results = p.results()
	default:
		p.Extra(&l.Extra, key)
		return false
	}
	return true
}

func (p *statusParser) results() map[string]Result {
	if p.Null() {
		return nil
	}
	results := map[string]Result{}
	p.Object("results", func(uid string) {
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
			r.SID = SID(p.Scalar("a service ID"))
		case "state":
			r.State = ServiceState(p.Scalar("a service state"))
		case "exit_code":
			r.ExitCode = ExitCode(p.Int("an exit code"))
		default:
			p.Extra(&r.Extra, key)
		}
	})
	return r
}
