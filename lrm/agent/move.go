package agent

import (
	"errors"
	"fmt"
	"net/url"
	"strings"

	"pveha/internal/ha"
	"pveha/lrm/action"
)

// maxOptions is the most that the encoded options of a migration may take, in bytes. Linux
// allows twice as much for one argument of a program.
const maxOptions = 64 << 10

// CheckTarget returns the reason if the resource plugin of Proxmox VE refuses target for a
// guest. The error is [ha.ErrNoResult] if the plugin could not be asked.
func (a *Agent) CheckTarget(sid ha.SID, target string, online bool) error {
	err := a.act(sid, "check-target", "target="+target, onlineParam(online))
	if errors.As(err, &tooOld{}) { // the API still refuses the node, after the shutdown
		a.log(ha.LevelWarning, sid, "service %s: node '%s' is not checked before the move - %v", sid, target, err)
		return nil
	}
	return err
}

// Migrate moves a guest to another node. A VM is moved live if online is set. Otherwise it
// is shut down first, as every container is. It returns false if the guest is still here.
// Options that this node does not know are logged and left out.
func (a *Agent) Migrate(sid ha.SID, target string, online bool, options ha.MigrateOptions) (moved bool, err error) {
	report, err := a.MigrateAndReport(sid, target, online, options)
	return report.Moved, err
}

// MigrateAndReport implements [action.MoveReporter].
func (a *Agent) MigrateAndReport(sid ha.SID, target string, online bool, options ha.MigrateOptions) (report action.MoveReport, err error) {
	online = online && sid.Type() == "vm"
	if !online {
		if err := a.stopToLeave(sid, a.shutDownToMove); err != nil {
			return report, err
		}
	}
	if err := a.requireStopped(sid); err != nil { // the API moves a VM offline if it has just ended
		return report, err
	}
	status, err := a.migrate(sid, a.encode(sid, options), "target="+target, onlineParam(online))
	if err != nil {
		return report, err
	}
	report.TaskError = taskError(status)
	here, err := a.Here(sid)
	if here || err != nil {
		return report, err
	}
	report.Moved = true
	if a.cfg.Remains != nil {
		err = a.cfg.Remains.Forget(sid) // QEMU has flushed its disks for a live migration
	}
	return report, err
}

// taskError returns the error in the status of a task, shortened for the history. Warnings are no error.
func taskError(status string) string {
	if status == "OK" || strings.HasPrefix(status, "WARNINGS: ") {
		return ""
	}
	return fmt.Sprintf("%.300s", status)
}

// migrate calls the action program, with the encoded options if it takes them. It returns the status of the task.
func (a *Agent) migrate(sid ha.SID, options string, params ...string) (string, error) {
	if options != "" {
		status, err := a.runTask(sid, "migrate", append(params, "options="+options)...)
		if !errors.As(err, &tooOld{}) {
			return status, err
		}
		a.log(ha.LevelWarning, sid, "migration options '%s' are left out - the program for actions is too old", options)
	}
	return a.runTask(sid, "migrate", params...)
}

// encode encodes the options as a URL query, so that no name or value has a special meaning on a command line, to
// the fork server or in a log.
func (a *Agent) encode(sid ha.SID, options ha.MigrateOptions) string {
	var encoded []string
	size := 0
	for name, value := range options.All() {
		option := url.QueryEscape(name) + "=" + url.QueryEscape(value)
		if size+len(option) >= maxOptions {
			a.log(ha.LevelWarning, sid, "migration option '%.80s' is left out - it is too long", url.QueryEscape(name))
			continue
		}
		encoded, size = append(encoded, option), size+len(option)+1
	}
	return strings.Join(encoded, "&")
}

func onlineParam(online bool) string {
	if online {
		return "online=1"
	}
	return "online=0"
}
