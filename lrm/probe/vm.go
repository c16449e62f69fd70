package probe

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"pveha/internal/ha"
	"pveha/internal/process"
	"pveha/lrm/health"
)

var errNotRunning = errors.New("it does not run")

// examineVM queries QEMU, and then the guest agent if that disturbs no other client. anyPort allows the query even
// on a port for which QEMU cannot report whether an agent has it open.
func (p *Probe) examineVM(o *health.Observation, anyPort bool) (err error) {
	snapshot := p.recentSnapshot()
	if o.Life, err = snapshot.Life(o.SID); err != nil {
		return err
	} else if o.Life == "" {
		return errNotRunning
	}
	if o.Hold, err = p.holdReason(o.SID); err != nil {
		return err
	}
	monitor := snapshot.Socket(o.SID, "qmp")
	vm, err := askMonitor(monitor, o.Counters, p.cfg.Times.Monitor)
	if err != nil {
		return err
	}
	o.State, o.DiskRequests = vm.state, vm.diskRequests
	switch {
	case vm.state != health.Running:
		return nil
	case !vm.portOpen || !anyPort && p.hasSerialPort(o.Life):
		o.Answer = health.NoAgent
		return nil
	case vm.connected:
		o.Answer = health.Occupied
		return nil
	case !o.Ask || o.Hold != "":
		return nil
	}
	switch o.Answer, err = p.ask(o.SID, snapshot.Socket(o.SID, "qga")); o.Answer {
	case health.NotAsked, health.NoAgent, health.Occupied:
		return err
	case health.Answered, health.Frozen, health.Late:
		p.noteAnswer(o.SID, o.Life)
	case health.Silent:
		if err == nil {
			err = p.confirmSilence(o, monitor)
		}
		if err != nil { // The query counts as unanswered, but cannot show that the guest is dead.
			o.DiskRequests, o.Trouble = 0, err.Error()
		}
	}
	return nil
}

// confirmSilence checks the VM again, because a pause, a task or a stop of the agent since the first check would
// also explain the silence.
func (p *Probe) confirmSilence(o *health.Observation, monitor string) error {
	vm, err := askMonitor(monitor, true, p.cfg.Times.Monitor)
	if err == nil {
		o.Hold, err = p.holdReason(o.SID)
	}
	if err != nil {
		return err
	}
	o.State, o.DiskRequests = vm.state, vm.diskRequests
	if !vm.portOpen {
		o.Answer = health.NoAgent
	}
	return nil
}

// hasSerialPort reports whether the agent of a VM may be of the type "isa". That port is always open,
// so an agent that was stopped looks like a dead guest.
func (p *Probe) hasSerialPort(life string) bool {
	pid, _ := strconv.Atoi(life) // see agent.Snapshot.Life
	args, err := process.Table{Root: p.recentSnapshot().Paths().Proc}.Arguments(pid)
	return err != nil || !slices.ContainsFunc(args, func(arg string) bool {
		return strings.Contains(arg, "virtserialport") && strings.Contains(arg, agentPort)
	})
}

// maxSyncID keeps our IDs below those of Proxmox VE. It skips an answer with a lower ID than its own,
// and fails at a higher one or at zero.
const maxSyncID = 99

// ask queries an agent, unless another goroutine of the probe is already doing so. Two queries in a row would keep
// a third client waiting for too long.
func (p *Probe) ask(sid ha.SID, socket string) (health.Answer, error) {
	p.mu.Lock()
	p.syncID = p.syncID%maxSyncID + 1
	id, taken := p.syncID, p.asking[sid]
	p.asking[sid] = true
	p.mu.Unlock()
	if taken {
		return health.Occupied, nil
	}
	defer func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.asking, sid)
	}()
	return askAgent(socket, id, p.cfg.Times.Agent)
}
