package agent

import (
	"fmt"
	"time"

	"pveha/internal/ha"
	"pveha/lrm/remains"
)

const (
	// sharedDeviceLimit is how long a container that is stopped for a move waits for others to unmount its block devices.
	// It outlasts their shutdown if they are moved at the same time.
	sharedDeviceLimit = 90 * time.Second
	sharedDevicePause = 250 * time.Millisecond
)

// stopToLeave calls stop, which must stop a guest for a move. It then waits until no other container has one of the guest's
// block devices mounted, because the target would mount the same file system a second time.
func (a *Agent) stopToLeave(sid ha.SID, stop func(ha.SID) error) error {
	var instance remains.Instance
	if sid.Type() == "ct" && a.cfg.Remains != nil {
		var err error
		if instance, err = a.inspect(sid); err != nil {
			return err
		}
	}
	if err := stop(sid); err != nil {
		return err
	}
	return awaitSharedDevices(sid, instance.SharedDevice, sharedDeviceLimit)
}

// awaitSharedDevices waits until sharedDevice returns "".
func awaitSharedDevices(sid ha.SID, sharedDevice func() string, limit time.Duration) error {
	for began := time.Now(); ; time.Sleep(sharedDevicePause) {
		device := sharedDevice()
		if device == "" {
			return nil
		}
		if time.Since(began) >= limit {
			return fmt.Errorf("service %s is not moved: another container on this node has %q mounted", sid, device)
		}
	}
}
