package remains

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// QEMU reaches Ceph, iSCSI and NBD servers through its own TCP connections. The kernel keeps retransmitting their
// data after the process has exited.

// connection is a line of /proc/net/tcp.
type connection struct {
	local, peer string
	link        string // the target of a descriptor's link
	unsent      uint64 // bytes that the peer has not acknowledged; a FIN counts as one
}

// toCephMonitor reports whether the peer has one of the ports of Ceph's monitors, 3300 and 6789. A monitor gets no data
// of a disk. During an outage librbd abandons its connection to one, whose keep-alives then stay unsent for minutes.
func (c connection) toCephMonitor() bool {
	return strings.HasSuffix(c.peer, ":0CE4") || strings.HasSuffix(c.peer, ":1A85")
}

// orphanLink is the link of a connection that no process has open.
const orphanLink = "socket:[0]"

func connections() (all []connection, err error) {
	const local, peer, state, queues, inode, listening = 1, 2, 3, 4, 9, "0A"
	for _, table := range []string{"net/tcp", "net/tcp6"} {
		text, err := proc.Read(os.Getpid(), table)
		if err != nil {
			return nil, err
		}
		for line := range strings.Lines(string(text)) {
			fields := strings.Fields(line)
			if len(fields) <= inode || fields[state] == listening {
				continue
			}
			sendQueue, _, _ := strings.Cut(fields[queues], ":")
			if unsent, err := strconv.ParseUint(sendQueue, 16, 64); err == nil {
				all = append(all, connection{local: fields[local], peer: fields[peer], link: "socket:[" + fields[inode] + "]", unsent: unsent})
			}
		}
	}
	return all, nil
}

// tcpSockets returns the links of a process's TCP sockets by descriptor. It is much cheaper than [connections].
func tcpSockets(pid int) (map[int]string, error) {
	links, err := descriptors(pid)
	maps.DeleteFunc(links, func(fd int, link string) bool {
		if !strings.HasPrefix(link, "socket:") {
			return true
		}
		protocol := make([]byte, 32)
		_, err := unix.Getxattr(fmt.Sprintf("/proc/%d/fd/%d", pid, fd), "system.sockprotoname", protocol)
		return err == nil && !bytes.HasPrefix(protocol, []byte("TCP"))
	})
	return links, err
}

func peersOf(pid int) (peers []string, err error) {
	sockets, err := tcpSockets(pid)
	if err != nil || len(sockets) == 0 {
		return nil, err
	}
	links := slices.Sorted(maps.Values(sockets))
	all, err := connections()
	for _, c := range all {
		if _, found := slices.BinarySearch(links, c.link); found && !c.toCephMonitor() {
			peers = append(peers, c.peer)
		}
	}
	return peers, err
}

// hasUnsentData reports whether a closed connection still tries to deliver data to one of the peers.
func hasUnsentData(peers []string) (bool, error) {
	orphans, err := sendingOrphans(peers)
	return len(orphans) > 0, err
}

func sendingOrphans(peers []string) ([]connection, error) {
	if len(peers) == 0 {
		return nil, nil
	}
	all, err := connections()
	return slices.DeleteFunc(all, func(c connection) bool {
		return c.link != orphanLink || c.unsent <= 1 || !slices.Contains(peers, c.peer)
	}), err
}

// DiscardUnsentData makes the kernel reset the connections of a process when it exits. If that fails, the
// verification waits until the kernel has given up on them.
func DiscardUnsentData(pid int) {
	pidfd, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		return
	}
	sockets, _ := tcpSockets(pid)
	for fd := range sockets {
		if socket, err := unix.PidfdGetfd(pidfd, fd, 0); err == nil {
			_ = unix.SetsockoptLinger(socket, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1})
			_ = unix.Close(socket)
		}
	}
	_ = unix.Close(pidfd)
}
