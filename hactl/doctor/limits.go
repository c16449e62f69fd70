package doctor

import (
	"pveha/internal/ha"
	"pveha/internal/store"
)

// The checks of limits that are near.

// nearPercent is the usage, in percent, from which a limit is reported.
const nearPercent = 80

func largeFiles(x *checkRun) {
	for _, file := range sorted(x.Contents) {
		if percent := 100 * len(x.Contents[file]) / store.MaxFileSize; percent >= nearPercent {
			x.addFindingAt(file, 0, "it has %d %% of the 1 MiB that {pmxcfs} allows, beyond which it cannot be written", percent)
		}
	}
}

// capacity returns how much of the manager status all resources take.
func (f *Facts) capacity() *ha.Capacity {
	capacity := ha.NewCapacity(ha.MaxStatusSize, f.Nodes)
	for sid, r := range f.Resources.ByID {
		if r.State != ha.RequestIgnored {
			capacity.Add(sid)
		}
	}
	return capacity
}

func fullStatus(x *checkRun) {
	if capacity := x.capacity(); capacity.Fill() > 1 {
		x.addFinding("there are %d resources, and the manager status holds %d: the others are neither started nor recovered", capacity.Services, capacity.Limit())
	}
}

func crowdedStatus(x *checkRun) {
	if capacity := x.capacity(); capacity.Fill() <= 1 && 100*capacity.Fill() >= nearPercent {
		x.addFinding("there are %d resources, and the manager status holds %d: further ones would not be managed", capacity.Services, capacity.Limit())
	}
}

func fullRun(x *checkRun) {
	const plenty = 64 << 20
	if l := x.local; l.runFree < min(l.runSize/10, plenty) {
		x.addFinding("/run has only %d of %d KiB free: when it is full, this node cannot start {guests}", l.runFree>>10, l.runSize>>10).onNodes(x.Node)
	}
}

// databaseDir is where pmxcfs keeps its replica of /etc/pve.
const databaseDir = "/var/lib/pve-cluster"

func databaseLacksSpace(free, size uint64) bool {
	const plenty = 1 << 30
	return free < min(size/10, plenty)
}

func fullDatabaseDisk(x *checkRun) {
	if l := x.local; databaseLacksSpace(l.databaseFree, l.databaseSize) {
		x.addFinding("the disk with %s has only %d of %d MiB free: when it is full, {pmxcfs} fails, and this node is reset and cannot start {guests}",
			databaseDir, l.databaseFree>>20, l.databaseSize>>20).onNodes(x.Node)
	}
}
