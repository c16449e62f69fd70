package doctor

import (
	"pveha/internal/ha"
	"pveha/pmxcfsio"
)

// The checks of limits that are near.

// nearPercent is from which share on a limit is near.
const nearPercent = 80

func largeFiles(x *exam) {
	for _, file := range sorted(x.files) {
		if percent := 100 * len(x.files[file]) / pmxcfsio.MaxFileSize; percent >= nearPercent {
			x.at(file, 0, "it has %d %% of the 1 MiB that pmxcfs allows, beyond which it cannot be written", percent)
		}
	}
}

// room returns that of the manager status with all resources in it.
func (f *Facts) room() *ha.Room {
	room := ha.NewRoom(ha.MaxStatusSize, f.Nodes)
	for sid, r := range f.resources.ByID {
		if r.State != ha.RequestIgnored {
			room.Add(sid)
		}
	}
	return room
}

func fullStatus(x *exam) {
	if room := x.room(); room.Fill() > 1 {
		x.say("there are %d resources, and the manager status holds %d: the others are neither started nor recovered", room.Services, room.Limit())
	}
}

func crowdedStatus(x *exam) {
	if room := x.room(); room.Fill() <= 1 && 100*room.Fill() >= nearPercent {
		x.say("there are %d resources, and the manager status holds %d: further ones would not be managed", room.Services, room.Limit())
	}
}

func fullRun(x *exam) {
	const plenty = 64 << 20
	if l := x.local; l.runFree < min(l.runSize/10, plenty) {
		x.say("/run has only %d of %d KiB free: when it is full, this node cannot start guests", l.runFree>>10, l.runSize>>10).on(x.Node)
	}
}
