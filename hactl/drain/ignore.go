package drain

import (
	"context"

	"pveha/hactl/drain/record"
	"pveha/internal/ha"
)

// HA ends every shutdown by force after a while, and keeps no order with the guests outside HA. So the driver shuts down
// and starts the guests of --stop and --restart itself, and has HA ignore them meanwhile. That works under any master.

// takeOver has HA ignore a guest. It reports whether the driver may act on the guest, and otherwise adds the wait to p.
// A service is taken over only while it is at rest, so that no command of the master is cut short and no error is cleared.
func (d *driver) takeOver(ctx context.Context, p *pending, v view, g *record.Guest) (bool, error) {
	service := v.Service(g.SID)
	if !isManaged(v.Snapshot, g.SID) && service.Status.State == "" {
		return true, nil
	}
	p.add("%s is being taken over from HA, in which it has the state '%s'", g.SID, service.State)
	isAtRest := isWanted(service) && runs(service) || !isWanted(service) && service.Status.State == ha.Stopped
	if !isManaged(v.Snapshot, g.SID) || !isAtRest {
		return false, nil
	}
	if isWanted(service) {
		g.DefaultState = v.Resources.ByID[g.SID].State == ""
	}
	g.Ignored = true
	if err := d.save(ctx); err != nil {
		return false, err
	}
	return false, d.Request(ctx, g.SID, ha.RequestIgnored)
}

// handBack gives the HA entry of a guest its state again, which is "stopped" while the guest is to stay off. A state that
// somebody else has set meanwhile is kept.
func (d *driver) handBack(ctx context.Context, v view, g *record.Guest, staysOff bool) error {
	current := v.Services[g.SID].State
	isOwnState := g.Ignored && current == ha.RequestIgnored || g.Stopped && current == ha.RequestStopped
	if isOwnState {
		state := ha.RequestStarted
		switch {
		case staysOff:
			state = ha.RequestStopped
		case g.DefaultState:
			state = ""
		}
		if err := d.save(ctx); err != nil {
			return err
		}
		if err := d.Request(ctx, g.SID, state); err != nil {
			return err
		}
	}
	g.Ignored, g.Stopped, g.InTransit = false, staysOff, false
	if g.Healthy && !staysOff { // only the LRM makes the check
		g.Unready, g.Booted = true, true
		d.progressOf(g.SID).readySoon = d.Clock.Now()
	}
	return nil
}
