package commands

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/internal/store"
	"pveha/node/barrier"
)

// fenceConfirm implements "fence confirm".
func fenceConfirm(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	node := p.Get("node")
	s, err := confirmable(ctx, e.Query, node)
	early, isEarly := errors.AsType[*takeoverError](err)
	if isEarly && p.Flag("dry-run") {
		s, err = early.cluster, nil
	}
	if err != nil {
		return err
	}
	corosync, err := e.Read(ctx, store.CorosyncFile)
	if err != nil {
		return err
	}
	preview := previewConfirmation(s, node, hacfg.ParseCorosync(corosync))
	if p.Flag("dry-run") {
		if isEarly {
			preview.postpone(s.Manager.MasterNode)
		} else if _, err := barrierRequests(ctx, e.Query, s); err != nil {
			return err
		}
		return e.Print(preview, preview.text()+"Nothing was changed.\n")
	}
	fmt.Fprint(e.Stdio.Out, preview.text())
	if !p.Flag("yes") {
		if err := e.Stdio.Confirm(ctx, fmt.Sprintf("Have you made sure that node '%s' is off?", node)); err != nil {
			return err
		}
		if s, err = confirmable(ctx, e.Query, node); err != nil { // the cluster may have changed during the prompt
			return err
		}
	}
	given := ha.Confirmation{By: e.User() + "@" + e.Host.Node(), Time: ha.Epoch(e.Clock.Now().Unix())}
	command := ha.Command{Kind: ha.CommandConfirm, Node: node, Confirmation: given}
	if err := deliverConfirmation(ctx, e, s, command); err != nil {
		return err
	}
	if p.Flag("wait") {
		return waitForRecovery(ctx, e, command, takesConfirmations(s), p)
	}
	return nil
}

// takesConfirmations is false if the current or last master does not know the command.
func takesConfirmations(s *snapshot.Snapshot) bool {
	return s.Manager.TracksProtection() || !s.HasMaster()
}

// deliverConfirmation gives a confirmation to the nodes that may wait for it, and then to the master.
func deliverConfirmation(ctx context.Context, e *cli.Edit, s *snapshot.Snapshot, command ha.Command) error {
	node, given := command.Node, command.Confirmation
	asked, err := barrierRequests(ctx, e.Query, s)
	if err != nil {
		return err
	}
	if asked != nil {
		if err := releaseBarrier(ctx, e, command, asked); err != nil {
			return err
		}
	}
	if asked != nil && s.Awaited(node) {
		fmt.Fprintf(e.Stdio.Out, "Passed to the nodes that wait (%s), in the name of %s.\n", snapshot.SomeOf(s.Alarms.Waiting), given.Who())
	}
	if !takesConfirmations(s) {
		fmt.Fprintf(e.Stdio.Out, platform.Text("The last master ran {the Perl stack or an older pve-ha-go|an older release}, which take none.\n"+
			"A master of this release will find it, until node '%s' is seen again.\n"), node)
		return nil
	}
	if err := e.Queue(ctx, command); err != nil {
		return err
	}
	if s.IsManaged() && !s.IsReplacingMaster() {
		fmt.Fprintf(e.Stdio.Out, "Passed to the master on %s, in the name of %s.\n", s.Manager.MasterNode, given.Who())
	} else {
		fmt.Fprintln(e.Stdio.Out, "Queued for the next master, which may need two minutes to get the manager lock.")
	}
	fmt.Fprintf(e.Stdio.Out, "It holds until node '%s' is seen again.\n", node)
	if s.Awaited(node) {
		fmt.Fprint(e.Stdio.Out, otherAbsentNodes(s, node))
	}
	return nil
}

// barrierRequests returns the requests of the sync barrier, or nil. It fails if neither the barrier nor a
// master would receive a confirmation.
func barrierRequests(ctx context.Context, q *cli.Query, s *snapshot.Snapshot) ([]byte, error) {
	asked, err := q.Read(ctx, store.BarrierFile)
	if err == nil && asked == nil && !takesConfirmations(s) {
		return nil, fmt.Errorf("cannot confirm now: the nodes that wait have not written %s; see 'journalctl -u pve-ha-lrm' there", snapshot.Path(store.BarrierFile))
	}
	return asked, err
}

