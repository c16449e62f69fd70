package process

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// NoCoreDumps keeps the memory of this process, and of those that it starts, out of core
// dumps. The limit alone is not enough: the kernel ignores it when it pipes a dump to a
// program. The filter leaves such a dump without any memory.
func NoCoreDumps() error {
	return errors.Join(
		os.NewSyscallError("setrlimit", unix.Setrlimit(unix.RLIMIT_CORE, &unix.Rlimit{})),
		os.WriteFile("/proc/self/coredump_filter", []byte("0"), 0),
	)
}
