package doctor

import (
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
)

// Rating gives some findings of a check another level in "status --check" than in "doctor". The exit statuses of
// both commands have been released, so a new check should need none.
type Rating struct {
	Rule string // for the manual
	// level returns "" for the severity of the check. With Note, the finding is not monitored.
	level func(*Facts, *Finding, Signal) Severity
}

func ratedIf(level Severity, rule string, applies func(*Facts, *Finding, Signal) bool) Rating {
	return Rating{rule, func(f *Facts, found *Finding, s Signal) Severity {
		if applies(f, found, s) {
			return level
		}
		return ""
	}}
}

var (
	criticalWithServices = ratedIf(Critical, "CRITICAL if the node has services", func(_ *Facts, found *Finding, _ Signal) bool {
		return found.unacceptable
	})
	warningWithoutServices = ratedIf(Warning, "WARNING if the node has no services", func(f *Facts, _ *Finding, s Signal) bool {
		return !f.DependsOn(s.Node)
	})
	warningWhileDisarmed = ratedIf(Warning, "WARNING while HA is disarmed", func(f *Facts, _ *Finding, _ Signal) bool {
		return f.IsDisarmed()
	})
	unknownIfUnparsed = ratedIf(Unknown, "UNKNOWN if it cannot be parsed", func(f *Facts, found *Finding, s Signal) bool {
		return f.damageOf(found) != "" || f.hasUnreadableEntry(s.SID)
	})
	unknownIfNewer = ratedIf(Unknown, "UNKNOWN if its state is not understood", func(f *Facts, _ *Finding, _ Signal) bool {
		return f.FencingState() == snapshot.Unknown
	})
	onlyInUse     = ratedIf(Note, "if there are resources", func(f *Facts, _ *Finding, _ Signal) bool { return !f.InUse() })
	alwaysUnknown = ratedIf(Unknown, "UNKNOWN", func(*Facts, *Finding, Signal) bool { return true })
)

// whileShownAs leaves out the services that are already on their way to another state.
func whileShownAs(state ha.ServiceState) Rating {
	return ratedIf(Note, "while `status` shows `"+string(state)+"`", func(f *Facts, _ *Finding, s Signal) bool {
		return f.Service(s.SID).State != string(state)
	})
}

// DependsOn reports whether a node has services that HA is to keep running.
func (f *Facts) DependsOn(node string) bool { return !f.IsDisarmed() && f.ActiveServices(node) > 0 }

// damageOf describes the damage of the status file that a finding is about, or returns "".
func (f *Facts) damageOf(found *Finding) string {
	for _, damaged := range f.DamagedFiles() {
		if damaged.File == found.File {
			return damaged.String()
		}
	}
	return ""
}

func (f *Facts) hasUnreadableEntry(sid ha.SID) bool {
	entry := f.Manager.ServiceStatus[sid]
	return entry != nil && entry.Raw != nil
}
