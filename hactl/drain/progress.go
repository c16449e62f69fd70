package drain

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/hactl/drain/record"
	"pveha/hactl/snapshot"
	"pveha/internal/guest"
	"pveha/internal/ha"
	"pveha/internal/lazymap"
)

// progress is what this driver has learned about a guest of the turn. It is not stored, so a resumed run tries everything
// again.
type progress struct {
	// failure is why the guest cannot go on, or nil. isHarmed means that it has gone down or restarted, and inMove that a
	// move has caused this, so that the next move might do the same.
	failure          *Objection
	isHarmed, inMove bool

	avoid        []string // the targets of its failed moves
	moveErrors   []string
	collisions   int       // the tasks that another task has kept from beginning
	blockedSince time.Time // when its way back was first found blocked

	serviceProgress
	complaint string // of its last task
	restarts  restartWatch
	readySoon time.Time // when its delay "up" ends, or when it has arrived; zero unless it is being awaited
}

func (d *driver) progressOf(sid ha.SID) *progress {
	if d.progress[sid] == nil {
		lazymap.Set(&d.progress, sid, &progress{})
	}
	return d.progress[sid]
}

// obstruct notes that a guest cannot go on, although it is as well as before.
func (p *progress) obstruct(o Objection) {
	if p.failure == nil {
		p.failure = &o
	}
}

// harm notes that a guest has gone down or restarted. The first cause is kept.
func (p *progress) harm(o Objection, inMove bool) {
	if !p.isHarmed {
		p.failure, p.isHarmed, p.inMove = &o, true, inMove
	}
}

// failures returns why guests cannot go on.
func (d *driver) failures() (all []Objection) {
	for _, sid := range slices.Sorted(maps.Keys(d.progress)) {
		if failure := d.progress[sid].failure; failure != nil {
			all = append(all, *failure)
		}
	}
	return all
}

// forgetObstacles forgets what has kept guests from leaving, when the turn changes its direction.
func (d *driver) forgetObstacles() {
	for _, p := range d.progress {
		p.avoid, p.moveErrors, p.command, p.refusals = nil, nil, nil, 0
		if !p.isHarmed {
			p.failure = nil
		}
	}
}

const (
	// maxMoveFailures is after how many failed moves a guest halts the drain, even if further targets are left.
	maxMoveFailures = 3
	// maxCollisions limits the tries after a refusal because of another task that the driver cannot see.
	maxCollisions = 10
)

// collides reports whether a task was only refused because another one had locked its guest, and may be tried again.
func (p *progress) collides(complaint string) bool {
	if !strings.Contains(complaint, "is locked (") && !strings.Contains(complaint, "can't lock file") {
		return false
	}
	p.collisions++
	return p.collisions <= maxCollisions
}

// noteFailedMove notes a move that has left its guest on its source. On the way out, another target is tried.
func (d *driver) noteFailedMove(sid ha.SID, target, text string) {
	p := d.progressOf(sid)
	p.avoid, p.moveErrors = append(p.avoid, target), append(p.moveErrors, text)
	d.step("%s", text)
	switch {
	case target == d.run.Turn.Node && !d.isBeforeReboot():
		p.obstruct(about(guestAway, sid, text))
	case len(p.avoid) >= maxMoveFailures && d.isBeforeReboot():
		p.giveUpMoving()
	}
}

func (p *progress) giveUpMoving() {
	causes := strings.Join(slices.Compact(slices.Clone(p.moveErrors)), "; ")
	p.obstruct(Objection{Text: causes + "; it can also be moved with a restart (--restart) or shut down (--stop)"})
}

// review finds out what has become of the guests of the turn. It adds those that are under way to p.
func (d *driver) review(ctx context.Context, p *pending, v view) error {
	d.verifyTasks(p, v)
	if err := d.dropChanged(ctx, v); err != nil {
		return err
	}
	for i := range d.run.Turn.Guests {
		d.progressOf(d.run.Turn.Guests[i].SID)
	}
	for _, sid := range slices.Sorted(maps.Keys(d.progress)) {
		d.watchRestarts(ctx, v, sid)
	}
	for i := range d.run.Turn.Guests {
		g := &d.run.Turn.Guests[i]
		if now, isKnown := v.guest(g.SID); isKnown && now.works() {
			g.Excused = false
		}
		if g.Managed && !g.Ignored {
			d.followService(ctx, p, v, g)
		} else {
			d.followGuest(v, g)
		}
	}
	err := d.awaitReadiness(ctx, p, v)
	d.excuseAccepted()
	return err
}

// excuseAccepted lets the run go on without the guests that have failed to run, if the administrator has accepted that.
// The run has still tried to start them, and a move that takes one down halts it, because the next move may do the same.
func (d *driver) excuseAccepted() {
	for _, sid := range slices.Sorted(maps.Keys(d.progress)) {
		p := d.progress[sid]
		isDown := p.failure != nil && p.failure.Name == nameOf(guestDown, sid)
		if isDown && d.mayStayDown(sid) && !p.inMove {
			d.step("%s is left down, as accepted: %s", sid, p.failure.Text)
			p.failure, p.isHarmed = nil, false
			d.excuse(sid)
		}
	}
}

func (d *driver) mayStayDown(sid ha.SID) bool { return d.run.Options.Accepts(nameOf(guestDown, sid)) }

// followGuest notes that a guest runs again which the driver, or an earlier one, has moved or shut down.
func (d *driver) followGuest(v view, g *record.Guest) {
	now, isKnown := v.guest(g.SID)
	if !isKnown || now.Lock == ha.LockMigrate || v.host(now.Node).isWorkingOn(g.SID) {
		return
	}
	if now.Node == d.run.Turn.Node {
		g.Target = ""
	}
	switch {
	case !now.Running, d.progressOf(g.SID).isHarmed: // a container has a process for a while after a failed start
	case g.Stopped && !d.isBeforeReboot():
		g.Stopped, g.InTransit, g.Unready, g.Booted = false, false, true, true
		if g.Managed { // the same words as for the other guests in HA
			d.step("%s runs on %s again", g.SID, now.Node)
		} else {
			d.step("%s runs again on %s", g.SID, now.Node)
		}
	case g.InTransit:
		g.InTransit, g.Unready = false, true
	}
}

// freeWorkers returns how many more guests may be set in motion. A guest counts until it is ready, so that a harmful move is
// noticed before many others follow.
func (d *driver) freeWorkers(v view) int {
	free := maxWorkers(v)
	for _, g := range d.run.Turn.Guests {
		p := d.progressOf(g.SID)
		isAwaited := g.Unready && p.failure == nil && (d.isBeforeReboot() || !g.Booted)
		if d.hasJob(g.SID) || isMoving(v.Snapshot, g.SID) || p.command != nil || isAwaited {
			free--
		}
	}
	return free
}

func maxWorkers(v view) int { return cmp.Or(v.Datacenter.MaxWorkers, hacfg.DefaultMaxWorkers) }

func isManaged(s *snapshot.Snapshot, sid ha.SID) bool {
	config, configured := s.Services[sid]
	return configured && config.State != ha.RequestIgnored
}

// traits reads the configuration of a guest on its node.
func (d *driver) traits(ctx context.Context, sid ha.SID, node string) (guest.Traits, error) {
	name, err := guest.ConfigName(sid, node)
	if err != nil {
		return guest.Traits{}, err
	}
	config, err := d.Cluster.Read(ctx, name)
	if err != nil {
		return guest.Traits{}, fmt.Errorf("cannot read %s: %w", snapshot.Path(name), err)
	}
	return guest.ParseTraits(config), nil
}
