package commands

import (
	"context"
	"fmt"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/crm/fencecheck"
	"pveha/crm/fencestate"
	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
	"pveha/internal/history"
	"pveha/internal/remedy"
	"pveha/internal/store"
)

var clearDeviceCommand = cmdline.Command{
	Words: "fence device clear", Family: cli.FamilyOwn, New: true, Action: cli.Writer(clearDevice), Args: []string{"device"},
	Brief: "use a suspended fence device again",
	Help: "End the suspension of a fence device that may be wired to the wrong node. Correct its addresses or cables first," +
		" or it powers off the wrong node again.",
	Options: []cmdline.Option{
		deviceArg,
		{Name: "rewired", Kind: cmdline.Boolean, Help: "Accept settings that have led to another machine, because you have corrected the cables."},
	},
}

// clearDevice implements "fence device clear".
func clearDevice(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	device := wholeDevice(p.Get("device"))
	if err := e.Begin(ctx); err != nil {
		return err
	}
	config, err := readFenceConfig(ctx, e.Query)
	if err != nil {
		return err
	}
	state, err := fencecheck.ReadState(ctx, e.Cluster)
	if err != nil {
		return err
	}
	if wrong := state.StillMiswired(config.Devices, device); wrong != nil && !p.Flag("rewired") {
		advice := remedy.New("Correct that connection. If you have changed the BMC instead, prove that with %s."+
			" If you have moved a cable, add --rewired", remedy.FenceDrill(wrong.Node))
		return fmt.Errorf("device '%s' still has the settings for %s that lead to another machine: %s. %s", device, wrong.Node, wrong.Reason, advice)
	}
	switch {
	case state.Clear(device):
	case config.Devices.Devices[device] == nil:
		return fmt.Errorf("no such fence device '%s'", device)
	case state.Damage != nil:
		fmt.Fprintf(e.Stdio.Err, "warning: %v; it is replaced, which clears all devices and forgets their drills\n", state.Damage)
		state = fencestate.State{}
	default:
		return reportNotSuspended(e, config, state, device)
	}
	raw, err := state.Encode()
	if err != nil {
		return err
	}
	if err := e.Editor.Write(ctx, store.FenceStateFile, raw); err != nil {
		return err
	}
	e.RecordChange(history.Config{File: store.FenceFile, Section: device, Unset: []string{"suspension"}})
	fmt.Fprintf(e.Stdio.Out, "device '%s' is no longer suspended\n", device)
	warnOfUnproven(ctx, e.Query)
	return nil
}

// reportNotSuspended fails if a device is suspended only together with another.
func reportNotSuspended(e *cli.Edit, config fence.Config, state fencestate.State, device string) error {
	for _, s := range state.Suspensions {
		for _, node := range s.Reached {
			isConnected := slices.ContainsFunc(config.Levels(node), func(level hacfg.FenceLevel) bool { return level.Device == device })
			if isConnected && s.Covers(config.Devices, device, node) {
				return fmt.Errorf("device '%s' is suspended because of device '%s': clear that one", device, s.Device)
			}
		}
	}
	fmt.Fprintf(e.Stdio.Out, "device '%s' is not suspended\n", device)
	return nil
}
