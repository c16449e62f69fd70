package storageprobe

import (
	"strings"
	"syscall"
)

// storageErrors are the errors of a system call that show a failed storage. Others, such as EACCES, show nothing.
// ESHUTDOWN is what a CephFS client gets after its eviction.
var storageErrors = []syscall.Errno{
	syscall.EIO, syscall.ESTALE, syscall.ENOTCONN, syscall.ECONNABORTED, syscall.ECONNREFUSED,
	syscall.EHOSTDOWN, syscall.EHOSTUNREACH, syscall.ENETUNREACH, syscall.ETIMEDOUT, syscall.ENODEV, syscall.ESHUTDOWN,
}

// judgeAccess returns the judge for a program that accesses a path, and ends each error message with the text of its
// error number.
func judgeAccess(path string) func(output string, succeeded bool) Result {
	return func(output string, succeeded bool) Result {
		for _, errno := range storageErrors {
			if strings.Contains(strings.ToLower(output), ": "+errno.Error()+"\n") {
				return Result{Known: true, Fault: path + " fails with '" + errno.Error() + "'"}
			}
		}
		return Result{Known: succeeded}
	}
}

// DirectRead returns a probe that reads the first block of a file or a device, bypassing the page cache.
func DirectRead(cfg Config, path string) *Probe {
	command := []string{"dd", "if=" + path, "of=/dev/null", "iflag=direct", "bs=4096", "count=1", "status=none"}
	return Command(cfg, path, command, judgeAccess(path))
}
