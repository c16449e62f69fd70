package pve

import (
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/store"
)

// WriteLRMStatus replaces the status of the local LRM. Once the results of workers are written, their records are
// deleted.
func (l *LRM) WriteLRMStatus(s *ha.LRMStatus) error {
	full := *s
	isOwnStack := s.Daemons() != ""                          // in tests, the imitation of the Perl stack uses this environment too
	if dc, err := l.Datacenter(); err == nil && isOwnStack { // the key is only informational
		full.HardwareFencing = dc.Fencing.UsesDevices()
	}
	full.Bridges = l.Bridges()
	full.UnplannedBoot = l.UnplannedBoot()
	text := full.Encode()
	if len(text) > ha.MaxStatusSize { // drop the optional keys rather than results
		text = s.Encode()
	}
	defer l.MayHang("the write of the LRM's status")()
	if err := l.Files.Write(l.Context(), store.LRMStatusFile(l.NodeName()), text); err != nil {
		l.ReportUnwritten(slices.Sorted(maps.Keys(s.Guests)))
		return err
	}
	l.ReportWritten()
	l.forgetRemovedGuests(s)
	if l.unacknowledged {
		l.unacknowledged = false
		if err := l.workers.Acknowledge(); err != nil {
			// The next start of the daemon reads them again.
			l.Logf(ha.LevelWarning, "unable to clear results of workers - %v", err)
		}
	}
	return nil
}
