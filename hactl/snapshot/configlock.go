package snapshot

import (
	"context"
	"fmt"

	"pveha/internal/ha"
	"pveha/internal/store"
)

// ConfigLockSource is a [Source] that can look at the lock of the HA configuration.
type ConfigLockSource interface {
	// ConfigLockStamp returns when the lock was taken, by the wall clock of its holder. It returns 0 if the lock is
	// free, and in a store that removes the lock of a dead holder by itself.
	ConfigLockStamp(ctx context.Context) (ha.Seconds, error)
}

// stuckAfter is the age in seconds from which the lock counts as stuck. It is normally held for milliseconds,
// and a command gives up on it after ten seconds.
const stuckAfter = 15

// StuckLock is the lock of the HA configuration while it blocks all writers. Scripts read its JSON form.
type StuckLock struct {
	Name   string `json:"name" doc:"Name of the lock."`
	Since  int64  `json:"since" doc:"When it was taken, in seconds since 1970."`
	Remedy string `json:"remedy" doc:"What the administrator can do."`
}

// readConfigLock sets StuckLock and ConfigLockErr. It needs Now and Quorate.
func (s *Snapshot) readConfigLock(ctx context.Context, source Source) {
	locks, visible := source.(ConfigLockSource)
	if !visible || !s.Quorate {
		return
	}
	taken, err := locks.ConfigLockStamp(ctx)
	s.ConfigLockErr = err
	held := err == nil && taken != 0
	if held && s.Now.Unix()-int64(taken) >= stuckAfter {
		remedy := ha.WaitConfigLock.UntilEvent().Remedy(s.Node).String()
		s.StuckLock = &StuckLock{Name: store.DomainLock(store.HADomain), Since: int64(taken), Remedy: remedy}
	}
}

// StuckLockText says since when the lock is held, and what follows from that. StuckLock must not be nil.
func (s *Snapshot) StuckLockText() string {
	blocked := "no command or change of the configuration takes effect"
	if s.MasterIsBlocked() {
		blocked = fmt.Sprintf("no command takes effect, and the master on %s neither fences nor recovers", s.Manager.MasterNode)
	}
	return fmt.Sprintf("held since %s, so %s", s.Time(ha.Epoch(s.StuckLock.Since)), blocked)
}

// StuckLockSentence is StuckLockText with the name of the lock.
func (s *Snapshot) StuckLockSentence() string {
	return fmt.Sprintf("the lock '%s' has been %s", s.StuckLock.Name, s.StuckLockText())
}
