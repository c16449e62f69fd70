package crm

import (
	"fmt"
	"maps"
	"strconv"
	"strings"

	"pveha/crm/decide"
	"pveha/crm/nodestate"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/release"
)

// Notice is a message for the administrators other than the two about each fencing.
type Notice struct {
	Subject string `json:"subject"`
	Text    string `json:"text"`
	Master  string `json:"master-node"`
	Type    string `json:"-"` // for the matchers of notifications; "": it is about a command
}

const (
	// namedCommands is how many commands a notice names. The journal has all.
	namedCommands = 5
	// noticePause is how long the same notice is not sent again, in seconds.
	noticePause = 3600
)

// repeatFilter are the texts that were logged since the last full round began.
// Every full round repeats them until the cause is gone. An extra round logs
// only new ones.
type repeatFilter map[string]bool

// admit reports whether a round has to log the text, and notes that it does.
func (c repeatFilter) admit(text string, full bool) bool {
	due := full || !c[text]
	c[text] = true
	return due
}

// journal reports what a master does to the log, the history and the administrators. It suppresses
// repetitions.
type journal struct {
	env      Env
	cfg      Config
	full     bool // the round is a full one
	repeats  repeatFilter
	problems map[string]bool // already logged; true if this round has found them too
	dropped  []string        // commands of this round that were not understood, quoted
	notice   string          // the text of the last notice about such
	noticeAt ha.Instant
}

func (j *journal) beginRound(full bool) {
	j.full = full
	if full {
		clear(j.repeats)
	}
	for problem := range j.problems {
		j.problems[problem] = false
	}
}

func (j *journal) logRepeated(e ha.Entry) {
	if j.repeats.admit(e.Text, j.full) {
		j.env.Log(e)
	}
}

// noteProblem records that a problem persists, and reports whether it is new and has to be logged.
func (j *journal) noteProblem(problem string) bool {
	_, reported := j.problems[problem]
	j.problems[problem] = true
	return !reported
}

func (j *journal) problem(e ha.Entry) {
	if j.noteProblem(e.Text) {
		j.env.Log(e)
	}
}

// forgetSolved forgets the problems that a complete round has not found again.
func (j *journal) forgetSolved() {
	maps.DeleteFunc(j.problems, func(_ string, met bool) bool { return !met })
}

// report carries out an effect that changes nothing in the cluster.
func (j *journal) report(effect decide.Effect) {
	if j.cfg.Observer != nil {
		j.cfg.Observer.Reported(effect)
	}
	switch e := effect.(type) {
	case decide.Log:
		j.env.Log(ha.Entry(e))
	case decide.RepeatedLog:
		j.logRepeated(ha.Entry(e))
	case decide.Problem:
		j.problem(ha.Entry(e))
	case decide.Record:
		j.cfg.Record.Record(history.Event(e))
	case decide.Notify:
		j.notify(nodestate.FenceNotification(e))
	case decide.Announce:
		j.env.Announce(Notice{Subject: e.Subject, Text: e.Text, Master: j.env.NodeName(), Type: e.Type})
	case decide.Dropped:
		if strings.TrimSpace(e.Command) != "" && (!e.Waiting || j.noteProblem(e.Command)) {
			j.dropped = append(j.dropped, fmt.Sprintf("%.200q", e.Command))
		}
	case decide.Change:
		if j.cfg.OnChange != nil {
			j.cfg.OnChange(e.SID, e.From, e.To)
		}
	}
}

// notify sends a notification with the last written state of the cluster. If
// that cannot be read, the notification is sent without it: administrators must
// still learn of the fencing, and the fencing must continue.
func (j *journal) notify(n nodestate.FenceNotification) {
	status, err := j.env.ReadManagerStatus()
	if err != nil {
		j.env.Log(ha.Entry{Level: ha.LevelWarning, Node: n.FailedNode, Text: fmt.Sprintf(
			"notification about fencing node '%s' lacks the state of the cluster - %v", n.FailedNode, err)})
		status = &ha.ManagerStatus{}
	}
	j.env.Notify(n.With(status))
}

// announceDropped sends one notification for the CRM commands that this round did not understand.
// The administrator only saw that they were queued, and is unlikely to read the master's log.
func (j *journal) announceDropped(nodes []string) {
	if len(j.dropped) == 0 {
		return
	}
	named := strings.Join(j.dropped[:min(len(j.dropped), namedCommands)], ", ")
	if more := len(j.dropped) - namedCommands; more > 0 {
		named += " and " + strconv.Itoa(more) + " more"
	}
	n := Notice{Master: j.env.NodeName(), Subject: "HA command not carried out"}
	n.Text = fmt.Sprintf("HA command not carried out: %s. The master on node '%s' is equal to pve-ha-manager %s and does not know it. %s",
		named, n.Master, release.Equal, j.writerAndAdvice(nodes))
	j.dropped = nil
	j.env.Log(ha.Entry{Level: ha.LevelErr, Text: n.Text})
	if now := j.env.Monotonic(); n.Text != j.notice || now.Sub(j.noticeAt) >= noticePause {
		j.notice, j.noticeAt = n.Text, now
		j.env.Announce(n)
	}
}

// writerAndAdvice says which release wrote a command, and what to do. The queue does not record the
// writer, so it names the nodes that are newer than this master.
func (j *journal) writerAndAdvice(nodes []string) string {
	var newer []string
	for _, node := range nodes {
		packages, err := j.env.NodeRelease(node)
		switch {
		case err != nil:
		case !release.AtLeast(release.EqualManager, packages.Manager):
			newer = append(newer, fmt.Sprintf("node '%s' has pve-manager %.40q", node, packages.Manager))
		case !release.AtLeast(release.Equal, packages.Daemons):
			newer = append(newer, fmt.Sprintf("node '%s' has daemons equal to pve-ha-manager %.40q", node, packages.Daemons))
		}
	}
	advice := fmt.Sprintf("pve-ha-go on node '%s', or run 'pve-ha-switch perl' there, and give the command again.", j.env.NodeName())
	if newer == nil {
		return "No node is known to have a release after pve-manager " + release.EqualManager +
			", so check what writes to ha/crm_commands. If it is a newer pve-ha-manager, upgrade " + advice
	}
	return "It comes from a newer release: " + strings.Join(newer, ", ") + ". Upgrade " + advice
}
