// Package nsthread runs code in another namespace, on a thread that is not used for
// anything else afterwards.
package nsthread

import (
	"fmt"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// A Kind is a kind of namespace.
type Kind string

// The kinds of namespaces that can be entered.
const (
	Mount   Kind = "mount"
	Network Kind = "network"
)

// Run runs action in a namespace, given as an open file such as /proc/PID/ns/mnt. It
// returns the error of action, or of entering the namespace.
func Run(namespace *os.File, kind Kind, action func() error) error {
	return onThread(func() error {
		if err := enter(int(namespace.Fd()), kind); err != nil {
			return fmt.Errorf("enter the %s namespace %s: %w", kind, namespace.Name(), err)
		}
		return action()
	})
}

func enter(fd int, kind Kind) error {
	if kind == Network {
		return unix.Setns(fd, unix.CLONE_NEWNET)
	}
	// Threads share their root and working directory. The kernel does not allow this
	// across mount namespaces.
	if err := unix.Unshare(unix.CLONE_FS); err != nil {
		return err
	}
	return unix.Setns(fd, unix.CLONE_NEWNS)
}

// onThread runs action on a thread that ends afterwards. This is never the main thread,
// because that would continue to exist, and /proc/self shows the namespaces of the main
// thread.
func onThread(action func() error) error {
	result := make(chan error, 1)
	go func() {
		runtime.LockOSThread() // unlocked only for the main thread: other threads end here
		if unix.Gettid() == unix.Getpid() {
			defer runtime.UnlockOSThread()
			result <- onThread(action) // on another thread, because this one is locked
			return
		}
		result <- action()
	}()
	return <-result
}
