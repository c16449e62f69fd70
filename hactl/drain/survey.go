package drain

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"pveha/hactl/snapshot"
	"pveha/internal/ha"
)

// survey is what all online nodes have said about themselves at one time. A nil survey knows nothing.
type survey struct {
	hosts map[string]Host
	// before is the cluster just before the nodes were asked, and working has the guests for which a job was running then.
	before       *snapshot.Snapshot
	working      []ha.SID
	began, ended time.Time
}

func (s *survey) host(node string) Host {
	if s != nil {
		if host, asked := s.hosts[node]; asked {
			return host
		}
	}
	return Host{Err: fmt.Errorf("%s is offline", node)}
}

// lastTask returns the latest task of a guest on a node that has one of some kinds.
func (s *survey) lastTask(sid ha.SID, node string, kinds ...TaskKind) (NodeTask, bool) {
	for _, task := range slices.Backward(s.host(node).Tasks) {
		if task.VMID == sid.Name() && slices.Contains(kinds, task.Kind) {
			return task, true
		}
	}
	return NodeTask{}, false
}

// migrationDetails returns the progress and the task of a migration from a node, as the end of a sentence, or "".
func (s *survey) migrationDetails(sid ha.SID, node string) string {
	switch task, _ := s.lastTask(sid, node, MigrateTask); {
	case !task.Running:
		return ""
	case task.Progress == "":
		return fmt.Sprintf(" (task %s)", task.ID)
	default:
		return fmt.Sprintf(": %s (task %s)", task.Progress, task.ID)
	}
}

// withNames adds their names to some guests, as far as they are known.
func (s *survey) withNames(sids []ha.SID) (texts []string) {
	for _, sid := range sids {
		text := string(sid)
		if s != nil {
			if name := s.host(s.before.Home(sid)).Guests[sid].Name; name != "" {
				text += " (" + name + ")"
			}
		}
		texts = append(texts, text)
	}
	return texts
}

// view is a survey with a later snapshot.
type view struct {
	*snapshot.Snapshot
	*survey
}

// guest returns the state of a guest. That is unknown if its node has not answered, or if the guest has been moved,
// started or stopped by the master or the driver since the survey began.
func (v view) guest(sid ha.SID) (now Guest, known bool) {
	now, listed := v.host(v.Home(sid)).Guests[sid]
	return now, listed && !slices.Contains(v.working, sid) && !isMoving(v.Snapshot, sid) && !hasChanged(v.before, v.Snapshot, sid)
}

// whyUnknown returns why the state of a guest is not known.
func (v view) whyUnknown(sid ha.SID) string {
	if err := v.host(v.Home(sid)).Err; err != nil {
		return err.Error()
	}
	return fmt.Sprintf("the state of %s on %s is being checked", sid, v.Home(sid))
}

// hasChanged reports whether a guest has been moved, or been started or stopped by HA, between two snapshots.
func hasChanged(before, now *snapshot.Snapshot, sid ha.SID) bool {
	a, b := before.Manager.ServiceStatus[sid], now.Manager.ServiceStatus[sid]
	staysManaged := a != nil && b != nil
	return before.Home(sid) != now.Home(sid) || staysManaged && (a.State != b.State || a.Running != b.Running)
}

func isMoving(s *snapshot.Snapshot, sid ha.SID) bool {
	entry := s.Manager.ServiceStatus[sid]
	return entry != nil && entry.State.Moves()
}

// surveyPause is the time between two surveys in a long wait. Each one starts pvesh on every node, which takes seconds.
const surveyPause = 15 * time.Second

// look returns a current view. It asks the nodes again unless their last answers are new and nothing has happened since.
func (d *driver) look(ctx context.Context, s *snapshot.Snapshot) (view, error) {
	if d.survey != nil && d.Clock.Now().Sub(d.survey.ended) < slowPoll && !d.hasNews(s) {
		return view{s, d.survey}, nil
	}
	next := &survey{before: s, began: d.Clock.Now(), hosts: d.Nodes.Inspect(ctx, onlineNodes(s)...)}
	for _, j := range d.jobs {
		next.working = append(next.working, j.task.SID)
	}
	next.ended = d.Clock.Now()
	d.survey = next
	s, err := d.Snapshot(ctx)
	if err == nil && !s.Quorate {
		err = fmt.Errorf("there is no quorum on node '%s'", d.Node)
	}
	return view{s, next}, err
}

// hasNews reports whether a guest of the turn has come to rest, or failed to move, since the survey began.
func (d *driver) hasNews(s *snapshot.Snapshot) bool {
	for _, g := range d.run.Turn.Guests {
		now := s.Service(g.SID).Status
		isStarting := now.State == ha.Started && !now.Running
		isAtRest := !d.hasJob(g.SID) && !now.State.Moves() && !isStarting
		isNew := hasChanged(d.survey.before, s, g.SID) || slices.Contains(d.survey.working, g.SID)
		if isAtRest && isNew || d.progressOf(g.SID).failedAt.After(d.survey.began) {
			return true
		}
	}
	return false
}

// digest changes whenever the cluster file system shows something on which the next step of the turn can depend.
func (d *driver) digest(s *snapshot.Snapshot) string {
	var text strings.Builder
	node := d.run.Turn.Node
	fmt.Fprintln(&text, s.Manager.NodeStatus[node], s.Manager.NodeRequest[node].Maintenance, s.LRM(node).Mode)
	for _, g := range d.run.Turn.Guests {
		service := s.Service(g.SID)
		fmt.Fprintln(&text, g.SID, service.Status.State == "", service.Status.State == ha.Stopped, runs(service))
	}
	return text.String()
}

// awaitView is [driver.await] for a check that needs the answers of the nodes. The check runs when something has happened,
// and otherwise after a pause that grows while the run waits.
func (d *driver) awaitView(ctx context.Context, c func(ctx context.Context, v view) (pending, error)) error {
	var (
		last             pending
		lastErr          error
		digest           string
		changed, checked time.Time
	)
	return d.await(ctx, quickPoll, func(ctx context.Context, s *snapshot.Snapshot) (pending, error) {
		d.watchMoves(s)
		now := d.Clock.Now()
		pause := min(max(now.Sub(changed)/2, slowPoll), surveyPause)
		if d.survey != nil && (last.busy || len(d.jobs) > 0) {
			pause = max(pause, surveyPause/2, 2*d.survey.ended.Sub(d.survey.began)) // leave the processors to the tasks
		}
		switch current := d.digest(s); {
		case current != digest, d.hasNews(s):
			digest, changed = current, now
		case now.Sub(checked).Abs() < pause:
			return last, lastErr
		}
		var v view
		if v, lastErr = d.look(ctx, s); lastErr == nil {
			d.completeBaseline(ctx, v)
			last, lastErr = c(ctx, v)
		}
		checked = d.Clock.Now()
		return last, lastErr
	})
}
