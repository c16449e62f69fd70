package daemon

import (
	"fmt"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// monotonic returns the clock that systemd uses to order messages.
func monotonic() time.Duration {
	var ts unix.Timespec
	// This clock exists in every kernel, so the call cannot fail.
	_ = unix.ClockGettime(unix.CLOCK_MONOTONIC, &ts)
	return time.Duration(ts.Nano())
}

// NodeName returns the name of this node in the cluster: the host name up to the first
// dot.
func NodeName() (string, error) {
	name, err := os.Hostname()
	if err != nil {
		return "", fmt.Errorf("cannot tell the name of this node: %w", err)
	}
	name, _, _ = strings.Cut(name, ".")
	return name, nil
}
