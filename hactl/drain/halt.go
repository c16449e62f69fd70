package drain

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"pveha/hactl/drain/record"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/lazymap"
)

const (
	// maxReasons limits what the record says about a wait or a halt.
	maxReasons = 20
	// lossTime is how long a node may be offline before it counts as lost. A restart of corosync is shorter.
	lossTime = 15 * time.Second
)

// checkInterruptions objects to what halts a run in any phase.
func (s *step) checkInterruptions() {
	switch {
	case s.Requests.Halt:
		s.object(objectf(paused, "the administrator has asked for that"))
	case s.Manager.Cluster() != nil:
		s.urgent = s.object(objectf(failed, "the cluster %s", s.ClusterText()))
	case s.IsDisarmed():
		s.urgent = s.object(objectf(failed, "HA is disarmed"))
	}
	for _, node := range s.run.Online {
		isExpected := node == s.node && !s.isLeaving()
		if s.Online[node] || isExpected {
			delete(s.run.since, node)
			continue
		}
		s.checkMissingNode(node)
	}
}

// checkMissingNode waits for a node that has announced its shutdown. Any other is lost, and halts the run.
func (s *step) checkMissingNode(node string) {
	hasAnnounced := slices.Contains([]ha.LRMMode{ha.ModeShutdown, ha.ModeRestart, ha.ModeMaintenance}, s.LRM(node).Mode)
	mayHaveGuests := node == s.node && s.turn.Phase == record.Draining
	isLost := s.age(node) >= lossTime && (!hasAnnounced || mayHaveGuests || s.Manager.NodeStatus[node] == ha.NodeFence)
	text := node + " has gone offline"
	if s.isWatched(node) {
		text += " after its update"
	}
	switch {
	case s.isLeaving() && !isLost:
		s.object(objectf(lacking, "%s", text))
	case !isLost, s.run.Canceling:
	case s.turn.Phase == record.Upgrading, s.turn.Phase == record.Rebooting: // a halt would only keep the node in maintenance
		s.notify("has lost "+node, fmt.Sprintf("%s during %s, which halts when %s is back.", text, s.run.Name(), s.node))
	default:
		s.urgent = s.object(objectf(failed, "%s", text))
	}
}

// age returns for how long something has been so.
func (s *step) age(key string) time.Duration {
	if _, isOld := s.run.since[key]; !isOld {
		lazymap.Set(&s.run.since, key, s.Time)
	}
	return s.elapsed(s.run.since[key])
}

// conclude decides from the objections whether the run waits or halts.
func (s *step) conclude() {
	// A move from or to a node that is away may hang for good.
	isComplete := s.Err == nil && !slices.ContainsFunc(s.run.Online, func(node string) bool { return !s.Online[node] })
	if s.has(busy, foreign, working) && isComplete {
		s.run.progressed = s.Time
	}
	if s.isBlocked() && s.turn.Phase != record.Rebooting && !s.has(failed) {
		s.await(s.ActionErr)
	}
	mustHalt := s.has(failed, paused)
	switch {
	case !s.isBlocked():
		s.run.Waiting = nil
	case mustHalt && !s.has(working) && !s.patient:
		s.halt(weighing(s.objections, failed, paused, worse, lacking))
	case s.elapsed(s.run.progressed) >= s.run.timeout():
		s.halt(append(s.objections, objectf(failed, "no progress for %d s", s.run.Options.Timeout)))
	default:
		reasons, _ := describeAll(s.objections)
		if !slices.Equal(reasons, s.run.Waiting) && !mustHalt {
			s.run.changed = s.Time
		}
		s.run.Waiting = reasons
		if s.has(foreign, working) && s.elapsed(s.run.changed) >= s.run.timeout() {
			s.notify("is waiting at "+s.node, fmt.Sprintf("%s. It has waited for %d s, and goes on when that ends.",
				capitalized(snapshot.NewDrainReport(s.run.Record).Text), s.run.Options.Timeout))
		}
	}
}

// describeAll returns the texts and the names of some objections, each once. The last one is never cut off.
func describeAll(objections []Objection) (texts, names []string) {
	for i, o := range objections {
		if slices.Contains(texts, o.Text) || len(texts) >= maxReasons && i < len(objections)-1 {
			continue
		}
		texts = append(texts, o.Text)
		if o.Name != "" && !slices.Contains(names, o.Name) {
			names = append(names, o.Name)
		}
	}
	return texts, names
}

// halt ends the run until an administrator continues it, and sends the one notification about that.
func (s *step) halt(objections []Objection) {
	r := s.run.Record
	reasons, acceptable := describeAll(objections)
	down := s.guestsDown()
	if down != nil {
		reasons = append(reasons, "not running now: "+ha.Some(s.withNames(down), maxReasons))
	}
	isPaused := len(weighing(objections, failed)) == 0
	if !isPaused {
		s.forgetFailures()
		s.freeNode()
		reasons = append(reasons, earlierVersions(r)...)
	}
	r.State, r.Waiting = record.Halted, reasons
	r.Halt = record.Halt{Paused: isPaused, Acceptable: acceptable, Down: down}
	report := snapshot.NewDrainReport(r)
	s.say("%s", report.Text)
	if !isPaused {
		s.notify("is halted", fmt.Sprintf("%s.\n\n%s.", capitalized(report.Text), report.Remedy))
	}
}

// forgetFailures keeps what the administrator does about a failure, such as the restart of a guest or the boot of a lost node,
// from halting the run again. A new settling time follows instead. Any other boot may be a crash, and still halts it.
func (s *step) forgetFailures() {
	if s.run.Baseline == nil || s.Hosts == nil {
		return // the nodes have not been looked at, so nothing of that has been reported
	}
	s.run.Baseline.Tasks = nil
	for i, updated := range s.run.Updated {
		if !s.Online[updated.Node] && s.isWatched(updated.Node) {
			s.run.Updated[i].Boot = ""
		}
	}
	if len(s.run.Updated) == 1 {
		s.run.Trial = record.Trial{}
	}
}

// freeNode ends the maintenance if another node is lost, whose guests may have no other place.
func (s *step) freeNode() {
	isSpare := s.run.Steering != nil && s.run.Steering.Spare && s.Online[s.node]
	if isSpare && s.urgent && slices.ContainsFunc(s.run.Online, func(node string) bool { return !s.Online[node] }) {
		s.act(QueueCommand{ha.Command{Kind: ha.CommandDisableMaintenance, Node: s.node}})
		s.say("the maintenance of %s is ended, so that it can take over for the lost node", s.node)
	}
}

// notify sends a notification, unless it would repeat the last one.
func (s *step) notify(event, text string) {
	subject := fmt.Sprintf("HA: %s %s", s.run.Name(), event)
	if subject != s.run.notified {
		s.run.notified = subject
		s.act(Notify{Notice{Subject: subject, Text: text, Master: s.Manager.MasterNode}})
	}
}

func capitalized(text string) string { return strings.ToUpper(text[:1]) + text[1:] }

// guestsDown returns the guests that ran before the run and do not now. Without an answer of their node, it goes by the record.
func (s *step) guestsDown() (down []ha.SID) {
	for _, sid := range s.guestsToRun() {
		home := s.Home(sid)
		now, isListed := s.host(home).Guests[sid]
		entry := s.turn.Guest(sid)
		isShutDown := entry != nil && entry.State.Is(record.Stopped, record.Down)
		switch {
		case home == "":
		case isListed && !now.Running, s.Quorate && !s.Online[home], !isListed && isShutDown:
			down = append(down, sid)
		}
	}
	return down
}
