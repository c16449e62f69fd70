package launch

import (
	"os"
	"os/exec"
	"strings"

	"pveha/internal/ha"
	"pveha/internal/process"
	"pveha/internal/supervise"
)

// Reload makes the daemon drop what it has loaded from other Debian packages. A daemon that needs a restart also asks
// for that, because the Restart button of the web interface only reloads.
func (l *launched) Reload() {
	if l.parts.Reload != nil {
		l.parts.Reload()
	}
	reason := l.restartReason()
	if reason == "" {
		return
	}
	l.defects.log(ha.Entry{Level: ha.LevelInfo, Text: "asking for a restart, because " + reason + " - see 'journalctl -u pve-ha-switch'"})
	supervise.Report(func() {
		l.defects.warn("cannot ask for a restart, so run 'systemctl restart "+l.defects.daemon+"'", l.restart())
	})
}

// restartReason says how this process differs from one that would be started now, or returns "".
func (l *launched) restartReason() string {
	program, _ := os.Readlink("/proc/self/exe") // it is then not known to be replaced
	switch {
	case l.defects.isAny():
		return "this daemon or a part of it has failed"
	case l.parts.Environment.HasOutdatedTimeouts():
		return "the watchdog timeouts no longer fit the cluster"
	case strings.HasSuffix(program, " (deleted)"):
		return "the program was replaced"
	}
	return ""
}

// askForRestart starts the procedure of an upgrade in a unit of its own. That checks first that the LRM can stop safely,
// and stops it before the CRM, which may be the only master that can freeze its services.
func askForRestart() error {
	cmd := exec.Command("/usr/sbin/pve-ha-switch", "restart")
	cmd.Env = []string{} // systemd-run would use the notification socket of this daemon
	cmd.Stderr = os.Stderr
	return process.Run(cmd)
}
