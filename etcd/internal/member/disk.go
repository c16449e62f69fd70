package member

import (
	"context"
	"fmt"
	"os"
	"syscall"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/etcd/internal/settings"
	"pveha/internal/ha"
)

const (
	// fullBytes is what etcd allocates for the next file of its write-ahead log.
	fullBytes = 64 << 20
	// A disk is nearly full if less than a tenth is available, but that limit is kept within these bounds.
	minLowBytes = 256 << 20
	maxLowBytes = 2 << 30

	fullInodes = 16
	lowInodes  = 1000

	// crashPause is the longest wait for disk space after a crash.
	crashPause = time.Minute
)

// diskState returns the state of the disk that holds the database. last is the previous result.
func diskState(place settings.Place, last hacfg.DiskState) hacfg.DiskState {
	var fs syscall.Statfs_t
	if syscall.Statfs(place.Database(), &fs) != nil {
		return ""
	}
	return classifyDisk(&fs, last)
}

// classifyDisk leaves a state only a quarter above its limit, so that a disk at the limit is reported once.
func classifyDisk(fs *syscall.Statfs_t, last hacfg.DiskState) hacfg.DiskState {
	blockSize := uint64(fs.Bsize)
	below := func(blocks, bytes, inodes uint64, already bool) bool {
		if already {
			bytes += bytes / 4
			inodes += inodes / 4
		}
		return blocks*blockSize < bytes || fs.Files > 0 && fs.Ffree < inodes // btrfs counts no inodes
	}
	lowBytes := min(max(fs.Blocks*blockSize/10, minLowBytes), maxLowBytes)
	switch {
	case fs.Blocks == 0:
		return ""
	case below(fs.Bfree, fullBytes, fullInodes, last == hacfg.DiskFull): // root may use the reserved blocks
		return hacfg.DiskFull
	case below(fs.Bavail, lowBytes, lowInodes, last == hacfg.DiskLow):
		return hacfg.DiskLow
	}
	return hacfg.DiskOK
}

// awaitSpace delays the restart of a member that has crashed on a full disk, because it would crash again at
// once. No other start is delayed, and the wait is limited, because the remaining space may be enough.
func awaitSpace(ctx context.Context, place settings.Place, log func(ha.Entry)) {
	full := func() bool { return diskState(place, "") == hacfg.DiskFull }
	if _, err := os.Stat(place.Started()); err != nil || !full() {
		return
	}
	text := fmt.Sprintf("the member has failed, and the disk of %s is full: waiting up to %.0f s for free space", place.Database(), crashPause.Seconds())
	log(ha.Entry{Level: ha.LevelErr, Text: text})
	ctx, cancel := context.WithTimeout(ctx, crashPause)
	defer cancel()
	for ctx.Err() == nil && full() {
		sleep(ctx, time.Second)
	}
}
