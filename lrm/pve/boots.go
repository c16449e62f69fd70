package pve

import "pveha/node/notify"

// ReportReset reports why the previous boot ended, and notifies the administrator if that was unplanned.
func (l *LRM) ReportReset() {
	l.ReportResetTo(func(subject, text string) error {
		return notify.Deliver(l.notifier, l.alertMessage("fencing", subject, text))
	})
}
