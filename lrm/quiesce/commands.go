package quiesce

import (
	"path/filepath"
	"slices"
	"strings"

	"pveha/internal/ha"
)

// Some work on a guest has no task title. It is found in other ways:
//
//   - Synchronous API calls, `pct fsck`, `pct mount` and `pct df` hold the flock of the guest's configuration, and a
//     replication job of pvescheduler or pvesr holds that of its migration. See addLockHolders.
//   - `pct fstrim`, `qm disk import` and `qm enroll-efi-keys` work on volumes without a flock. See commandConcerns.
//   - Hook scripts are children of a task. See inherit.
//
// The rest needs no handling. pvescheduler, vzdump and qmrestore do their backups and restores in tasks. `qm mtunnel`
// can only resume a QEMU that exists. `qm cleanup` restarts a VM only through the API, which checks for quorum.

// harmlessCommands are the subcommands of qm and pct that only read, or that need a running guest. Monitoring
// scripts call them in loops, and having to kill each new process would delay the confirmation.
var harmlessCommands = []string{
	"status", "config", "pending", "listsnapshot", "showcmd", "wait",
	"agent", "guest", "monitor", "terminal", "vncproxy", "console", "enter", "exec",
}

// commandConcerns reports whether a command line is a call of qm or pct that may change a managed guest.
func commandConcerns(args []string, managed []ha.SID) bool {
	if len(args) > 0 && filepath.Base(args[0]) == "perl" {
		args = args[1:]
		for len(args) > 0 && strings.HasPrefix(args[0], "-") {
			args = args[1:]
		}
	}
	if len(args) < 2 || slices.Contains(harmlessCommands, args[1]) {
		return false
	}
	if program := filepath.Base(args[0]); program != "qm" && program != "pct" {
		return false
	}
	// The guest is the first number that is not the value of an option. A number after an option may be either.
	var ids []string
	for i := 1; i < len(args); i++ {
		if !guestID.MatchString(args[i]) {
			continue
		}
		ids = append(ids, args[i])
		if !strings.HasPrefix(args[i-1], "-") {
			break
		}
	}
	return firstManaged(ids, managed) != ""
}
