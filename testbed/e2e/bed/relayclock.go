package bed

import (
	"encoding/binary"
	"fmt"
	"io"
	"time"

	"golang.org/x/sys/unix"
)

// The containers share the clock of the host, but a virtual machine has its own. Its relay takes the place of NTP, so
// that the nodes still agree after the host's clock was stepped, for example because the host was suspended.

const (
	clockPollInterval = time.Second
	// clockTolerance is more than the error at boot, when the kernel reads whole seconds from the hardware clock.
	clockTolerance = 2 * time.Second
)

// serveClock answers each byte with the host's time, in nanoseconds since 1970.
func serveClock(conn io.ReadWriter) error {
	for request := make([]byte, 1); ; {
		if _, err := io.ReadFull(conn, request); err != nil {
			return err
		}
		if err := binary.Write(conn, binary.BigEndian, time.Now().UnixNano()); err != nil {
			return err
		}
	}
}

// openClock runs inside the virtual machine.
func openClock() (serve func() error, err error) {
	host, err := dialRelay(channelClock)
	return func() error {
		for {
			if err := synchronizeClock(host); err != nil {
				return fmt.Errorf("synchronizing the clock: %w", err)
			}
			time.Sleep(clockPollInterval)
		}
	}, err
}

// synchronizeClock steps the local clock if it is certainly wrong. The host reads its clock at some time between the
// request and the answer, so a slow answer causes no step.
func synchronizeClock(host io.ReadWriter) error {
	asked := time.Now()
	if _, err := host.Write([]byte{0}); err != nil {
		return err
	}
	var nanoseconds int64
	if err := binary.Read(host, binary.BigEndian, &nanoseconds); err != nil {
		return err
	}
	hostTime := time.Unix(0, nanoseconds)
	ahead := asked.Sub(hostTime) > clockTolerance
	behind := time.Until(hostTime) > clockTolerance
	if !ahead && !behind {
		return nil
	}
	corrected := unix.NsecToTimespec(nanoseconds)
	return unix.ClockSettime(unix.CLOCK_REALTIME, &corrected)
}
