// Package sdnotify reports the state of a service to systemd, with the protocol of
// sd_notify(3).
package sdnotify

import (
	"os"

	"golang.org/x/sys/unix"
)

// Notifier sends datagrams with NAME=value lines to the socket named by NOTIFY_SOCKET.
type Notifier struct {
	fd int
	to unix.Sockaddr
}

// New returns nil if the path is empty; a nil Notifier does nothing. A path that begins
// with "@" is an abstract name.
func New(path string) (*Notifier, error) {
	if path == "" {
		return nil, nil
	}
	fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return nil, os.NewSyscallError("socket", err)
	}
	return &Notifier{fd: fd, to: &unix.SockaddrUnix{Name: path}}, nil
}

// Send sends the lines. It never blocks, and ignores errors: the service works even if
// systemd does not listen.
func (n *Notifier) Send(lines string) {
	if n != nil {
		_ = unix.Sendto(n.fd, []byte(lines), unix.MSG_NOSIGNAL, n.to)
	}
}

// Close frees the descriptor.
func (n *Notifier) Close() {
	if n != nil {
		_ = unix.Close(n.fd)
	}
}
