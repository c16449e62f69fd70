package wdclient

import (
	"cmp"
	"errors"

	"golang.org/x/sys/unix"
)

// ErrNoMultiplexer means that nothing listens on the socket.
var ErrNoMultiplexer = errors.New("watchdog-mux does not run")

// Probe returns [ErrNoMultiplexer] if [Open] is certain to fail. An empty path is [DefaultPath].
//
// It must not connect, because the machine is reset if a client dies before it has signed off. It therefore uses a datagram socket.
// Linux refuses that with EPROTOTYPE if a stream socket is bound to the path, and with ECONNREFUSED if only the file is left
// (net/unix/af_unix.c, unix_find_bsd).
func Probe(path string) error {
	fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil //nolint:nilerr // nothing is known
	}
	defer unix.Close(fd) //nolint:errcheck // nothing was written
	err = unix.Connect(fd, &unix.SockaddrUnix{Name: cmp.Or(path, DefaultPath)})
	if errors.Is(err, unix.ENOENT) || errors.Is(err, unix.ECONNREFUSED) {
		return ErrNoMultiplexer
	}
	return nil
}
