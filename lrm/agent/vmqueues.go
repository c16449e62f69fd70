package agent

import (
	"encoding/json"
	"errors"
	"strings"

	"pveha/lrm/internal/diskstate"
	"pveha/lrm/internal/qmp"
)

// A guest passes its requests to a virtio disk through queues. QEMU counts how many it has taken from each queue and not
// yet returned, so a hung request can be seen without sending another one.
//
// x-query-virtio-queue-status (QEMU 7.2 and later, hw/virtio/virtio.c) only copies those counters. It must not be used
// for a vhost device, whose queue it would stop. qemu-server creates no disk or controller of that kind.

const (
	// firstSCSIQueue is the first queue for requests. Those before it carry control messages and events.
	firstSCSIQueue = 2
	// maxQueues is QEMU's limit for one device.
	maxQueues = 1024
)

// queueAddress has the arguments of x-query-virtio-queue-status.
type queueAddress struct {
	Path  string `json:"path"`
	Queue int    `json:"queue"`
}

// firstQueue returns where the requests to a disk are queued, if that device serves no other disk. qemu-server names a
// controller virtioscsiN only if it belongs to scsiN alone. These are also all the disks that can have an I/O thread.
func firstQueue(key string) (first queueAddress, exists bool) {
	backend := func(device string) string { return "/machine/peripheral/" + device + "/virtio-backend" }
	switch {
	case strings.HasPrefix(key, "virtio"):
		return queueAddress{Path: backend(key)}, true
	case strings.HasPrefix(key, "scsi"):
		return queueAddress{Path: backend("virtio" + key), Queue: firstSCSIQueue}, true
	}
	return queueAddress{}, false
}

// queueOf adds up the queues of a disk such as "scsi0". The sum is zero if QEMU does not show them.
func (q vmMonitor) queueOf(key string) (sum diskstate.Queue, err error) {
	address, exists := firstQueue(key)
	if !exists {
		return sum, nil
	}
	conn, err := q.connect()
	if err != nil {
		return sum, err
	}
	defer conn.Close()
	for ; address.Queue < maxQueues; address.Queue++ {
		arguments, _ := json.Marshal(address) // it has only a string and a number
		answer, err := q.command(conn, "x-query-virtio-queue-status", arguments)
		if errors.As(err, &qmp.RefusedError{}) { // there is no such queue, device or command
			break
		}
		if err != nil {
			return sum, err
		}
		var status struct {
			InUse     uint64 `json:"inuse"`
			UsedIndex uint64 `json:"used-idx"`
		}
		if err := json.Unmarshal(answer, &status); err != nil {
			return sum, err
		}
		sum.Pending += status.InUse
		sum.Returned += status.UsedIndex
	}
	return sum, nil
}
