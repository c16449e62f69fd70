package commands

import (
	"context"
	"errors"
	"fmt"
	"time"

	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
)

const (
	crmUnit         = "pve-ha-crm.service"
	multiplexerUnit = "watchdog-mux.service"
	// takeoverTime is how long another CRM may take to become master. One of the Perl stack needs two of its rounds.
	takeoverTime = time.Minute
)

// isSpareMaster reports whether this node is the master, uses the watchdog for nothing else, and need not remain the master.
func isSpareMaster(s *snapshot.Snapshot) bool {
	lrmNeedsWatchdog := s.LRM(s.Node).State == ha.LRMActive // in maintenance it closes it after the last service
	isIndispensable := len(s.Online) == 1 && len(s.Services) > 0
	return s.Manager.MasterNode == s.Node && !lrmNeedsWatchdog && !isIndispensable
}

// ensureOtherMaster returns once HA does not need the CRM of this node. If that is the master, it is stopped until another
// one has taken over. It is started again in any case, and as a standby it does not use the watchdog.
func ensureOtherMaster(ctx context.Context, e *cli.Edit) error {
	s, err := e.Quietly().IntactSnapshot(ctx)
	if err != nil {
		return err
	}
	if !isSpareMaster(s) {
		return awaitOtherMaster(ctx, e.Quietly())
	}
	fmt.Fprintln(e.Stdio.Out, "This node is the master, and hands that role over first.")
	// Nothing is printed while the CRM is stopped, because a write to a closed pipe ends the process.
	err = e.Watchdog.StopUnit(ctx, crmUnit)
	if err == nil {
		err = awaitOtherMaster(ctx, e.Quietly())
	}
	return errors.Join(err, e.Watchdog.StartUnit(context.WithoutCancel(ctx), crmUnit))
}

// awaitOtherMaster waits until another node is the active master, unless there is no such node or no work for it.
func awaitOtherMaster(ctx context.Context, q *cli.Query) error {
	deadline := q.Clock.Now().Add(takeoverTime)
	for q.Clock.Now().Before(deadline) {
		s, err := q.IntactSnapshot(ctx)
		if err != nil {
			return err
		}
		hasOtherMaster := s.IsManaged() && s.Manager.MasterNode != s.Node
		if hasOtherMaster || len(s.Services) == 0 || len(s.Online) == 1 {
			return nil
		}
		if err := q.Clock.Sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
	return fmt.Errorf("no other node has become master within %.0f s: see 'ha-manager doctor'", takeoverTime.Seconds())
}