// releaseBarrier writes a fencing confirmation for the pending requests of the sync barrier.
func releaseBarrier(ctx context.Context, e *cli.Edit, command ha.Command, asked []byte) error {
	name := store.LRMStatusFile(command.Node)
	text, err := e.Read(ctx, name)
	if err != nil {
		return err
	}
	status, err := ha.ParseLRMStatus(name, text)
	if err != nil {
		status = nil // the daemons also take a damaged status for none
	}
	return e.Editor.Write(ctx, store.ConfirmedFile(command.Node), barrier.Confirmation(command.Confirmation, command.Node, asked, status))
}

// otherAbsentNodes names the offline nodes that need no confirmation, but may still delay the start.
func otherAbsentNodes(s *snapshot.Snapshot, confirmed string) string {
	var b strings.Builder
	for _, node := range slices.Sorted(maps.Keys(s.Online)) {
		if node != confirmed && !s.Online[node] && !s.Awaited(node) && !s.Manager.Confirmed(node) {
			fmt.Fprintf(&b, "Node '%s' is away too. Unless it is confirmed off as well, it gets %d seconds to fence itself.\n", node, barrier.SelfFenceTimeout)
		}
	}
	return b.String()
}

// takeoverError refuses a confirmation while a lost master is being replaced. Its preview can be shown meanwhile.
type takeoverError struct{ cluster *snapshot.Snapshot }

func (e *takeoverError) Error() string {
	return fmt.Sprintf("cannot confirm now: the master on %s is lost; try again when another node has taken over", e.cluster.Manager.MasterNode)
}

// confirmable returns the state of the cluster, or why a confirmation for a node is refused.
func confirmable(ctx context.Context, q *cli.Query, node string) (*snapshot.Snapshot, error) {
	s, err := q.Quietly().IntactSnapshot(ctx)
	if err != nil {
		return nil, err
	}
	if s.Manager.NodeStatus[node] == "" && len(stuckOn(s, node)) == 0 { // a deleted node may still have services
		if err := q.CheckNode(ctx, node); err != nil {
			return nil, err
		}
	}
	members, err := q.Members(ctx)
	switch {
	case err != nil:
		return nil, err
	case members[node]:
		return nil, fmt.Errorf("node '%s' is a member of the cluster, so it is not off", node)
	case s.Awaited(node): // there is no master until that wait ends
	case s.Quorate && !s.IsManaged() && followsConfirmation(ctx, q, s, node):
	case s.Quorate && len(heldBy(s, node)) > 0: // the LRM that waits reads the confirmation, under any master
	case s.Quorate && !s.IsManaged() && crmMayWait(ctx, q, s):
	case s.Quorate && !s.IsManaged() && s.IsReplacingMaster():
		return nil, &takeoverError{s}
	case !s.Quorate || !s.IsManaged():
		return nil, fmt.Errorf("cannot confirm now: %s", s.NoManager())
	case !s.Manager.TracksProtection():
		return nil, platform.Errorf("a confirmation has no effect: the master on %s runs {the Perl stack or an older pve-ha-go|an older release}, and"+
			" relies on the lock of node '%s'", s.Manager.MasterNode, node)
	}
	return s, nil
}

// followsConfirmation reports whether another offline node has been confirmed as off. The remaining ones can then be
// confirmed before there is a master, as [otherAbsentNodes] suggests.
func followsConfirmation(ctx context.Context, q *cli.Query, s *snapshot.Snapshot, node string) bool {
	for _, other := range slices.Sorted(maps.Keys(s.Online)) {
		if other == node || s.Online[other] {
			continue
		}
		if text, err := q.Read(ctx, store.ConfirmedFile(other)); err == nil && len(text) > 0 {
			return true
		}
	}
	return false
}

