package remains

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"

	"pveha/internal/ha"
)

// DiscardOrphans drops the unsent data of connections to the peers of a service that are already closed.
// [DiscardUnsentData] cannot reach them. libiscsi, for example, closes a connection that is silent for 25 seconds, and
// the kernel then retransmits its writes for another 100 seconds.
//
// If this fails or is not supported, the verification waits until the kernel has given up.
func (t *Tracker) DiscardOrphans(sid ha.SID) error {
	r, err := t.load(sid)
	if err != nil || !canDestroyOrphans(kernelRelease()) {
		return err
	}
	orphans, err := sendingOrphans(r.Peers)
	if err != nil || len(orphans) == 0 {
		return err
	}
	conn, err := netlink.Dial(unix.NETLINK_SOCK_DIAG, nil)
	if err != nil {
		return err
	}
	defer conn.Close()
	for _, c := range orphans {
		header := netlink.Header{Type: unix.SOCK_DESTROY, Flags: netlink.Request | netlink.Acknowledge}
		if _, err := conn.Execute(netlink.Message{Header: header, Data: c.diagRequest()}); err != nil && !errors.Is(err, unix.ENOENT) {
			return fmt.Errorf("destroying a closed connection: %w", err)
		}
	}
	return nil
}

func kernelRelease() string { return readAttribute("/proc/sys/kernel/osrelease") }

// canDestroyOrphans reports whether a kernel is 6.11 or later. Before, tcp_abort in net/ipv4/tcp.c stops the timers of a
// closed socket without removing it, so the socket would seem to have unsent data for ever.
func canDestroyOrphans(release string) bool {
	var major, minor int
	_, _ = fmt.Sscanf(release, "%d.%d", &major, &minor) // they stay 0 for an unknown form
	return major > 6 || major == 6 && minor >= 11
}

// diagRequest returns the struct inet_diag_req_v2 that names a connection, see sock_diag(7).
func (c connection) diagRequest() []byte {
	const allStates, anyInterface, anyCookie = 0xffffffff, 0, 0xffffffffffffffff
	localAddress, localPort := parseEndpoint(c.local)
	peerAddress, peerPort := parseEndpoint(c.peer)
	family := byte(unix.AF_INET)
	if len(c.peer) > len("0100007F:0016") {
		family = unix.AF_INET6
	}
	request := []byte{family, unix.IPPROTO_TCP, 0, 0}
	request = binary.NativeEndian.AppendUint32(request, allStates)
	request = binary.BigEndian.AppendUint16(request, localPort)
	request = binary.BigEndian.AppendUint16(request, peerPort)
	request = append(request, localAddress[:]...)
	request = append(request, peerAddress[:]...)
	request = binary.NativeEndian.AppendUint32(request, anyInterface)
	return binary.NativeEndian.AppendUint64(request, anyCookie)
}

// parseEndpoint reads an address as /proc/net/tcp prints it: words of 32 bits in the byte order of the machine, and the
// port, all in hexadecimal.
func parseEndpoint(text string) (address [16]byte, port uint16) {
	const digits = 8
	words, portText, _ := strings.Cut(text, ":")
	for i := 0; (i+1)*digits <= len(words) && i < len(address)/4; i++ {
		word, _ := strconv.ParseUint(words[i*digits:(i+1)*digits], 16, 32) // the kernel has printed it
		binary.NativeEndian.PutUint32(address[i*4:], uint32(word))
	}
	number, _ := strconv.ParseUint(portText, 16, 16)
	return address, uint16(number)
}
