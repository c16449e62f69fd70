package historyquery

import (
	"bytes"
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"strconv"

	"pveha/internal/history"
	"pveha/node/recorder"
)

// Record records a command that this process has queued for the CRM, or a configuration change that
// it has made. The issuer is the user of the enclosing Proxmox VE task if there is one, and otherwise
// user. Record waits at most a second for the disk, and ignores errors.
func Record(cfg recorder.Config, e history.Event, user string) {
	issuer := cmp.Or(taskUser("/proc", os.Getppid()), user) + " on " + cfg.Source.Node()
	switch {
	case e.Command != nil:
		e.Command.Issuer = issuer
	case e.Config != nil:
		e.Config.Issuer = issuer
	}
	r := recorder.Open(cfg)
	r.Record(e)
	r.Close()
}

// taskTitle matches the process title that fork_worker in PVE/RESTEnvironment.pm gives a task. The
// fields are the node, three numbers, the type, the ID and the user.
var taskTitle = regexp.MustCompile(`^task UPID:[^:]+(?::[0-9A-Fa-f]{8,9}){3}:[^:]+:[^:]*:([^:\s]+):`)

// taskUser returns the user of the nearest task among a process and its ancestors, or "".
func taskUser(proc string, pid int) string {
	for depth := 0; pid > 1 && depth < 64; depth++ {
		dir := filepath.Join(proc, strconv.Itoa(pid))
		title, _ := os.ReadFile(filepath.Join(dir, "cmdline")) // the process may have ended
		if found := taskTitle.FindSubmatch(title); found != nil {
			return string(found[1])
		}
		stat, _ := os.ReadFile(filepath.Join(dir, "stat"))
		fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:]) // state, parent, ...
		if len(fields) < 2 {
			break
		}
		pid, _ = strconv.Atoi(string(fields[1]))
	}
	return ""
}