// crmMayWait reports whether a CRM has started a sync barrier on a node whose LRM is stopped or being
// replaced. No status file shows the wait in that case.
func crmMayWait(ctx context.Context, q *cli.Query, s *snapshot.Snapshot) bool {
	asked, err := q.Read(ctx, store.BarrierFile)
	if err != nil {
		return false
	}
	for node, lrm := range s.LRMs {
		ending := lrm.Mode == ha.ModeRestart
		if s.Online[node] && ending && barrier.HasAsked(asked, node, "crm") {
			return true
		}
	}
	return false
}

// heldBy returns the services that an LRM does not start because their guests may run on a node.
func heldBy(s *snapshot.Snapshot, node string) []snapshot.Service {
	return slices.DeleteFunc(s.ServiceList(), func(l snapshot.Service) bool {
		wait, _ := s.LRM(l.Status.Node).WaitOf(l.SID, &l.Status)
		awaitsNodes := wait.For == ha.WaitNode || wait.For == ha.WaitLists
		return !awaitsNodes || !slices.Contains(wait.Names(), node)
	})
}

// stuckOn returns the services that the master has on a node.
func stuckOn(s *snapshot.Snapshot, node string) []snapshot.Service {
	return slices.DeleteFunc(s.ServiceList(), func(l snapshot.Service) bool { return l.Status.Node != node })
}

// staysOnLostNode returns why the master does not recover a service, or "".
func staysOnLostNode(s *snapshot.Snapshot, l snapshot.Service) string {
	switch {
	case l.Status.State == ha.Error:
		return "in state error, until it is disabled and started"
	case l.Status.State != ha.Stopped:
		return ""
	case l.Config == nil || l.Config.State == ha.RequestDisabled:
		return "disabled"
	case s.Manager.NodeStatus[l.Node] == ha.NodeMaintenance:
		return "stopped, and its node is in maintenance"
	}
	return ""
}

// waitForRecovery waits until the waiting nodes and, if it was queued, the master have accepted a
// confirmation, and the services have left the node.
func waitForRecovery(ctx context.Context, e *cli.Edit, command ha.Command, queued bool, p cmdline.Params) error {
	node, accepted, unread := command.Node, false, time.Duration(0)
	return waitUntil(ctx, e.Query, p, func(s *snapshot.Snapshot, waited time.Duration) Progress {
		var v Progress
		switch {
		case s.Manager.TracksProtection() && s.Manager.Proofs.Confirmed[node] == command.Confirmation:
			accepted = true
		case !queued && s.IsManaged(), !s.IsManaged() && len(s.Services)+len(stuckOn(s, node)) == 0: // no master will take it
			accepted = true
		}
		switch {
		case s.Awaited(node) && waited >= commandGrace:
			v.Err = fmt.Errorf("the wait for node '%s' has not ended: see 'journalctl -u pve-ha-lrm' on %s, and confirm again", node, s.Alarms.Waiting[0])
		case s.Awaited(node):
			v.Lines, unread = []string{"the nodes that wait have not read the confirmation yet"}, waited
		case accepted && !queued && s.WaitingByNode()[node] != nil:
			v.Err = fmt.Errorf("the new master needs the confirmation too: run '%s' once more", ha.ConfirmCommand(node))
		case accepted:
			for _, l := range stuckOn(s, node) {
				if staysOnLostNode(s, l) == "" {
					v.Lines = append(v.Lines, fmt.Sprintf("%s: %s on %s", l.SID, l.State, node))
				}
			}
		case !s.IsManaged() && (!queued || isPending(ctx, e.Query, command)):
			v.Lines, unread = s.WithWait("waiting for a master, which may need two minutes to get the manager lock"), waited
		case isPending(ctx, e.Query, command):
			v.Lines, unread = []string{commandPending}, waited
		case waited-unread < commandGrace:
			v.Lines = []string{"the CRM has taken the command"}
		default:
			v.Err = refusedError(s)
		}
		v.Blockers = v.Lines
		if accepted && v.Lines == nil && v.Err == nil {
			return Progress{Lines: []string{fmt.Sprintf("no service waits for node %s any more", node)}, Done: true}
		}
		return v
	})
}
