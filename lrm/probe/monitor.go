package probe

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"pveha/internal/errno"
	"pveha/lrm/health"
)

// agentPort is the label that Proxmox VE gives to the character device of the agent.
const agentPort = "qga0"

// maxBytes is more than a monitor sends about the disks of any VM, with their chains of snapshots.
const maxBytes = 16 << 20

// vmFacts is what QEMU says of a VM.
type vmFacts struct {
	state        health.RunState
	portOpen     bool // by a program in the guest; it stays so after a panic
	connected    bool // a client has the agent's socket
	diskRequests uint64
}

// dial connects to a socket of QEMU. That fails at once if its queue is full.
func dial(socket string, deadline time.Time) (net.Conn, error) {
	conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Net: "unix", Name: socket})
	if err != nil {
		return nil, errno.Plain(err)
	}
	_ = conn.SetDeadline(deadline) // it fails only on a closed connection
	return conn, nil
}

// askMonitor asks all in one write. It waits for the greeting first, so that no command is left behind
// if another client has the monitor.
func askMonitor(socket string, counters bool, limit time.Duration) (vm vmFacts, err error) {
	defer func() {
		if timeout := net.Error(nil); errors.As(err, &timeout) && timeout.Timeout() {
			err = errors.New("QEMU does not answer")
		} else if err != nil {
			err = fmt.Errorf("cannot ask QEMU: %w", errno.Plain(err))
		}
	}()
	conn, err := dial(socket, time.Now().Add(limit))
	if err != nil {
		return vm, err
	}
	defer conn.Close()
	in := json.NewDecoder(io.LimitReader(conn, maxBytes))
	if err := in.Decode(&struct{}{}); err != nil {
		return vm, err
	}
	commands := []string{"qmp_capabilities", "query-status", "query-chardev"}
	if counters {
		commands = append(commands, "query-blockstats")
	}
	var text []byte
	for _, name := range commands {
		text = fmt.Appendf(text, `{"execute":%q,"id":%q}`, name, name)
	}
	if _, err := conn.Write(text); err != nil {
		return vm, err
	}
	for len(commands) > 0 {
		var m struct {
			ID     json.RawMessage `json:"id"`
			Return json.RawMessage `json:"return"`
		}
		if err := in.Decode(&m); err != nil {
			return vm, err
		}
		if strings.Trim(string(m.ID), `"`) != commands[0] {
			continue // an event, or an answer for a client that has left
		}
		if m.Return == nil {
			return vm, fmt.Errorf("%s is refused", commands[0])
		}
		if err := vm.read(commands[0], m.Return); err != nil {
			return vm, fmt.Errorf("%s: %w", commands[0], err)
		}
		commands = commands[1:]
	}
	return vm, nil
}

// read takes the answer to a command.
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
