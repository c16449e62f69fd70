package hactl

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"pveha/crm/fence"
	"pveha/crm/nodestate"
	"pveha/internal/ha"
	hanode "pveha/node"
	"pveha/node/resetlog"
	"pveha/watchdogmux/drill"
	"pveha/watchdogmux/wdconfig"
)

// Watchdog is the watchdog of this node. The first four methods are those of [drill.Machine].
type Watchdog interface {
	Device() (drill.Armed, error)
	Results() ([]drill.Result, error)
	Ready() (drill.Armed, error)
	Run() (drill.Result, error)
	// Problems returns those of the file with the settings.
	Problems() []wdconfig.Problem
}

type liveWatchdog struct{ drill.Machine }

func (liveWatchdog) Problems() []wdconfig.Problem { return wdconfig.Problems(wdconfig.File) }

// Run also leaves the reason for the reset to the next boot.
func (w liveWatchdog) Run() (drill.Result, error) {
	forget, err := resetlog.Drill(hanode.DefaultStateDir, w.Now())
	if err != nil {
		return drill.Result{}, fmt.Errorf("the drill could not be recorded: %w", err)
	}
	result, err := w.Machine.Run()
	return result, errors.Join(err, forget())
}

var errNoWatchdog = errors.New("there is no watchdog here")

// watchdogStatus is the command "watchdog status".
func watchdogStatus(_ context.Context, q *Query, _ params) error {
	if q.Watchdog == nil {
		return errNoWatchdog
	}
	var b strings.Builder
	armed, deviceErr := q.Watchdog.Device()
	if deviceErr == nil {
		b.WriteString(describeWatchdog(armed))
	}
	results, resultsErr := q.Watchdog.Results()
	for _, r := range results {
		fmt.Fprintf(&b, "drill    %s\n", r)
	}
	if len(results) > 0 {
		fmt.Fprintf(&b, "\nThe slowest drill of a driver counts from the next boot on. After a repair, remove\n%s and repeat the drill.\n",
			drill.DefaultFiles.Record)
	} else if resultsErr == nil {
		b.WriteString("drill    none yet: 'ha-manager watchdog drill' measures the reset\n")
	}
	fmt.Fprint(q.Stdio.Out, b.String())
	return errors.Join(deviceErr, resultsErr)
}

func describeWatchdog(a drill.Armed) string {
	text := fmt.Sprintf("driver   %q with a timeout of %d s\nreset    within %d s of the last update: %s\n", a.Driver, a.Timeout, a.Reset, a.Why)
	if a.NoPromise != "" {
		text += "promise  none: " + a.NoPromise + "\n"
	}
	return text
}

// watchdogDrill is the command "watchdog drill".
func watchdogDrill(ctx context.Context, e *Edit, p params) error {
	if e.Watchdog == nil {
		return errNoWatchdog
	}
	armed, err := e.readyForDrill(ctx)
	if err != nil {
		return err
	}
	node := e.Host.Node()
	fmt.Fprintf(e.Stdio.Out, "%s\nThe drill resets node '%s' without a shutdown. Whatever else it serves, such as storage,\n"+
		"is gone until it has booted, and data that is not on its disks yet is lost.\n\n", describeWatchdog(armed), node)
	if !p.Flag("yes") {
		if !e.agrees(ctx, fmt.Sprintf("Reset node '%s' now? Type 'yes': ", node)) {
			return errors.New("not confirmed: nothing was changed (scripts pass --yes)")
		}
		if _, err := e.readyForDrill(ctx); err != nil { // the answer may have taken long
			return err
		}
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
	return errors.Join(fmt.Errorf("the watchdog has NOT reset this node within %.0f s, so it does not fence it:"+
		" choose another module in %s, and reboot before guests run here", result.Alive, wdconfig.File), err)
}

// readyForDrill returns the device, or what a reset of this node would harm.
func (q *Query) readyForDrill(ctx context.Context) (drill.Armed, error) {
	armed, err := q.Watchdog.Ready()
	if err == nil {
		err = q.quietly().canSpareNode(ctx)
	}
	if err != nil {
		return armed, fmt.Errorf("no drill now: %w", err)
	}
	return armed, nil
}

// canSpareNode returns why HA needs this node, or nil.
func (q *Query) canSpareNode(ctx context.Context) error {
	s, err := q.state(ctx)
	if err != nil || len(s.services) == 0 && len(s.manager.ServiceStatus) == 0 {
		return err // without services no node has an active watchdog
	}
	if !s.quorate {
		return errors.New("this node has no quorum, so it cannot tell what its reset would harm")
	}
	if n := ha.CountActiveServices(s.manager.ServiceStatus, s.node); n > 0 {
		return fmt.Errorf("HA services are on this node or on their way (%d): run 'ha-manager crm-command node-maintenance enable %s --wait'",
			n, s.node)
	}
	nodes, err := q.Cluster.Nodes(ctx)
	if err != nil {
		return fmt.Errorf("cannot list the nodes: %w", err)
	}
	others := slices.DeleteFunc(slices.Clone(nodes), func(node string) bool { return node == s.node })
	missing, members := 1, fence.Members{s.node: {}}
	for _, node := range others {
		online, err := q.Cluster.Online(ctx, node)
		if err != nil {
			return fmt.Errorf("cannot list the nodes: %w", err)
		} else if !online {
			missing++
		}
		members[node] = nodestate.Member{Online: online}
	}
	c, _ := q.fenceConfig(ctx) // an error is about the devices, or leaves a QDevice uncounted
	if len(others) > 0 && !c.Majority(members) {
		return fmt.Errorf("%d of %d nodes would be missing, so the others could lose quorum and be reset too", missing, len(others)+1)
	}
	return nil
}
