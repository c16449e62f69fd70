package snapshot

import (
	"context"

	"pveha/crm/feasible"
	"pveha/internal/ha"
)

// readLags sets Lags for the online nodes that have an old status. It needs Now and the statuses. If the usage data
// cannot be read, no clock is known to be behind.
func (s *Snapshot) readLags(ctx context.Context, source Source) {
	var late []string
	for node, online := range s.Online {
		if online && s.HasOldStatus(node) {
			late = append(late, node)
		}
	}
	if late == nil {
		return
	}
	rows, _ := source.Usage(ctx)
	usage := faultSource{snapshot: s, rows: map[string][]string{}}
	for key, row := range rows {
		usage.rows[key] = row
	}
	cluster := feasible.New(usage)
	s.Lags = map[string]feasible.Lag{}
	for _, node := range late {
		s.Lags[node] = cluster.Lag(node)
	}
}

// HasOldStatus reports whether a daemon of a node seems dead by the time in its status alone.
func (s *Snapshot) HasOldStatus(node string) bool {
	isOld := func(written ha.Epoch) bool { return Freshness(s.Now, written) == OldStatus }
	lrm := s.LRMs[node]
	oldLRM := lrm != nil && isOld(lrm.Timestamp)
	oldMaster := s.Manager.MasterNode == node && isOld(s.Manager.Timestamp)
	return oldLRM || oldMaster
}

// Freshness says what the age of a node's status means. It allows for a clock that is known to be behind.
func (s *Snapshot) Freshness(node string, written ha.Epoch) string {
	return freshnessOf(s.StatusAge(node, written))
}

// StatusAge returns how many seconds ago a node wrote a status, and allows for a clock that is known to be behind.
func (s *Snapshot) StatusAge(node string, written ha.Epoch) int64 {
	age := s.Now.Unix() - int64(written)
	if behind := s.Lags[node].Clock(); behind > 0 {
		return max(0, age-int64(behind)) // the lag includes the age of the usage data
	}
	return age
}

// MayBeBehind reports whether a clock that is behind would explain an old status just as well as a silent daemon.
func (s *Snapshot) MayBeBehind(node string, written ha.Epoch) bool {
	lag := s.Lags[node]
	return lag.Clock() == 0 && lag > MaxStatusAge && s.StatusAge(node, written)-int64(lag) <= MaxStatusAge
}
