package pve

import "pveha/internal/ha"

// Monitor observes some of the node's links, storages or replication jobs in the background.
type Monitor interface {
	// Conditions returns the latest observations. It is called several times in a round, and must do no I/O.
	// Neither the caller nor the monitor may change the result afterwards.
	Conditions() ha.Conditions
	// Changed is readable when the observations should be published at once. It may return nil.
	Changed() <-chan struct{}
}

// Conditions implements [lrm.HealthProber].
func (l *LRM) Conditions() ha.Conditions {
	var all ha.Conditions
	for _, monitor := range l.monitors {
		all.Merge(monitor.Conditions())
	}
	return all
}
