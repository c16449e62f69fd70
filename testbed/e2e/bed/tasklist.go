package bed

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"pveha/internal/process"
)

// The lists and the logs of a node's tasks: RESTEnvironment.pm of pve-common, active_workers. A task that has ended
// stays in the list of the active ones without a status, as a real one does until pvestatd's next update.

const taskLists = "/var/log/pve/tasks"

// taskType is the name that the API gives to the task of an action.
func (o actionCall) taskType() string {
	switch {
	case o.guest.kind == "ct":
		return "vz" + o.action
	case o.action == "migrate":
		return "qmigrate"
	}
	return "qm" + o.action
}

// listed does the work of this process as a task that the lists show. They exist only on a node with [Layer.Pvesh].
func (o actionCall) listed(work func() error) error {
	if _, err := os.Lstat("/usr/bin/" + standInPvesh); err != nil {
		return work()
	}
	state, err := process.Table{}.State(os.Getpid())
	if err != nil {
		return err
	}
	began := time.Now().Unix()
	upid := fmt.Sprintf("UPID:%s:%08X:%08X:%08X:%s:%s:root@pam:", o.params["node"], os.Getpid(), state.Start, began, o.taskType(), o.guest.id)
	log := fmt.Sprintf("%X/%s", began%16, upid)
	if err := errors.Join(addTaskLine(log, o.firstLogLine()), addTaskLine("active", upid+" 0")); err != nil {
		return err
	}
	failure := work()
	status, lines := taskEnd(failure)
	return errors.Join(failure, addTaskLine(log, lines), addTaskLine("index", fmt.Sprintf("%s %08X %s", upid, time.Now().Unix(), status)))
}

// firstLogLine shows whether a migration is live: QemuMigrate.pm, phase2_start_local_cluster.
func (o actionCall) firstLogLine() string {
	now := time.Now().Format(time.DateTime)
	if o.taskType() == "qmigrate" && o.guest.runs() {
		return fmt.Sprintf("%s starting VM %s on remote node '%s'", now, o.guest.id, o.params["target"])
	}
	return fmt.Sprintf("%s %s active", now, o.action)
}

// taskEnd returns the status of a task and the end of its log. Only the log has the cause of a failed migration.
func taskEnd(failure error) (status, lines string) {
	if failure == nil {
		return "OK", "TASK OK"
	}
	text := strings.ReplaceAll(failure.Error(), "\n", " ")
	summary, cause, _ := strings.Cut(text, ": ")
	if summary == "migration aborted" || summary == "migration problems" {
		return summary, fmt.Sprintf("%s ERROR: %s\nTASK ERROR: %s", time.Now().Format(time.DateTime), cause, summary)
	}
	return text, "TASK ERROR: " + text
}

func addTaskLine(name, line string) error {
	path := filepath.Join(taskLists, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	_, err = file.WriteString(line + "\n")
	return errors.Join(err, file.Close())
}
