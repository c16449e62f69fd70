package commands

import (
	"context"
	"fmt"
	"slices"

	"pveha/cfgparse"
	"pveha/hactl/cmdline"
	"pveha/hactl/drain"
	"pveha/hactl/drain/record"
	"pveha/hactl/internal/cli"
	"pveha/internal/ha"
	"pveha/internal/remedy"
)

// The values of --timeout for a drain, in seconds.
const (
	defaultDrainTimeout = 900
	leastDrainTimeout   = 10
)

var (
	drainTimeoutOption = secondsOption("timeout", leastDrainTimeout, defaultDrainTimeout,
		"Halt after this time without progress. A migration or a backup that is running counts as progress.")
	detachOption = cmdline.Option{Name: "detach", Kind: cmdline.Boolean, Help: "Exit as soon as the work has begun, instead of showing its progress."}

	restartOption    = guestListOption("restart", "{Guests} that are shut down, moved and started, instead of being migrated live.")
	localDisksOption = cmdline.Option{Name: "with-local-disks", Kind: cmdline.Boolean, Help: "Allow moves that copy local disks."}
	acceptOption     = cmdline.Option{
		Name: "accept", Kind: cmdline.String, TypeText: "<name>{,<name>}*", List: true,
		Help: "Overrule objections for this run, such as 'memory'. A blocked plan and a halted run give their names.",
	}
)

func guestListOption(name, help string) cmdline.Option {
	return cmdline.Option{
		Name: name, Kind: cmdline.String, TypeText: "<vmid>{,<vmid>}*", List: true, Check: cli.CheckSIDOrVMID, Complete: cli.CompleteSID, Help: help,
	}
}

// drainOptions belong to "node drain" and "cluster reboot".
var drainOptions = []cmdline.Option{
	guestListOption("stop", "{Guests} that are shut down instead of being moved, and started again when their node returns."),
	restartOption,
	localDisksOption,
	acceptOption,
	{Name: "dry-run", Kind: cmdline.Boolean, Help: "Change nothing, but make all checks and show the plan."},
	drainTimeoutOption,
	detachOption,
}

// options returns the options of a run, with those of this call added. Of --stop and --restart, the later call counts.
func (d *drainer) options(ctx context.Context, old *record.Record) (record.Options, error) {
	options := record.Options{Timeout: defaultDrainTimeout}
	if old != nil {
		options = old.Options
	}
	options.Timeout = secondsOf(d.params, "timeout", options.Timeout)
	options.CopyDisks = options.CopyDisks || d.params.Flag("with-local-disks")
	if d.params.Has("step") {
		options.Step = d.params.Flag("step")
	}
	stop, err := d.guestList(ctx, "stop")
	if err != nil {
		return options, err
	}
	restart, err := d.guestList(ctx, "restart")
	if err != nil {
		return options, err
	}
	if i := slices.IndexFunc(stop, func(sid ha.SID) bool { return slices.Contains(restart, sid) }); i >= 0 {
		return options, fmt.Errorf("%s is named for both --stop and --restart", stop[i])
	}
	accept := cfgparse.SplitList(d.params.Get("accept"))
	for _, name := range accept {
		if err := drain.CheckObjectionName(name); err != nil {
			return options, fmt.Errorf("--accept: %w", err)
		}
	}
	options.Stop = updatedSet(options.Stop, stop, restart)
	options.Restart = updatedSet(options.Restart, restart, stop)
	options.Accept = updatedSet(options.Accept, accept, nil)
	return options, nil
}

// updatedSet returns a sorted copy of a set with some elements added and others removed.
func updatedSet[S ~string](set, added, removed []S) []S {
	all := slices.DeleteFunc(slices.Concat(set, added), func(s S) bool { return slices.Contains(removed, s) })
	return slices.Compact(slices.Sorted(slices.Values(all)))
}

// guestList returns the guests that an option names.
func (d *drainer) guestList(ctx context.Context, option string) (sids []ha.SID, _ error) {
	for _, text := range cfgparse.SplitList(d.params.Get(option)) {
		id, err := d.ServiceID(ctx, text)
		if err == nil {
			err = checkGuest(ctx, d.Query, id)
		}
		if err != nil {
			return nil, fmt.Errorf("--%s %s: %w", option, text, err)
		}
		sids = append(sids, id.SID)
	}
	return sids, nil
}

// requireSameOptions fails if a call would change what a working driver does.
func requireSameOptions(run *record.Record, options record.Options) error {
	old := run.Options
	sameGuests := slices.Equal(old.Stop, options.Stop) && slices.Equal(old.Restart, options.Restart)
	samePace := old.Step == options.Step && old.Settle == options.Settle
	if sameGuests && samePace && slices.Equal(old.Accept, options.Accept) && old.CopyDisks == options.CopyDisks {
		return nil
	}
	return fmt.Errorf("%s is running, and takes new options only when it has halted: %s halts it", run.Name(), commandOrButton(remedy.HaltReboot()))
}
