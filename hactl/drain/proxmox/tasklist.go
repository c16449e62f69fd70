package proxmox

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"pveha/hactl/drain"
	"pveha/internal/inert"
)

// taskType is what a type of task means to a drain.
type taskType struct {
	kind drain.TaskKind
	what string
	// anyGuest means that a task without a VMID goes through the guests of its node.
	anyGuest bool
	// locksAnother means that the task also locks a guest that its ID does not name.
	locksAnother bool
}

var (
	startType   = taskType{kind: drain.StartTask, what: "the start"}
	stopType    = taskType{kind: drain.StopTask, what: "the shutdown"}
	pauseType   = taskType{kind: drain.PauseTask, what: "the suspension"}
	rebootType  = taskType{kind: drain.RebootTask, what: "the reboot"}
	migrateType = taskType{kind: drain.MigrateTask, what: "a migration"}
	bulkType    = taskType{what: "a bulk action", anyGuest: true}
	revertType  = taskType{kind: drain.StopTask, what: "a rollback"}
	cloneType   = taskType{what: "a clone", locksAnother: true}
	// The move of a disk to another guest has an ID such as "100-scsi0>101-scsi1".
	moveType = taskType{what: "the move of a disk", anyGuest: true}
)

var taskTypes = map[string]taskType{
	"qmstart": startType, "vzstart": startType,
	"qmstop": stopType, "qmshutdown": stopType, "qmsuspend": stopType, "vzstop": stopType, "vzshutdown": stopType,
	"qmrollback": revertType, "vzrollback": revertType,
	"qmpause": pauseType, "vzsuspend": pauseType,
	"qmreboot": rebootType, "vzreboot": rebootType,
	"qmigrate": migrateType, "vzmigrate": migrateType,
	"qmclone": cloneType, "vzclone": cloneType,
	"qmmove": moveType, "move_volume": moveType,
	"startall": {what: "the start at boot", anyGuest: true}, "stopall": bulkType, "suspendall": bulkType, "migrateall": bulkType,
	"vzdump": {what: "a backup", anyGuest: true},
}

// consoleTypes end only when somebody closes them.
var consoleTypes = []string{"vncproxy", "vncshell", "spiceproxy", "spiceshell", "termproxy"}

// followerTypes are the tasks of pve-ha-go-web that only show progress. They wait for the run, so it must not wait for them.
var followerTypes = []string{"hadrain", "hareturn", "hareboot", "harebootcancel", "hahalt", "hamaintenance"}

var (
	// taskLine matches a line of either list: the UPID with its process, that one's start, its own start, its type and its
	// ID, then a flag that only the active list has, and for a task that has ended the time and the status.
	taskLine    = regexp.MustCompile(`^(UPID:[\w-]+:([0-9A-F]{8}):([0-9A-F]{8,9}):([0-9A-F]{8}):([^:\s]+):([^:\s]*):\S+:)(?: [01])?( [0-9A-F]{8}(?: (.*))?)?$`)
	vmidPattern = regexp.MustCompile(`^\d{3,}$`)
	logTime     = regexp.MustCompile(`^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d `)
)

// listedTask is a task with the times of its start, in seconds since 1970 and in ticks since the boot.
type listedTask struct {
	drain.NodeTask
	began, ticks uint64
}

// tasks returns the tasks of the node in the order of their start, and then the work that has no task.
func (r report) tasks() (tasks []drain.NodeTask) {
	byID := map[string]listedTask{}
	for _, line := range slices.Concat(r["active-tasks"], r["past-tasks"]) {
		if task, isRelevant := r.parseTask(line); isRelevant {
			byID[task.ID] = task
		}
	}
	byStart := func(a, b listedTask) int {
		return cmp.Or(cmp.Compare(a.began, b.began), cmp.Compare(a.ticks, b.ticks), cmp.Compare(a.ID, b.ID))
	}
	for _, task := range slices.SortedFunc(maps.Values(byID), byStart) {
		tasks = append(tasks, task.NodeTask)
	}
	if slices.ContainsFunc(r["jobs"], func(line string) bool { return strings.Contains(line, " pve-guests.service ") }) {
		tasks = append(tasks, drain.NodeTask{What: "the start of pve-guests.service", Running: true})
	}
	return append(tasks, r.replications()...)
}

