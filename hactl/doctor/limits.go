package doctor

import "pveha/pmxcfsio"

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

func fullRun(x *exam) {
	const plenty = 64 << 20
	if l := x.local; l.runFree < min(l.runSize/10, plenty) {
		x.say("/run has only %d of %d KiB free: when it is full, this node cannot start guests", l.runFree>>10, l.runSize>>10).on(x.Node)
	}
}
