package commands

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"pveha/crm/decide"
	"pveha/hactl/cmdline"
	"pveha/hactl/doctor"
	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/order"
	"pveha/internal/platform"
	"pveha/internal/remedy"
)

// ShutdownPreview is the output of "cluster shutdown --dry-run".
type ShutdownPreview struct {
	Timeout     ha.Seconds    `json:"timeout"`
	StartAtBoot bool          `json:"start_at_boot"`
	Stops       []PlannedStop `json:"stops"`        // in their order
	Outside     []ha.SID      `json:"not_under_ha"` // they are left to the shutdown of their nodes
	Notes       []string      `json:"notes"`
}

// PlannedStop is a guest that would be stopped.
type PlannedStop struct {
	Step    int        `json:"step"` // from 1; the guests of a step stop together
	SID     ha.SID     `json:"sid"`
	Node    string     `json:"node"`
	Timeout ha.Seconds `json:"timeout"` // at most, until it is stopped by force
}

// previewShutdown works out what the master would do with a command.
func previewShutdown(ctx context.Context, q *cli.Query, s *snapshot.Snapshot, command ha.Command, limit ha.Seconds) (*ShutdownPreview, error) {
	guests, err := q.Guests(ctx)
	if err != nil {
		return nil, err
	}
	r := &ShutdownPreview{Timeout: limit, StartAtBoot: command.AtBoot}
	policies := q.Examine(ctx).Policies
	if policies.Err != nil {
		r.Notes = append(r.Notes, "the order may differ, as the policies are not known: "+policies.Err.Error())
	}
	if text := s.ClusterText(); text != "" {
		r.Notes = append(r.Notes, "the cluster "+text)
	} else if !s.IsManaged() && len(s.Services) > 0 {
		r.Notes = append(r.Notes, s.NoManager())
	}
	planned := map[ha.SID]order.Guest{}
	for sid := range s.Manager.ServiceStatus {
		traits, _ := q.Traits(ctx, sid, guests[sid.Name()]) // like the master, treat an unreadable configuration as empty
		g, _ := policies.Plan.Guest(sid)
		planned[sid] = order.Guest{Startup: traits.Startup, After: g.After, Timeout: g.Timeout}
	}
	plan, step := decide.NewWaves(planned), 1
	for _, wave := range slices.Backward(plan.Waves) {
		before := len(r.Stops)
		for _, sid := range wave {
			switch l := s.Service(sid); {
			case l.Status.State == ha.Stopped:
			case l.Status.State == ha.Error:
				r.Notes = append(r.Notes, fmt.Sprintf("%s would not be stopped: it is in state error", sid))
			case !s.Online[l.Status.Node] && l.Status.Node != s.Node:
				r.Notes = append(r.Notes, fmt.Sprintf("%s would not be stopped: its node %s is offline", sid, l.Status.Node))
			default:
				r.Stops = append(r.Stops, PlannedStop{step, sid, l.Status.Node, plan.Timeout(&ha.Cluster{Deadline: ha.Epoch(0).Add(limit)}, 0, sid)})
			}
		}
		if len(r.Stops) > before {
			step++
		}
	}
	for _, id := range slices.Sorted(maps.Keys(guests)) {
		sid := ha.SID(doctor.ResourceTypes[guests[id].Type] + ":" + id)
		if s.Manager.ServiceStatus[sid] == nil {
			r.Outside = append(r.Outside, sid)
		}
	}
	return r, nil
}

func (r *ShutdownPreview) text() string {
	var p cmdline.Page
	if len(r.Stops) == 0 {
		p.Item("", platform.Text("Nothing was changed. No {guest} would be stopped. HA would be disarmed."))
	} else {
		p.Say(platform.Text("Nothing was changed. These {guests} would be stopped, step by step, and HA would be disarmed, all within %d s."), r.Timeout)
	}
	rows := [][]string{{"step", "resource", "node", "stopped by force after"}}
	for _, stop := range r.Stops {
		rows = append(rows, []string{strconv.Itoa(stop.Step), string(stop.SID), stop.Node, fmt.Sprintf("at most %d s", stop.Timeout)})
	}
	p.Columns(rows)
	notes := r.Notes
	if r.Outside != nil {
		notes = append(notes, platform.Text("{guests} that HA does not manage are left to the shutdown of their nodes: ")+ha.Some(r.Outside, cmdline.MaxListed))
	}
	p.List("Notes", append(notes, "no node would be switched off; afterwards "+restartHint(r.StartAtBoot)))
	return p.String()
}

// restartHint says how the guests are started again.
func restartHint(atBoot bool) string {
	if atBoot {
		return platform.Text("the {guests} come back after the next boot")
	}
	return remedy.New("%s brings the {guests} back", remedy.ClusterStart()).String()
}

// cancelWindow is how long the administrator can cancel a shutdown from a terminal. It is a countdown rather
// than a prompt, because a script that happens to have a terminal must not block while the battery runs
// down.
const cancelWindow = 10 * time.Second

func offerCancel(ctx context.Context, q *cli.Query) error {
	fmt.Fprintf(q.Stdio.Err, platform.Text("ALL HA {guests} of the cluster will be stopped in %.0f s. Press ^C to call it off.\n"+
		"(--dry-run lists them, and --yes begins at once.)\n"), cancelWindow.Seconds())
	if err := q.Clock.Sleep(ctx, cancelWindow); err != nil {
		return errCalledOff
	}
	return nil
}
