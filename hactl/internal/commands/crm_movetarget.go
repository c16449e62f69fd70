package commands

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
)

const (
	// joinTime is how long a node that has just booted or been connected may take to become a member.
	joinTime = time.Minute
	// returnTime is how long it may take to accept services. That includes the rest of its fencing.
	returnTime = 3 * time.Minute
)

// awaitTarget returns once the master would accept a move to a node. Every master drops a command that comes too early, so the
// wait has to come before the command is queued. If no master is active or the cluster cannot be read, it returns nil.
func awaitTarget(ctx context.Context, e *cli.Edit, node string, p cmdline.Params) error {
	if e.IsDraft() {
		return nil // the prediction says what the master would do
	}
	showsProgress := e.Stdio.Terminal != nil || p.Flag("wait") // programs get the silence of the Perl command
	limit := returnTime
	if seconds, err := strconv.ParseInt(p.Get("timeout"), 10, 32); err == nil {
		limit = time.Duration(seconds) * time.Second
	}
	began := e.Clock.Now()
	target := moveTarget{node: node}
	for try := 0; ; try++ {
		why, patience := target.hindrance(ctx, e.Quietly())
		waited := e.Clock.Now().Sub(began)
		switch {
		case why == "":
			return nil
		case try == 0: // a command that the master has just taken is for a moment neither in the queue nor in the status
		case patience == 0:
			return errors.New(why)
		case waited >= min(patience, limit):
			return fmt.Errorf("%s, also after %.0f s", why, waited.Seconds())
		case try == 1 && showsProgress:
			fmt.Fprintf(e.Stdio.Out, "waiting for node '%s': %s\n", node, why)
		}
		if err := e.Clock.Sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
}

// moveTarget is the node to which a service is to move.
type moveTarget struct {
	node string
	// firstStamp is that of the first status that was read of its LRM. A change shows that the LRM runs, whatever its clock says.
	firstStamp ha.Epoch
}

// hindrance returns why the node takes no service, or "", and how long to wait for the end of that.
func (t *moveTarget) hindrance(ctx context.Context, q *cli.Query) (why string, patience time.Duration) {
	isReleased := isPending(ctx, q, ha.Command{Kind: ha.CommandDisableMaintenance, Node: t.node})
	s, err := q.IntactSnapshot(ctx)
	if err != nil || s.NoManager() != "" {
		return "", 0
	}
	lrm := s.LRM(t.node)
	if t.firstStamp == 0 {
		t.firstStamp = lrm.Timestamp
	}
	isSilent := lrm.Timestamp != 0 && lrm.Timestamp == t.firstStamp && s.Freshness(t.node, lrm.Timestamp) == snapshot.OldStatus
	switch {
	case !s.Online[t.node]:
		return "it is not online", joinTime
	case s.Manager.NodeRequest[t.node].Maintenance && !isReleased:
		return "it is in maintenance", 0
	case s.Manager.NodeStatus[t.node] != ha.NodeOnline:
		return "the master does not count it as online", returnTime
	case isSilent, lrm.Mode == ha.ModeShutdown, lrm.Mode == ha.ModeMaintenance:
		return "its LRM is not active", returnTime
	}
	return "", 0
}
