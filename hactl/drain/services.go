package drain

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"pveha/hactl/drain/record"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
)

// serviceProgress is the part of [progress] about the moves that the master makes.
type serviceProgress struct {
	last       *ha.ServiceStatus // its entry at the last poll
	failedMove string            // the target of a failed move that has not been looked into yet
	failedAt   time.Time
	command    *repeater // the driver's command to move it, until the move begins
	refusals   int       // the commands that the master has not followed
	lastBusy   time.Time // when another task was last seen at work on it
}

// watchMoves notes the failed moves of the services. It runs at every poll, because a Perl master keeps no record of them.
func (d *driver) watchMoves(s *snapshot.Snapshot) {
	for _, g := range d.run.Turn.Guests {
		p := d.progressOf(g.SID)
		last, now := p.last, s.Manager.ServiceStatus[g.SID]
		p.last = now
		if last == nil || now == nil {
			continue
		}
		hasStayed := now.Node == last.Node && (now.State == ha.Started || now.State.Moves())
		moveHasEnded := last.State.Moves() && (now.UID != last.UID || !now.State.Moves())
		if moveHasEnded && hasStayed {
			p.failedMove, p.failedAt = last.Target, d.Clock.Now()
		}
		for _, target := range slices.Sorted(maps.Keys(now.FailedMoves)) {
			if now.FailedMoves[target].Count > last.FailedMoves[target].Count {
				p.failedMove, p.failedAt = target, d.Clock.Now()
			}
		}
		if p.command != nil && slices.Contains([]string{now.Target, now.Node, p.failedMove}, p.command.command.Node) {
			p.command = nil
		}
	}
}

// followService notes where a guest is that the master takes care of, and adds it to p unless it is at rest.
func (d *driver) followService(ctx context.Context, p *pending, v view, g *record.Guest) {
	sid, node := g.SID, d.run.Turn.Node
	service, state := v.Service(sid), d.progressOf(sid)
	isBusy := v.isHeldByOtherTask(sid)
	if isBusy {
		state.lastBusy = d.Clock.Now()
	}
	d.examineFailedMove(ctx, v, sid)
	_, isKnown := v.guest(sid)
	switch {
	case service.Status.State == ha.Error && !g.Excused:
		blamesNode := service.Node == node && !g.Stopped && !d.mayStayDown(sid)
		state.harm(about(guestDown, sid, describeError(service, state.restarts.startError)), blamesNode)
	case service.Status.State.Moves() && isBusy:
		p.add("%s waits for its move to %s", sid, service.Status.Target)
		v.host(service.Node).activityOf(service.Node, sid).holdsUp(p, d.run.Options)
	case service.Status.State.Moves():
		p.add("%s is moving from %s to %s%s", sid, service.Node, service.Status.Target, v.migrationDetails(sid, service.Node))
		p.busy = p.busy || state.failure == nil
	case !isWanted(service), service.Status.State == ha.Error:
	case !runs(service):
		p.add("%s is in state '%s' on %s", sid, service.State, service.Node)
	case !isKnown:
		p.add("%s", v.whyUnknown(sid))
	case service.Node != cmp.Or(g.Target, node):
		d.noteArrival(g, service.Node)
	}
}

func describeError(service snapshot.Service, cause string) string {
	text := fmt.Sprintf("%s is in state 'error' on %s", service.SID, service.Node)
	if cause != "" {
		text += " (" + cause + ")"
	}
	return fmt.Sprintf("%s: see 'ha-manager explain %s'", text, service.SID)
}

func (d *driver) noteArrival(g *record.Guest, node string) {
	from := cmp.Or(g.Target, d.run.Turn.Node)
	g.Target, g.Unready, g.Booted = node, true, g.SID.Type() != "vm"
	if node == d.run.Turn.Node {
		g.Target = ""
	}
	switch {
	case d.progressOf(g.SID).isHarmed:
	case g.Target == "":
		d.step("%s runs on %s again", g.SID, node)
	default:
		d.step("%s has moved from %s to %s", g.SID, from, node)
	}
}

// isHeldByOtherTask reports whether something other than a migration has locked a guest or works on it.
func (v view) isHeldByOtherTask(sid ha.SID) bool {
	host := v.host(v.Home(sid))
	if g := host.Guests[sid]; g.isLocked() {
		return g.Lock != ha.LockMigrate
	}
	return slices.ContainsFunc(host.Tasks, func(t NodeTask) bool { return t.Running && t.Kind == OtherTask && t.mayConcern(sid) })
}

// collisionTime is for how long after another task a failed move is put down to that task. A Perl LRM and a Perl master each
// need up to ten seconds to pass the failure on, and the driver sees the task only at its surveys.
const collisionTime = 20*time.Second + surveyPause

// examineFailedMove finds the cause of a move that the master has given up.
func (d *driver) examineFailedMove(ctx context.Context, v view, sid ha.SID) {
	state := d.progressOf(sid)
	target := state.failedMove
	if target == "" {
		return
	}
	state.failedMove = ""
	cause := d.migrationError(ctx, v, sid)
	wasBusy := d.Clock.Now().Sub(state.lastBusy) < collisionTime
	if wasBusy && cause == "" || state.collides(cause) || state.failure != nil {
		return
	}
	cause = cmp.Or(cause, "see the journal of pve-ha-lrm on "+v.Home(sid))
	text := fmt.Sprintf("a migration of %s has failed: it is not on %s (%s)", sid, target, cause)
	if target == d.run.Turn.Node {
		text = fmt.Sprintf("the migration of %s back to %s has failed (%s)", sid, target, cause)
	}
	d.noteFailedMove(sid, target, text)
}

// commandMove asks the master to move a service.
func (d *driver) commandMove(ctx context.Context, sid ha.SID, target string) error {
	kind := ha.CommandRelocate
	if sid.Type() == "vm" {
		kind = ha.CommandMigrate
	}
	command := &repeater{command: ha.Command{Kind: kind, SID: sid, Node: target}}
	if err := d.send(ctx, command); err != nil {
		return err
	}
	d.progressOf(sid).command = command
	return nil
}

// awaitCommand reports whether the master may still follow the command for a service, and then adds the wait to p.
func (d *driver) awaitCommand(ctx context.Context, p *pending, v view, sid ha.SID) (waits bool, _ error) {
	state := d.progressOf(sid)
	if state.command == nil {
		return false, nil
	}
	isDue, err := d.isDue(ctx, state.command)
	if isDue && v.Service(sid).Status.Cmd == nil {
		state.command = nil
		state.refusals++
		return false, nil
	}
	p.add("%s is still on %s", sid, v.Home(sid))
	return true, err
}

// occupies reports whether a service runs on a node, or is about to. One that the master has yet to take up counts too,
// because it will get a command, and a node that leaves with an open command is fenced.
func occupies(service snapshot.Service, node string) bool {
	state := service.Status.State
	isIgnored := state == "" && (service.Config == nil || service.Config.State == ha.RequestIgnored)
	atRest := isIgnored || state == ha.Error || state == ha.Stopped && !isWanted(service)
	return service.Node == node && !atRest || service.Status.Target == node
}

func isWanted(service snapshot.Service) bool {
	return service.Config != nil && service.Config.State == ha.RequestStarted && service.Config.Node != ""
}

func runs(service snapshot.Service) bool {
	return service.Status.State == ha.Started && service.Status.Running
}
