package commands

import (
	"slices"

	"pveha/crm/fencecheck"
)

// SuspendedDevice is a fence device that no master uses until an administrator clears it.
type SuspendedDevice struct {
	Device string `json:"device" doc:"Name of the device."`
	Reason string `json:"reason" doc:"Why it is suspended."`
}

// suspendedDevices names each device that has to be cleared once. A damaged state file suspends all of them.
func suspendedDevices(devices *fencecheck.Status) (all []SuspendedDevice) {
	add := func(device, reason string) {
		if !slices.ContainsFunc(all, func(known SuspendedDevice) bool { return known.Device == device }) {
			all = append(all, SuspendedDevice{Device: device, Reason: reason})
		}
	}
	for _, suspension := range devices.Suspensions {
		add(suspension.Device, suspension.Reason)
	}
	if devices.State.Damage != nil {
		for _, connection := range devices.Connections() {
			add(connection.Device, connection.Reason)
		}
	}
	return all
}
