package wdclient

import (
	"cmp"
	"errors"
	"syscall"
)

// ErrNoMultiplexer means that nothing listens on the socket.
var ErrNoMultiplexer = errors.New("watchdog-mux does not run")

// Probe returns [ErrNoMultiplexer] if [Open] is certain to fail. An empty path is [DefaultPath].
//
// It must not connect, because the machine is reset if a client dies before it has signed off. It therefore uses a datagram socket.
// Linux refuses that with EPROTOTYPE if a stream socket is bound to the path, and with ECONNREFUSED if only the file is left
// (net/unix/af_unix.c, unix_find_bsd).
func Probe(path string) error {
	fd, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil // nothing is known
	}
	defer syscall.Close(fd) //nolint:errcheck // nothing was written
	err = syscall.Connect(fd, &syscall.SockaddrUnix{Name: cmp.Or(path, DefaultPath)})
	if errors.Is(err, syscall.ENOENT) || errors.Is(err, syscall.ECONNREFUSED) {
		return ErrNoMultiplexer
	}
	return nil
}
