package hactl

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"

	"pveha/cfgparse/hacfg"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/node/rollcall"
	"pveha/pmxcfsio"
)

// fenceConfirm is the command "fence confirm".
func fenceConfirm(ctx context.Context, e *Edit, p params) error {
	node := p.Get("node")
	s, err := e.confirmable(ctx, node)
	if err != nil {
		return err
	}
	corosync, err := e.read(ctx, pmxcfsio.CorosyncFile)
	if err != nil {
		return err
	}
	fmt.Fprint(e.Stdio.Out, s.stakes(node, hacfg.ParseCorosync(corosync)))
	if !p.Flag("yes") {
		if !e.agrees(ctx, fmt.Sprintf("Have you made sure that node '%s' is off? Type 'yes': ", node)) {
			return errors.New("not confirmed: nothing was changed (scripts pass --yes)")
		}
		if s, err = e.confirmable(ctx, node); err != nil { // the answer may have taken long
			return err
		}
	}
	given := ha.Confirmation{By: e.user() + "@" + e.Host.Node(), Time: ha.Epoch(e.Clock.Now().Unix())}
	command := ha.Command{Kind: ha.CommandConfirm, Node: node, Confirmation: given}
	if err := e.passOn(ctx, s, command); err != nil {
		return err
	}
	if p.Flag("wait") {
		return e.waitForRecovery(ctx, command, s.takesConfirmations(), p)
	}
	return nil
}

// takesConfirmations is false if the current or last master does not know the command.
func (s *clusterState) takesConfirmations() bool { return s.manager.Proofs != nil || !s.hasMaster() }

// passOn gives a confirmation to the nodes that may wait for it, and then to the master.
func (e *Edit) passOn(ctx context.Context, s *clusterState, command ha.Command) error {
	node, given := command.Node, command.Confirmation
	asked, err := e.read(ctx, pmxcfsio.RollCallFile)
	switch {
	case err != nil:
	case asked != nil:
		err = e.Editor.Write(ctx, pmxcfsio.ConfirmedFile(node), rollcall.Confirmation(given, asked))
	case !s.takesConfirmations():
		err = fmt.Errorf("cannot confirm now: the nodes that wait have not written %s; see 'journalctl -u pve-ha-lrm' there", path(pmxcfsio.RollCallFile))
	}
	if err != nil {
		return err
	}
	if asked != nil && s.awaited(node) {
		fmt.Fprintf(e.Stdio.Out, "Passed to the nodes that wait (%s), in the name of %s.\n", whatif.SomeOf(s.alarms.Waiting), given.By)
	}
	if !s.takesConfirmations() {
		fmt.Fprintf(e.Stdio.Out, "The last master ran the Perl stack, which takes no confirmation.\n"+
			"If services then wait for proof, run '%s' once more.\n", ha.ConfirmCommand(node))
		return nil
	}
	if err := e.queue(ctx, command); err != nil {
		return err
	}
	if s.isManaged() {
		fmt.Fprintf(e.Stdio.Out, "Passed to the master on %s, in the name of %s.\n", s.manager.MasterNode, given.By)
	} else {
		fmt.Fprintln(e.Stdio.Out, "Queued for the next master, which may need two minutes to get the manager lock.")
	}
	fmt.Fprintf(e.Stdio.Out, "It holds until node '%s' is seen again.\n", node)
	return nil
}

// confirmable returns the state of the cluster, or why a confirmation for a node is refused.
func (q *Query) confirmable(ctx context.Context, node string) (*clusterState, error) {
	s, err := q.quietly().state(ctx)
	if err != nil {
		return nil, err
	}
	if s.manager.NodeStatus[node] == "" && len(s.stuckOn(node)) == 0 { // a deleted node may still have services
		if err := q.checkNode(ctx, node); err != nil {
			return nil, err
		}
	}
	member, err := q.Cluster.Online(ctx, node)
	switch {
	case err != nil:
		return nil, fmt.Errorf("cannot list the nodes: %w", err)
	case member:
		return nil, fmt.Errorf("node '%s' is a member of the cluster, so it is not off", node)
	case s.awaited(node): // there is no master until that wait ends
	case !s.quorate || !s.isManaged():
		return nil, fmt.Errorf("cannot confirm now: %s", s.noManager())
	case s.manager.Proofs == nil:
		return nil, fmt.Errorf("a confirmation has no effect: the master on %s runs the Perl stack, or a release before 0.11, "+
			"and goes by the lock of node '%s'", s.manager.MasterNode, node)
	}
	return s, nil
}

// stuckOn returns the services that the master has on a node.
func (s *clusterState) stuckOn(node string) []serviceLine {
	return slices.DeleteFunc(s.serviceList(), func(l serviceLine) bool { return l.status.Node != node })
}

// staysOnLostNode returns why the master does not recover a service, or "".
func (s *clusterState) staysOnLostNode(l serviceLine) string {
	switch {
	case l.status.State == ha.Error:
		return "in state error, until it is disabled and started"
	case l.status.State != ha.Stopped:
		return ""
	case l.config == nil || l.config.State == ha.RequestDisabled:
		return "disabled"
	case s.manager.NodeStatus[l.node] == ha.NodeMaintenance:
		return "stopped, and its node is in maintenance"
	}
	return ""
}