func (r report) parseTask(line string) (task listedTask, isRelevant bool) {
	match := taskLine.FindStringSubmatch(line)
	if len(match) == 0 || slices.Contains(consoleTypes, match[5]) || slices.Contains(followerTypes, match[5]) {
		return task, false
	}
	upid, pid, typeName, id, hasEnded, status := match[1], hexNumber(match[2]), match[5], match[6], match[7] != "", match[8]
	known := taskTypes[typeName]
	task = listedTask{began: hexNumber(match[4]), ticks: hexNumber(match[3])}
	task.ID = inert.Line(upid)
	task.Kind = known.kind
	task.What = cmp.Or(known.what, fmt.Sprintf("the task '%s'", clean(typeName)))
	switch {
	case known.locksAnother:
		task.What += " of " + clean(id)
	case vmidPattern.MatchString(id):
		task.VMID = id
	case !known.anyGuest:
		task.VMID = drain.NoGuest
	}
	if !hasEnded { // the list is updated only every ten seconds
		last := r.lastLogLine(upid)
		task.Running = r.hasProcess(fmt.Sprint(pid), fmt.Sprint(task.ticks)) // whatever its log says
		if task.Running {
			task.Progress = clean(logTime.ReplaceAllString(last, ""))
			return task, true
		}
		if text, isStatus := strings.CutPrefix(last, "TASK "); isStatus {
			status = text
		}
	}
	if status != "OK" && !strings.HasPrefix(status, "WARNINGS: ") {
		task.Error = cmp.Or(clean(strings.TrimPrefix(status, "ERROR: ")), "it has ended without a status")
	}
	return task, true
}

func hexNumber(digits string) uint64 {
	n, _ := strconv.ParseUint(digits, 16, 64) // the pattern has checked them
	return n
}

// clean makes a text from a log fit for a message.
func clean(text string) string { return fmt.Sprintf("%.300s", inert.Line(strings.TrimSpace(text))) }

func (r report) lastLogLine(upid string) string {
	for _, line := range r["task-logs"] {
		if text, found := strings.CutPrefix(line, upid+" "); found {
			return text
		}
	}
	return ""
}

func (r report) hasProcess(pid, start string) bool {
	return slices.Contains(r["processes"], pid+" "+start)
}

// replicationState is the entry of one job in the state file. It names a process while the job runs.
type replicationState struct {
	PID   json.Number `json:"pid"`
	Start json.Number `json:"ptime"`
}

// replications returns the running replications. Each keeps its guest from being migrated, without a task or a lock that
// the API would show.
func (r report) replications() (tasks []drain.NodeTask) {
	var states map[string]map[string]replicationState
	_ = json.Unmarshal([]byte(strings.Join(r["replication"], "\n")), &states) // a migration that collides is repeated
	for _, vmid := range slices.Sorted(maps.Keys(states)) {
		for _, job := range states[vmid] {
			if r.hasProcess(job.PID.String(), job.Start.String()) {
				tasks = append(tasks, drain.NodeTask{What: "a replication", VMID: clean(vmid), Running: true})
			}
		}
	}
	return tasks
}

// migrationLogScript prints the lines of a task's log that matter, with two lines before each.
const migrationLogScript = `grep -h -B 2 -e ' ERROR: ' -e ' on remote node ' /var/log/pve/tasks/?/"$1"; [ $? -lt 2 ]`

// MigrationLog implements [drain.Nodes].
func (n Nodes) MigrationLog(ctx context.Context, node, taskID string) (drain.MigrationLog, error) {
	out, err := n.run(ctx, node, []string{"sh", "-c", migrationLogScript, "sh", taskID})
	if err != nil {
		return drain.MigrationLog{}, fmt.Errorf("cannot read the log of a task on %s: %w", node, err)
	}
	return drain.MigrationLog{Cause: firstError(out), Live: strings.Contains(out, " on remote node ")}, nil
}

var vagueError = regexp.MustCompile(`exit code|QEMU exited with code|check log|failure - aborting`)

// firstError returns the first error in the log of a migration, or "". If that only says that a command or a check has
// failed, a line before it has the cause.
func firstError(log string) string {
	before, after, found := strings.Cut(log, " ERROR: ")
	if !found {
		return ""
	}
	text, _, _ := strings.Cut(after, "\n")
	earlier := strings.Split(before, "\n")
	for _, line := range slices.Backward(earlier[:len(earlier)-1]) {
		if !vagueError.MatchString(text) || !logTime.MatchString(line) {
			break
		}
		text = logTime.ReplaceAllString(line, "")
	}
	return clean(text)
}
