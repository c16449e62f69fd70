package remains

import (
	"errors"
	"maps"
	"os/exec"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"pveha/internal/process"
)

// isRefusal reports whether an error is that of a DRBD device that has no quorum or no current data (ENODATA), or that
// may not be read in the secondary role (EMEDIUMTYPE). ENOTRECOVERABLE is not included, because DRBD returns it only
// until the last close (drbd_main.c, drbd_open and drbd_release).
func isRefusal(err error) bool {
	return errors.Is(err, unix.ENODATA) || errors.Is(err, unix.EMEDIUMTYPE)
}

// isReleased reports whether nothing holds a device that cannot be opened. Such a device needs no flush, because its last
// close has written and dropped its page cache.
func (v Volume) isReleased(open openFunc) bool {
	if !isSecondary(v.Number) || mayBeOpen(v.Path) {
		return false
	}
	// The kernel returns EBUSY before it asks the driver if the device is mounted or is part of another one. The call
	// also waits for a close that the driver is still working on.
	fd, err := open(v.Path, unix.O_RDONLY|unix.O_EXCL, 0)
	if err == nil {
		_ = unix.Close(fd) // the next attempt can flush it
	}
	// A read counts too, because a request of io_uring keeps the device open after its process has exited.
	inFlight := strings.Fields(deviceAttribute(v.Number, "inflight"))
	return isRefusal(err) && slices.Equal(inFlight, []string{"0", "0"})
}

var (
	secondaryLine = regexp.MustCompile(`(?m)^exists resource name:(\S+) role:Secondary\b`)
	deviceLine    = regexp.MustCompile(`(?m)^exists device name:(\S+) volume:\d+ minor:(\d+)\b`)
)

// isSecondary reports whether DRBD has demoted a device. Nothing else shows that its last close is complete: while I/O
// is suspended, that close waits without a descriptor, and its writes do not count as in flight yet.
func isSecondary(number string) bool {
	state, err := process.Output(exec.Command("drbdsetup", "events2", "--now", "all"))
	if err != nil {
		return false
	}
	secondary := map[string]bool{}
	for _, match := range secondaryLine.FindAllStringSubmatch(string(state), -1) {
		secondary[match[1]] = true
	}
	for _, match := range deviceLine.FindAllStringSubmatch(string(state), -1) {
		resource, minor := match[1], match[2]
		if strings.HasSuffix(number, ":"+minor) {
			return secondary[resource]
		}
	}
	return false
}

// mayBeOpen reports whether a process has a file open, or whether that is unknown.
func mayBeOpen(path string) bool {
	pids, err := proc.List()
	if err != nil {
		return true
	}
	for _, pid := range pids {
		links, err := descriptors(pid)
		if err != nil || slices.Contains(slices.Collect(maps.Values(links)), path) {
			return true
		}
	}
	return false
}
