package drain

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"pveha/hactl/drain/record"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/internal/store"
)

// dropChanged removes the guests from the turn that somebody else has taken care of.
func (d *driver) dropChanged(ctx context.Context, v view) error {
	for _, g := range slices.Clone(d.run.Turn.Guests) {
		if slices.Contains(v.working, g.SID) || isMoving(v.Snapshot, g.SID) {
			continue
		}
		change, err := d.changeOf(ctx, v, g)
		switch {
		case err != nil:
			return err
		case change == "":
			d.noteRequest(v, d.run.Turn.Guest(g.SID))
			continue
		case g.Managed && (g.Ignored || g.Stopped): // the next view has its new state
			return cmp.Or(d.handBack(ctx, v, d.run.Turn.Guest(g.SID), false), fmt.Errorf("%s is being handed back to HA", g.SID))
		}
		d.drop(v, g)
		d.step("%s is left alone: %s", g.SID, change)
	}
	return nil
}

// noteRequest corrects the entry of a guest whose state in HA is not the one that the run has set or was about to set.
func (d *driver) noteRequest(v view, g *record.Guest) {
	if !isManaged(v.Snapshot, g.SID) {
		return
	}
	g.Ignored, g.InTransit = false, false
	g.Stopped = g.Stopped && v.Services[g.SID].State == ha.RequestStopped
}

// changeOf returns why the turn leaves a guest alone, or "" if it is as the drain has left it or on its own node.
func (d *driver) changeOf(ctx context.Context, v view, g record.Guest) (string, error) {
	home := v.Home(g.SID)
	masterChoosesTarget := g.Managed && !g.Ignored && !g.Stopped && (g.Target == "" || d.isBeforeReboot())
	switch {
	case home == "":
		return "it has been removed", nil
	case home != d.run.Turn.Node && home != g.Target && !masterChoosesTarget:
		return "it has been moved to " + home, nil
	case isManaged(v.Snapshot, g.SID) && !g.Managed:
		return "it has been put under HA", nil
	case !isManaged(v.Snapshot, g.SID) && g.Managed && !g.Ignored:
		return "it has been taken out of HA", nil
	}
	traits, err := d.traits(ctx, g.SID, home)
	hasOtherType := (v.Guests[g.SID.Name()].Type == store.GuestQemu) != (g.SID.Type() == "vm")
	if hasOtherType || err == nil && traits.Mark != g.Mark {
		return platform.Text("it has been replaced by another {guest} with the same ID"), nil
	}
	return "", err
}

// drop removes a guest from the turn, so that nothing more is done for it. It still has to run.
func (d *driver) drop(v view, g record.Guest) {
	turn := &d.run.Turn
	turn.Guests = slices.DeleteFunc(turn.Guests, func(other record.Guest) bool { return other.SID == g.SID })
	if now, _ := v.guest(g.SID); !g.Excused && now.Paused == "" {
		d.run.Baseline.Running[g.SID] = true
	}
}
