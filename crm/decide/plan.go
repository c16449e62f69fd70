package decide

import (
	"fmt"
	"slices"

	"pveha/crm/fence"
	"pveha/internal/ha"
	"pveha/internal/lazymap"
)

// Plan is the result of a round. Its caller executes it in this order: [Plan.Apply], [Plan.AssignUIDs], and then
// the requests in Fencing.
type Plan struct {
	// Status is the next manager status. It must not be written before the effects are applied.
	Status  *ha.ManagerStatus
	Memory  Memory
	Effects []Effect
	// Fencing has the requests for the fencing state machine.
	Fencing []fence.Request
	// Waits says why the round has left services as they are. Deadlines are by the wall clock.
	Waits map[ha.SID]ha.Wait
	// Unknown means that the status has a disarm of an unknown mode, and is not to be written.
	Unknown bool

	commands  []newCommand
	fallbacks map[int]fallback // by the index of an effect that can fail
	progress  progress
}

// newCommand is a command to an LRM that has no UID yet.
type newCommand struct {
	entry *ha.ServiceStatus
	state ha.ServiceState
}

// fallback is what becomes of a service if a change of its configuration fails.
type fallback struct {
	entry      *ha.ServiceStatus
	configNode string
	wait       ha.Wait
	message    string // for the log, followed by the error
	commands   int    // how many new commands the round had given until then
}

func (f fallback) logLine(sid ha.SID, err error) RepeatedLog {
	return RepeatedLog{Level: ha.LevelErr, SID: sid, Text: fmt.Sprintf("%s: %v", f.message, err)}
}

// Apply passes the effects to a function, in their order, and returns the errors by service.
//
// The round has assumed that each [Steal] and [RequestStop] succeeds. If one fails, Apply restores the entry of
// its service and skips that service's later effects. So the status never sends a guest to a node that lacks its
// configuration, and one guest that cannot be moved does not hold up the others.
func (p *Plan) Apply(apply func(Effect) error) (failed map[ha.SID]error) {
	for i, effect := range p.Effects {
		sid := effect.subject()
		if failed[sid] != nil {
			continue
		}
		err := apply(effect)
		if f, canFail := p.fallbacks[i]; canFail && err != nil {
			lazymap.Set(&failed, sid, err)
			p.restore(sid, f)
			_ = apply(f.logLine(sid, err)) // logging cannot fail
		}
	}
	return failed
}

func (p *Plan) restore(sid ha.SID, f fallback) {
	entry := p.Status.ServiceStatus[sid]
	*entry = *f.entry
	for i := f.commands; i < len(p.commands); i++ {
		if p.commands[i].entry == entry {
			p.commands[i].entry = nil
		}
	}
	if i, open := slices.BinarySearch(p.progress.open, sid); !open {
		p.progress.open = slices.Insert(p.progress.open, i, sid)
	}
	lazymap.Set(&p.progress.stolen, sid, f.configNode)
	delete(p.Memory.Recovered, sid)
	delete(p.Waits, sid)
	if f.wait.Holds() {
		lazymap.Set(&p.Waits, sid, f.wait)
	}
}

// AssignUIDs gives the new commands in Status their UIDs, which must be unique in the cluster for ever.
func (p *Plan) AssignUIDs(newUID func(ha.ServiceState) string) {
	for _, command := range p.commands {
		if command.entry != nil {
			command.entry.UID = newUID(command.state)
		}
	}
}
