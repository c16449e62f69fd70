package ha

import "encoding/json"

// field reads the value of a known key. If the value has an unknown shape, as a newer release may
// write, only this field is affected: field returns the zero value and preserves the raw JSON in
// extra.
func field[T any](p *statusParser, extra *map[string]json.RawMessage, key, what string, read func(what string) T) (value T) {
	raw := p.Attempt(func() { value = read(what) })
	if raw == nil {
		delete(*extra, key) // of two equal keys the last counts
		return value
	}
	if *extra == nil {
		*extra = map[string]json.RawMessage{}
	}
	(*extra)[key] = raw
	var zero T
	return zero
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

// service reads a service entry. It fails only if the entry is not an object or its node is
// unreadable.
func (p *statusParser) service() *ServiceStatus {
	if len(p.services) == 0 {
		p.services = make([]ServiceStatus, min(serviceBlock, 1+p.Left()/60))
	}
	s := &p.services[0]
	p.services = p.services[1:]
	p.Object("the state of a service", func(key string) {
		switch key {
		case "node":
			s.Node = p.Scalar("the name of a node")
		case "state":
			s.State = ServiceState(field(p, &s.Extra, key, "a service state", p.Scalar))
		case "uid":
			s.UID = field(p, &s.Extra, key, "a UID", p.Scalar)
		case "target":
			s.Target = field(p, &s.Extra, key, "the name of a node", p.Scalar)
		case "cmd":
			cmd := field(p, &s.Extra, key, "words of a command", p.waitingCommand)
			s.Cmd, s.CmdOptions = cmd.words, cmd.options
		case "migrate-options":
			s.MigrateOptions = field(p, &s.Extra, key, "options", func(string) MigrateOptions { return readMigrateOptions(p.Reader) })
		case "running":
			s.Running = field(p, &s.Extra, key, "a truth value", p.Bool)
		case "guarded": // only 1 counts as true, and other values are not preserved
			var value string
			s.Guarded = p.Attempt(func() { value = p.Scalar("a truth value") }) == nil && value == "1"
		case "failed_nodes":
			s.FailedNodes = field(p, &s.Extra, key, "names of nodes", p.Strings)
		case "failed_moves":
			s.FailedMoves = field(p, &s.Extra, key, "failed moves", p.failedMoves)
		case "evacuated":
			s.Evacuated = ownMap[string, Evacuation](p, key)
		case "evacuating":
			s.Evacuating = ownKey[EvacuationCause](p, key)
		case "unforced":
			s.Unforced = ownKey[bool](p, key)
		case "commanded":
			s.Commanded = ownKey[Epoch](p, key)
		case "failed_starts":
			s.FailedStarts = ownMap[string, Epoch](p, key)
		case "retry":
			s.Retry = ownKey[Retry](p, key)
		case "unstarted":
			s.Unstarted = ownKey[Unstarted](p, key)
		case "maintenance_node":
			s.MaintenanceNode = field(p, &s.Extra, key, "the name of a node", p.Scalar)
		case "timeout":
			s.Timeout = field(p, &s.Extra, key, "a time in seconds", p.Scalar)
		default:
			p.Extra(&s.Extra, key)
		}
	})
	return s
}

// waitingCommand is the value of the key "cmd".
type waitingCommand struct {
	words   []string
	options MigrateOptions
}

// waitingCommand reads the task and its argument. A third part is the options of a move.
func (p *statusParser) waitingCommand(what string) (cmd waitingCommand) {
	if p.Null() {
		return cmd
	}
	cmd.words = []string{}
	parts := 0
	p.List(what, func() {
		parts++
		switch {
		case parts <= 2:
			cmd.words = append(cmd.words, p.Scalar(what))
		case parts == 3:
			cmd.options = readMigrateOptions(p.Reader)
		default:
			p.Mismatch("the end of a command")
		}
	})
	return cmd
}
