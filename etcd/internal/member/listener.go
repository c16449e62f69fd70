package member

import (
	"cmp"
	"context"
	"net"
	"syscall"
	"time"

	"go.etcd.io/etcd/server/v3/etcdserver/api/rafthttp"
	"golang.org/x/sys/unix"
)

// listenForPeers listens like etcd's own peer listener, but also drops a connection whose data is not
// acknowledged in time.
//
// A member sends its Raft messages over streams that the other members have opened. These survive a network
// outage, because small writes only fill the socket buffer and etcd's read timeout has no effect on the
// dialing side. Nothing would then arrive until TCP's next retransmission, whose interval doubles up to two
// minutes. Once a stream is dropped, etcd sends over new connections instead.
func listenForPeers(address string) (net.Listener, error) {
	config := net.ListenConfig{Control: setUserTimeout}
	config.SetMultipathTCP(false) // it lacks that option
	listener, err := config.Listen(context.Background(), "tcp", address)
	if err != nil {
		return nil, err
	}
	return peerListener{listener}, nil
}

// setUserTimeout sets TCP_USER_TIMEOUT, which the accepted sockets inherit.
func setUserTimeout(_, _ string, socket syscall.RawConn) error {
	var refused error
	err := socket.Control(func(fd uintptr) {
		refused = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(rafthttp.ConnWriteTimeout.Milliseconds()))
	})
	return cmp.Or(err, refused)
}

type peerListener struct{ net.Listener }

func (l peerListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return peerConn{conn}, nil
}

// peerConn applies etcd's timeouts to each read and write.
type peerConn struct{ net.Conn }

func (c peerConn) Read(p []byte) (int, error) {
	if err := c.SetReadDeadline(time.Now().Add(rafthttp.ConnReadTimeout)); err != nil {
		return 0, err
	}
	return c.Conn.Read(p)
}

func (c peerConn) Write(p []byte) (int, error) {
	if err := c.SetWriteDeadline(time.Now().Add(rafthttp.ConnWriteTimeout)); err != nil {
		return 0, err
	}
	return c.Conn.Write(p)
}
