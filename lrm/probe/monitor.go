package probe

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"pveha/internal/errno"
	"pveha/lrm/health"
	"pveha/lrm/internal/qmp"
)

// agentPort is the label that Proxmox VE gives to the character device of the agent.
const agentPort = "qga0"

// maxBytes is more than a monitor sends about the disks of any VM, with their chains of snapshots.
const maxBytes = 16 << 20

// vmFacts is what QEMU reports about a VM.
type vmFacts struct {
	state        health.RunState
	portOpen     bool // a program in the guest has the agent's port open; still true after a panic
	connected    bool // a client has the agent's socket
	diskRequests uint64
}

// askMonitor queries QEMU within one overall time limit. It waits for the greeting first, so that no command is
// left behind if another client has the monitor.
func askMonitor(socket string, counters bool, limit time.Duration) (vm vmFacts, err error) {
	defer func() {
		if timeout := net.Error(nil); errors.As(err, &timeout) && timeout.Timeout() {
			err = errors.New("QEMU does not answer")
		} else if err != nil {
			err = fmt.Errorf("cannot ask QEMU: %w", errno.Plain(err))
		}
	}()
	deadline := time.Now().Add(limit)
	conn, err := qmp.Dial(socket, maxBytes)
	if err != nil {
		return vm, errno.Plain(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(deadline) // it fails only on a closed connection
	if err := conn.AwaitGreeting(); err != nil {
		return vm, err
	}
	commands := []string{"qmp_capabilities", "query-status", "query-chardev"}
	if counters {
		commands = append(commands, "query-blockstats")
	}
	err = conn.Pipeline(commands, vm.read)
	return vm, err
}

// read parses the result of a command into vm.
func (vm *vmFacts) read(command string, answer json.RawMessage) (err error) {
	switch command {
	case "query-status":
		var status struct{ Status health.RunState }
		err = json.Unmarshal(answer, &status)
		vm.state = status.Status
	case "query-chardev":
		var devices []struct {
			Label, Filename string
			Open            bool `json:"frontend-open"`
		}
		err = json.Unmarshal(answer, &devices)
		for _, d := range devices {
			if d.Label == agentPort {
				vm.portOpen, vm.connected = d.Open, !strings.HasPrefix(d.Filename, "disconnected:")
			}
		}
	case "query-blockstats":
		var disks []struct{ Stats diskStats }
		err = json.Unmarshal(answer, &disks)
		for _, d := range disks {
			s := d.Stats
			vm.diskRequests += s.Reads + s.Writes + s.Flushes + s.Discards + s.FailedReads + s.FailedWrites
		}
	}
	return err
}

// diskStats are the requests of a guest to one disk. One that failed is a sign of life too.
type diskStats struct {
	Reads        uint64 `json:"rd_operations"`
	Writes       uint64 `json:"wr_operations"`
	Flushes      uint64 `json:"flush_operations"`
	Discards     uint64 `json:"unmap_operations"`
	FailedReads  uint64 `json:"failed_rd_operations"`
	FailedWrites uint64 `json:"failed_wr_operations"`
}