// stakes says what a confirmation recovers, and what a false one does.
func (s *clusterState) stakes(node string, c hacfg.Corosync) string {
	var recovered, left []string
	for _, l := range s.stuckOn(node) {
		if why := s.staysOnLostNode(l); why != "" {
			left = append(left, fmt.Sprintf("%s (%s)", l.sid, why))
		} else {
			recovered = append(recovered, fmt.Sprintf("%s (%s)", l.sid, l.state))
		}
	}
	title := "These services will be recovered on other nodes"
	if s.isDisarmed() {
		title += ", once HA is armed again"
	}
	if recovered == nil {
		recovered = []string{"none now, but any that is added on this node later"}
	}
	var b strings.Builder
	fmt.Fprintf(&b, "Node '%s' is not a member of the cluster. That does not prove that it is off.\n", node)
	section(&b, title, recovered, 0)
	section(&b, "These stay", left, 0)
	b.WriteString("\nIf the node still runs one of these guests, the guest will run twice and destroy\n" +
		"its disks. Cut the power of the node first, or see for yourself that it is off.\n\n")
	if s.awaited(node) {
		fmt.Fprintf(&b, "Node '%s' may have gone on alone and have newer files. The cluster will go on\n"+
			"by the files of this side. What that node did alone may be lost, or may come\n"+
			"back and replace the changes of this side when it returns.\n\n", node)
	}
	if s.awaited(node) || s.othersMayGoOn(c) {
		fmt.Fprintf(&b, "Keep node '%s' off until it can reach this node again. If it boots while the\n"+
			"network between them is down, it can get quorum and run the same guests.\n\n", node)
	}
	return b.String()
}

// othersMayGoOn reports whether the offline nodes can have quorum by themselves. A QDevice may vote for them.
func (s *clusterState) othersMayGoOn(c hacfg.Corosync) bool {
	votes, needed := c.Quorum(func(node string) bool { return !s.online[node] }, slices.Collect(maps.Keys(s.online)))
	split, _ := c.Split()
	return !c.Agreed() && (votes >= needed || split != "")
}

// agrees asks a question, and reports whether the answer is yes.
func (q *Query) agrees(ctx context.Context, question string) bool {
	if q.Stdio.In == nil {
		return false
	}
	fmt.Fprint(q.Stdio.Err, question)
	answer := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(q.Stdio.In).ReadString('\n') // the end of the input ends the line
		answer <- line
	}()
	select {
	case line := <-answer:
		if !strings.HasSuffix(line, "\n") {
			fmt.Fprintln(q.Stdio.Err)
		}
		return strings.EqualFold(strings.TrimSpace(line), "yes")
	case <-ctx.Done():
		fmt.Fprintln(q.Stdio.Err)
		return false
	}
}

// maxUserName is the length of a user name on Linux, at most.
const maxUserName = 32

// user returns who runs the command, as one word.
func (q *Query) user() string {
	name := ""
	if q.Stdio.Getenv != nil {
		name = cmp.Or(q.Stdio.Getenv("SUDO_USER"), q.Stdio.Getenv("LOGNAME"))
	}
	letters := []rune(cmp.Or(name, "root"))
	for i, r := range letters {
		if unicode.IsSpace(r) || !unicode.IsPrint(r) {
			letters[i] = '_'
		}
	}
	return string(letters[:min(len(letters), maxUserName)])
}

// waitForRecovery waits until the waiting nodes and, if it was queued, the master have accepted a
// confirmation, and the services have left the node.
func (e *Edit) waitForRecovery(ctx context.Context, command ha.Command, queued bool, p params) error {
	node, accepted, unread := command.Node, false, time.Duration(0)
	return e.wait(ctx, p, func(s *clusterState, waited time.Duration) verdict {
		var v verdict
		switch {
		case s.manager.Proofs != nil && s.manager.Proofs.Confirmed[node] == command.Confirmation:
			accepted = true
		case !queued && s.isManaged(), !s.isManaged() && len(s.services)+len(s.stuckOn(node)) == 0: // no master will take it
			accepted = true
		}
		switch {
		case s.awaited(node) && waited >= waitGrace:
			v.err = fmt.Errorf("the wait for node '%s' has not ended: see 'journalctl -u pve-ha-lrm' on %s, and confirm again", node, s.alarms.Waiting[0])
		case s.awaited(node):
			v.lines, unread = []string{"the nodes that wait have not read the confirmation yet"}, waited
		case accepted && !queued && s.waitingByNode()[node] != nil:
			v.err = fmt.Errorf("the new master needs the confirmation too: run '%s' once more", ha.ConfirmCommand(node))
		case accepted:
			for _, l := range s.stuckOn(node) {
				if s.staysOnLostNode(l) == "" {
					v.lines = append(v.lines, fmt.Sprintf("%s: %s on %s", l.sid, l.state, node))
				}
			}
		case !s.isManaged() && (!queued || e.pending(ctx, command)):
			v.lines, unread = s.withWait("waiting for a master, which may need two minutes to get the manager lock"), waited
		case e.pending(ctx, command):
			v.lines, unread = []string{"the CRM has not taken the command yet"}, waited
		case waited-unread < waitGrace:
			v.lines = []string{"the CRM has taken the command"}
		default:
			v.err = fmt.Errorf("the master has not accepted it: the journal of pve-ha-crm on %s says why", s.manager.MasterNode)
		}
		if v.blockers = v.lines; accepted && v.lines == nil && v.err == nil {
			return verdict{lines: []string{fmt.Sprintf("no service waits for node %s any more", node)}, done: true}
		}
		return v
	})
}
