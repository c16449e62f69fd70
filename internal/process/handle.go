package process

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// Handle refers to one process. It never refers to another one, even if the process
// ends and its ID is reused.
type Handle struct {
	file *os.File // a pidfd, readable when the process has ended
}

// Open returns a handle for the process that has this ID now. If there is none, the
// error is [syscall.ESRCH].
func Open(pid int) (*Handle, error) {
	fd, err := unix.PidfdOpen(pid, unix.PIDFD_NONBLOCK)
	if err != nil {
		return nil, fmt.Errorf("pidfd_open(%d): %w", pid, err)
	}
	return &Handle{os.NewFile(uintptr(fd), fmt.Sprintf("pidfd of %d", pid))}, nil
}

// Wait returns nil when the process has ended; a zombie counts as ended. It returns an
// error if the handle is closed first.
func (h *Handle) Wait() error {
	raw, err := h.file.SyscallConn()
	if err != nil {
		return err
	}
	var failed error
	err = raw.Read(func(fd uintptr) bool {
		var ended bool
		ended, failed = readable(int(fd))
		return ended || failed != nil
	})
	return errors.Join(err, failed)
}

// Ended reports whether all threads of the process are known to have ended.
func (h *Handle) Ended() (ended bool) {
	return h.control(func(fd int) (err error) {
		ended, err = readable(fd)
		return err
	}) == nil && ended
}

// Signal sends a signal to the process.
func (h *Handle) Signal(signal unix.Signal) error {
	return h.control(func(fd int) error { return unix.PidfdSendSignal(fd, signal, nil, 0) })
}

func (h *Handle) control(do func(fd int) error) error {
	raw, err := h.file.SyscallConn()
	if err != nil {
		return err
	}
	var failed error
	err = raw.Control(func(fd uintptr) { failed = do(int(fd)) })
	return errors.Join(err, failed)
}

func readable(fd int) (bool, error) {
	fds := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
	for {
		n, err := unix.Poll(fds, 0)
		if errors.Is(err, unix.EINTR) {
			continue
		}
		return n > 0, err
	}
}

// Close releases the handle and ends a Wait.
func (h *Handle) Close() error {
	return h.file.Close()
}
