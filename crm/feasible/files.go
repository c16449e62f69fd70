package feasible

import (
	"slices"
	"strings"
)

// universalDevices exist on every node. The kernel has them built in, or systemd creates them so that their module loads on demand.
var universalDevices = strings.Fields(`/dev/full /dev/fuse /dev/kmsg /dev/loop-control /dev/net /dev/net/tun /dev/null /dev/ppp
	/dev/random /dev/urandom /dev/vhost-net /dev/zero`)

// interchangeablePaths, and all paths below them, are accelerators and parts of the operating system. Unlike a disk, a serial port
// or a directory with data, they serve a guest on any node that has them.
var interchangeablePaths = strings.Fields(`/dev/accel /dev/dri /dev/kfd /dev/kvm /dev/nvidia /dev/nvidia-caps /dev/nvidia-modeset
	/dev/nvidia-uvm /dev/nvidia-uvm-tools /dev/nvidiactl /etc/localtime /lib/modules /proc /sys /usr/lib /usr/share /usr/src`)

func isInterchangeable(path string) bool {
	return isBelow(strings.TrimRight(path, "0123456789"), "/", interchangeablePaths)
}

// servesAnyGuest reports whether a path of the target is as good as that of the guest's own node. isReported says whether the
// LRM of the target has looked for it.
func servesAnyGuest(path string, isReported bool) bool {
	return slices.Contains(universalDevices, path) || isReported && isInterchangeable(path)
}

// nodeFile checks a file or a device that each node has for itself, by what the LRM of the target has published. It reports whether
// that LRM has looked. id is the path or the ID of the volume.
func (k *check) nodeFile(key, id string) (isKnown bool) {
	file, isKnown := k.host(k.To).conditions.Files[id]
	if file.Fault != "" {
		k.refuse(fileMissing, id, key)
	}
	return isKnown
}

// lacksFile is nodeFile for a path whose existence does not show that it is the same device, or has the guest's data.
func (k *check) lacksFile(key, id string) bool {
	return k.nodeFile(key, id) && k.host(k.To).conditions.Files[id].Fault != ""
}
