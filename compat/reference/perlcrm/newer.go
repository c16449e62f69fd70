package perlcrm

import (
	"fmt"
	"strconv"
	"strings"

	"pveha/crm"

	"pveha/internal/ha"
	"pveha/internal/release"
)

// Notice is a message for the administrators that is not about fencing.
type Notice = crm.Notice

// noticeStatus is the type of notices about the manager status.
const noticeStatus = "ha-status"

const (
	// namedCommands is how many commands a notice names. The journal has all.
	namedCommands = 5
	// noticePause is how long the same notice is not sent again, in seconds.
	noticePause = 3600
)

// statusToInherit reads the manager status, and fails if no master of ours may go on from it. With a
// disarm of an unknown shape it could only arm the stack or guess the mode.
func statusToInherit(store StatusStore) (*ha.ManagerStatus, error) {
	status, err := store.ReadManagerStatus()
	if err == nil && status.Extra["disarm"] != nil {
		return nil, &ha.StatusError{File: "ha/manager_status", Err: fmt.Errorf("the key 'disarm' has an unknown form: %.200s", status.Extra["disarm"])}
	}
	return status, err
}

// notUnderstood notes a command that this master cannot carry out.
func (r *round) notUnderstood(command string) {
	if r.native() && strings.TrimSpace(command) != "" {
		r.dropped = append(r.dropped, fmt.Sprintf("%.200q", command))
	}
}

// checkWaitingCommand notes once that the command which waits for a service has an unknown shape. It
// stays in the entry until the state changes, in case a master that knows it takes over.
func (s *service) checkWaitingCommand() {
	raw, subject := s.Extra["cmd"], "command of "+string(s.sid)
	if raw == nil {
		delete(s.logged.problems, subject)
	} else if s.logged.problems[subject] != string(raw) {
		s.logged.problems[subject] = string(raw)
		s.notUnderstood(fmt.Sprintf("%s %s", s.sid, raw))
	}
}

// announceDropped sends one notice for the commands of this round that were not understood. Who gave
// them was told that they are queued, and does not read the master's journal.
func (r *round) announceDropped() {
	if len(r.dropped) == 0 {
		return
	}
	named := strings.Join(r.dropped[:min(len(r.dropped), namedCommands)], ", ")
	if more := len(r.dropped) - namedCommands; more > 0 {
		named += " and " + strconv.Itoa(more) + " more"
	}
	n := Notice{Master: r.env.NodeName(), Subject: "HA command not carried out"}
	n.Text = fmt.Sprintf("HA command not carried out: %s. The master on node '%s' is equal to pve-ha-manager %s and does not know it. %s",
		named, n.Master, release.Equal, r.writerAndAdvice())
	r.log(ha.LevelErr, "", "%s", n.Text)
	if now := r.env.Monotonic(); n.Text != r.logged.notice || now-r.logged.noticeAt >= noticePause {
		r.logged.notice, r.logged.noticeAt = n.Text, now
		r.env.Announce(n)
	}
}

// writerAndAdvice says which release wrote a command, and what to do. The queue does not record the
// writer, so it names the nodes that are newer than this master.
func (r *round) writerAndAdvice() string {
	var newer []string
	for _, node := range r.nodes.Nodes() {
		packages, err := r.env.NodeRelease(node)
		switch {
		case err != nil:
		case !release.AtLeast(release.EqualManager, packages.Manager):
			newer = append(newer, fmt.Sprintf("node '%s' has pve-manager %.40q", node, packages.Manager))
		case !release.AtLeast(release.Equal, packages.Daemons):
			newer = append(newer, fmt.Sprintf("node '%s' has daemons equal to pve-ha-manager %.40q", node, packages.Daemons))
		}
	}
	advice := fmt.Sprintf("pve-ha-go on node '%s', or run 'pve-ha-switch perl' there, and give the command again.", r.env.NodeName())
	if newer == nil {
		return "No node is known to have a release after pve-manager " + release.EqualManager +
			", so check what writes to ha/crm_commands. If it is a newer pve-ha-manager, upgrade " + advice
	}
	return "It comes from a newer release: " + strings.Join(newer, ", ") + ". Upgrade " + advice
}
