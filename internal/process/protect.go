package process

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strconv"
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// The numbers of spare threads for [Protect].
const (
	DaemonThreads      = maxSpareThreads
	MultiplexerThreads = 6
)

const (
	oomScoreFile = "/proc/self/oom_score_adj"
	// protectedOOMScore makes the OOM killer prefer any guest, but still lets it end a daemon that has leaked
	// nearly all memory.
	protectedOOMScore = -900
	// mlockOnFault is MLOCK_ONFAULT of mlock2(2).
	mlockOnFault = 1
)

var (
	protected     atomic.Bool  // Protect was called
	usualOOMScore atomic.Int64 // for child processes
)

// Protect keeps a process that updates a watchdog running on a host that is short of memory or tasks, or whose disk
// stalls. From then on it must start programs with [Start]. The process works without what the error names.
func Protect(threads int) error {
	protected.Store(true)
	return errors.Join(avoidOOMKiller(), keepProgramInMemory(), reserveThreads(threads))
}

func avoidOOMKiller() error {
	text, err := os.ReadFile(oomScoreFile)
	if err != nil {
		return err
	}
	score, err := strconv.ParseInt(string(bytes.TrimSpace(text)), 10, 64)
	if err != nil {
		return fmt.Errorf("%s: %w", oomScoreFile, err)
	}
	usualOOMScore.Store(max(score, 0)) // a protection by the unit is not meant for guests either
	if err := setOOMScore(min(score, protectedOOMScore)); err != nil {
		return fmt.Errorf("no protection from the OOM killer: %w", err)
	}
	return nil
}

func setOOMScore(score int64) error {
	return os.WriteFile(oomScoreFile, strconv.AppendInt(nil, score, 10), 0)
}

// keepProgramInMemory locks each page of the program once it has been used. It locks the first page at once, because
// the kernel reads that when it executes a launcher.
func keepProgramInMemory() error {
	for i, r := range ProgramRanges() {
		_, _, errno := unix.Syscall(unix.SYS_MLOCK2, r.Start, r.End-r.Start, mlockOnFault)
		if i == 0 && errno == 0 {
			_, _, errno = unix.Syscall(unix.SYS_MLOCK, r.Start, 1, 0)
		}
		if errno != 0 {
			return fmt.Errorf("cannot lock the program in memory: %w", errno)
		}
	}
	return nil
}

// AddressRange is a part of the memory of this process.
type AddressRange struct{ Start, End uintptr }

// ProgramRanges returns the address ranges where the program's file is mapped.
func ProgramRanges() []AddressRange {
	program, err := os.Readlink(self)
	if err != nil {
		return nil
	}
	maps, err := os.ReadFile("/proc/self/maps")
	if err != nil {
		return nil
	}
	var ranges []AddressRange
	for line := range bytes.Lines(maps) {
		if !bytes.HasSuffix(bytes.TrimSpace(line), []byte(program)) {
			continue
		}
		var r AddressRange
		if _, err := fmt.Sscanf(string(line), "%x-%x ", &r.Start, &r.End); err == nil {
			ranges = append(ranges, r)
		}
	}
	return ranges
}
