package commands

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"pveha/crm/fence"
	"pveha/crm/nodestate"
	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/watchdogmux/drill"
	"pveha/watchdogmux/wdconfig"
)

var errNoWatchdog = errors.New("there is no watchdog here")

// WatchdogReport is the output of "watchdog status --json".
type WatchdogReport struct {
	Device *drill.Armed   `json:"device,omitempty"` // absent if the multiplexer does not report it
	Drills []drill.Result `json:"drills"`           // the oldest first
	GapReport
}

// watchdogStatus implements "watchdog status".
func watchdogStatus(ctx context.Context, q *cli.Query, _ cmdline.Params) error {
	if q.Watchdog == nil {
		return errNoWatchdog
	}
	var b strings.Builder
	armed, deviceErr := q.Watchdog.Device()
	var report WatchdogReport
	if deviceErr == nil {
		report.Device = &armed
		b.WriteString(describeWatchdog(armed))
	}
	report.GapReport = readGapReport(ctx, q)
	b.WriteString(report.describe(q.Clock.Now().Location()))
	results, resultsErr := q.Watchdog.Results()
	for _, r := range results {
		fmt.Fprintf(&b, "drill    %s\n", r)
	}
	if len(results) > 0 {
		b.WriteString("\nThe slowest drill of a driver counts from the next boot on. After a repair, run\n'ha-manager watchdog drill --repaired'.\n")
	} else if resultsErr == nil {
		b.WriteString("drill    none yet: 'ha-manager watchdog drill' measures the reset\n")
	}
	report.Drills = results
	return errors.Join(q.Print(report, b.String()), deviceErr, resultsErr)
}

func describeWatchdog(a drill.Armed) string {
	text := fmt.Sprintf("driver   %q with a timeout of %d s\nreset    within %d s of the last update: %s\n", a.Driver, a.Timeout, a.Reset, a.Why)
	if a.NoPromise != "" {
		text += "fencing  waits for the lock of this node, not for that time: " + a.NoPromise + "\n"
	}
	return text
}

// watchdogDrill implements "watchdog drill".
func watchdogDrill(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	if e.Watchdog == nil {
		return errNoWatchdog
	}
	isRepaired := p.Flag("repaired")
	armed, err := readyForDrill(ctx, e.Query, isRepaired)
	if err != nil {
		return fmt.Errorf("no drill now: %w", err)
	}
	if armed.Driver != "" {
		fmt.Fprintln(e.Stdio.Out, describeWatchdog(armed))
	}
	node := e.Host.Node()
	fmt.Fprintf(e.Stdio.Out, "The drill resets node '%s' without a shutdown. Whatever else it serves, such as storage,\n"+
		"is gone until it has booted, and data that is not on its disks yet is lost.\n\n", node)
	if !p.Flag("yes") {
		if err := e.Stdio.Confirm(ctx, fmt.Sprintf("Reset node '%s' now?", node)); err != nil {
			return err
		}
	}
	if err := prepareDrill(ctx, e, isRepaired); err != nil {
		return fmt.Errorf("no drill now: %w", err)
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	// From here on the end of ctx is ignored: a terminal that closes must not end the measurement.
	fmt.Fprintln(e.Stdio.Out, "The watchdog expires now; this cannot be stopped. After the boot, run 'ha-manager watchdog status'.")
	result, err := e.Watchdog.Run()
	if !result.Survived {
		return err
	}
	return errors.Join(platform.Errorf("the watchdog has NOT reset this node within %.0f s, so it does not fence it:"+
		" choose another module in %s, and reboot before {guests} run here", result.Alive, wdconfig.File), err)
}

// prepareDrill makes the changes that a drill needs. The cluster may change during the prompt and the handover, so it is
// checked after each.
func prepareDrill(ctx context.Context, e *cli.Edit, isRepaired bool) error {
	if _, err := readyForDrill(ctx, e.Query, isRepaired); err != nil {
		return err
	}
	if err := ensureOtherMaster(ctx, e); err != nil {
		return err
	}
	armed, err := readyForDrill(ctx, e.Query, isRepaired)
	if err != nil {
		return err
	}
	if isRepaired {
		if err := e.Watchdog.NoteRepair(armed.Driver); err != nil {
			return err
		}
		fmt.Fprintln(e.Stdio.Out, "The earlier drills no longer count, so repeat this one if it does not take place.")
		if err := e.Watchdog.StartUnit(context.WithoutCancel(ctx), multiplexerUnit); err != nil { // it has ended if it refused the device
			return err
		}
	}
	return awaitWatchdog(ctx, e.Query)
}

// awaitWatchdog gives the multiplexer a few seconds to report its device, and to see that a client has left.
func awaitWatchdog(ctx context.Context, q *cli.Query) error {
	const tries = 5
	_, err := q.Watchdog.Ready()
	for try := 1; err != nil && try < tries && q.Clock.Sleep(ctx, pollInterval) == nil; try++ {
		_, err = q.Watchdog.Ready()
	}
	return err
}

// readyForDrill returns the device, or the reason why this node must not be reset. It overlooks what [prepareDrill] removes.
func readyForDrill(ctx context.Context, q *cli.Query, isRepaired bool) (drill.Armed, error) {
	q = q.Quietly()
	s, err := q.IntactSnapshot(ctx)
	if err != nil {
		return drill.Armed{}, err
	}
	armed, err := q.Watchdog.Ready()
	endsWithHandover := errors.Is(err, drill.ErrInUse) && isSpareMaster(s)
	endsWithRepair := errors.Is(err, drill.ErrNoMultiplexer) || errors.Is(err, drill.ErrDamaged)
	isRemovable := endsWithHandover || endsWithRepair && isRepaired
	if err != nil && !isRemovable {
		return armed, err
	}
	return armed, canSpareNode(ctx, q, s)
}

// canSpareNode returns why HA needs this node, or nil.
func canSpareNode(ctx context.Context, q *cli.Query, s *snapshot.Snapshot) error {
	if len(s.Services) == 0 && len(s.Manager.ServiceStatus) == 0 {
		return nil // without services no node has an active watchdog
	}
	if !s.Quorate {
		return errors.New("this node has no quorum, so it cannot determine whether a reset is safe")
	}
	if n := ha.CountActiveServices(s.Manager.ServiceStatus, s.Node); n > 0 {
		return fmt.Errorf("HA services are on this node or on their way (%d): run 'ha-manager crm-command node-maintenance enable %s --wait'",
			n, s.Node)
	}
	online, err := q.Members(ctx)
	if err != nil {
		return err
	}
	online[s.Node] = false
	missing, members := 0, fence.Members{}
	for node, is := range online {
		members[node] = (nodestate.Member{Online: is})
		if !is {
			missing++
		}
	}
	c, _ := readFenceConfig(ctx, q) // an error is about the devices, or leaves a QDevice uncounted
	if len(members) > 1 && !c.Majority(members) {
		return fmt.Errorf("%d of %d nodes would be missing, so the others could lose quorum and be reset too", missing, len(members))
	}
	stays := func(node string) bool { return online[node] }
	votes, needed := c.Corosync.EffectiveQuorum(stays, slices.Collect(maps.Keys(online)))
	if down := c.Corosync.NotVoting(stays); down != nil && votes < needed {
		return fmt.Errorf("the etcd member is down on %s, so the other nodes would lose quorum and be reset too", strings.Join(down, ", "))
	}
	return nil
}
