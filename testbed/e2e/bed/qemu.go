package bed

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// The run states of QEMU, and its monitor. The states of a migration were seen with QEMU 7.2
// and qemu-server 9.2.6 on three nodes.
const (
	stateRunning  = "running"
	stateWaiting  = "inmigrate"   // on the target, until the transfer has ended
	stateArrived  = "paused"      // on the target, from then until it is resumed
	stateSent     = "postmigrate" // on the source, after the transfer
	statePanicked = "guest-panicked"
)

// These commands of the monitor stand for the two ends of the stream between two QEMUs.
const (
	commandSend    = "x-send"    // returns the memory
	commandReceive = "x-receive" // takes it
)

// qemu is the state of a VM's process. Only while that is stateRunning does it execute the guest.
type qemu struct {
	payload *payload

	mu        sync.Mutex
	state     string
	memory    int64 // the age of the disks that it fits, see Ledger.writeDisks
	autostart bool  // it was told to continue before the guest had arrived
}

// boot starts the guest from its disks. Proxmox builds QEMU without image locks (pve-qemu, patch 0001), so no other
// QEMU can prevent that.
func (q *qemu) boot() error { return q.execute(noteStarted) }

func (q *qemu) execute(note string) (err error) {
	if q.memory, err = q.payload.ledger.writeDisks(q.payload.guest.String()); err != nil {
		return err
	}
	q.state = stateRunning
	return q.payload.run(note)
}

// halt stops the guest if it runs, and reports whether it did.
func (q *qemu) halt(state string) bool {
	if q.state != stateRunning {
		return false
	}
	q.payload.pause()
	q.state = state
	return true
}

// receive ends the transfer on the target.
func (q *qemu) receive(memory int64) error {
	if q.state != stateWaiting {
		return errors.New("no migration is expected")
	}
	q.state, q.memory = stateArrived, memory
	if q.autostart {
		return q.resume()
	}
	return nil
}

// resume is the command cont: QEMU's qapi/misc.json. Like QEMU it does not know whether the
// guest has run elsewhere in the meantime. The ledger does.
func (q *qemu) resume() error {
	switch q.state {
	case stateRunning:
		return nil
	case stateWaiting:
		q.autostart = true
		return nil
	case statePanicked:
		return errors.New("the VM has to be reset")
	}
	if err := q.payload.ledger.checkMemory(q.payload.guest.String(), q.memory); err != nil {
		return err
	}
	return q.execute(noteResumed)
}

// monitorCommand is a message to the monitor.
type monitorCommand struct {
	Execute   string          `json:"execute"`
	Arguments monitorValues   `json:"arguments,omitzero"`
	ID        json.RawMessage `json:"id,omitempty"`
}

// monitorValues are the arguments or the result of a command.
type monitorValues struct {
	Status string `json:"status,omitempty"`
	Memory int64  `json:"memory,omitempty"`
}

type monitorError struct {
	Class string `json:"class"`
	Desc  string `json:"desc"`
}

// monitorAnswer is the answer to a command, with a result of the type R.
type monitorAnswer[R any] struct {
	Return R               `json:"return,omitempty"`
	Error  *monitorError   `json:"error,omitempty"`
	ID     json.RawMessage `json:"id,omitempty"`
}

// obey carries out a command. The VM has no agent and no local disks.
func (q *qemu) obey(c monitorCommand) (result any, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	switch c.Execute {
	case "qmp_capabilities":
		return monitorValues{}, nil
	case "query-status":
		return monitorValues{Status: q.state}, nil
	case "query-chardev", "query-blockstats":
		return []monitorValues{}, nil
	case "nbd-server-stop": // QEMU's blockdev-nbd.c
		return nil, errors.New("NBD server not running")
	case "cont":
		return monitorValues{}, q.resume()
	case "stop":
		q.halt(stateArrived)
		return monitorValues{}, nil
	case "quit":
		return monitorValues{}, unix.Kill(os.Getpid(), vmQuit)
	case commandReceive:
		return monitorValues{}, q.receive(c.Arguments.Memory)
	case commandSend:
		if !q.halt(stateSent) {
			return nil, fmt.Errorf("a VM in the state %s is not migrated here", q.state)
		}
		return monitorValues{Memory: q.memory}, nil
	}
	return nil, fmt.Errorf("unknown command %s", c.Execute)
}

// serveMonitor answers one client at a time, as QEMU does.
func (q *qemu) serveMonitor(listener net.Listener) {
	for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
		_, err := fmt.Fprintln(conn, `{"QMP": {"capabilities": []}}`)
		for in := json.NewDecoder(conn); err == nil; {
			var c monitorCommand
			if in.Decode(&c) != nil {
				break
			}
			a := monitorAnswer[any]{ID: c.ID}
			if a.Return, err = q.obey(c); err != nil {
				a.Return, a.Error = nil, &monitorError{"GenericError", err.Error()}
			}
			err = json.NewEncoder(conn).Encode(a)
		}
		_ = conn.Close()
	}
}

// listenMonitor makes the socket of a VM: QemuServer/Helpers.pm, qmp_socket.
func listenMonitor(id string) (net.Listener, error) {
	_ = os.Remove(vmFile(id, "qmp")) // left by a QEMU that was killed
	return net.Listen("unix", vmFile(id, "qmp"))
}

// askMonitor sends a command to a VM on this node.
func askMonitor(id string, c monitorCommand) (monitorValues, error) {
	return askSocket(vmFile(id, "qmp"), c)
}

func askSocket(socket string, c monitorCommand) (monitorValues, error) {
	conn, err := net.Dial("unix", socket)
	if err != nil {
		return monitorValues{}, err
	}
	defer conn.Close()
	var greeting, a monitorAnswer[monitorValues]
	in := json.NewDecoder(conn)
	err = errors.Join(conn.SetDeadline(time.Now().Add(time.Minute)), json.NewEncoder(conn).Encode(c), in.Decode(&greeting), in.Decode(&a))
	if err == nil && a.Error != nil {
		err = errors.New(a.Error.Desc)
	}
	return a.Return, err
}

// QEMUs returns the run state of every process of a VM on the node, by its guest. It depends on
// the processes, because a pid file may be gone.
func (n *Node) QEMUs() (map[string]string, error) {
	states := map[string]string{}
	for _, pid := range n.group().processes() {
		args := strings.Fields(procFile(pid, "cmdline"))
		if len(args) < 3 || filepath.Base(args[0]) != standInVM {
			continue
		}
		guest := guestName{"vm", args[2]}.String()
		if states[guest] != "" {
			return nil, fmt.Errorf("%s has two QEMUs of %s", n.Name, guest)
		}
		now, err := askSocket(fmt.Sprintf("/proc/%d/root%s", pid, vmFile(args[2], "qmp")), monitorCommand{Execute: "query-status"})
		if err != nil {
			return nil, fmt.Errorf("%s on %s: %w", guest, n.Name, err)
		}
		states[guest] = now.Status
	}
	return states, nil
}
