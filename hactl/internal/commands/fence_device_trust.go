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
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/platform"
	"pveha/internal/remedy"
	"pveha/internal/store"
)

var trustDeviceCommand = cmdline.Command{
	Words: "fence device trust", Family: cli.FamilyOwn, New: true, Action: cli.Writer(trustDevice), Args: []string{"device"},
	Brief: "vouch for the wiring of a fence device",
	Help: "State that each connection of a fence device leads to its node{, where 'fence drill' cannot prove that|}. In the mode 'hardware'," +
		" an unproven connection is used only where self-fencing cannot recover the {guests}. If you are wrong, {guests} can run twice." +
		" Your word is recorded, and holds until the settings of the connection change or the device is suspended for it.",
	Options: []cmdline.Option{
		deviceArg,
		{Name: "node", Kind: cmdline.String, Check: cli.CheckNode, Complete: cli.CompleteNode, Help: "Only the connection of this node."},
		{Name: "revoke", Kind: cmdline.Boolean, Help: "Withdraw your word."},
		{Name: "yes", Kind: cmdline.Boolean, Help: "Do not ask for confirmation."},
	},
}

// nodeConnection is the connection of one node to a device.
type nodeConnection struct {
	node  string
	level hacfg.FenceLevel
}

// trustDevice implements "fence device trust".
func trustDevice(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	device := wholeDevice(p.Get("device"))
	if err := e.Begin(ctx); err != nil {
		return err
	}
	config, err := readFenceConfig(ctx, e.Query)
	if err != nil {
		return err
	}
	connections, err := chooseConnections(ctx, e.Query, config, device, p.Get("node"))
	if err != nil {
		return err
	}
	state, err := fencecheck.ReadState(ctx, e.Cluster)
	if err != nil {
		return err
	}
	if state.Damage != nil {
		return fmt.Errorf("%w. %s", state.Damage, remedy.New("{Run} %s first, which replaces the file", remedy.ClearFenceDevice(device)))
	}
	if p.Flag("revoke") {
		return revokeTrust(ctx, e, &state, device, connections)
	}
	if err := refuseSuspended(&state, config, connections); err != nil {
		return err
	}
	connections = slices.DeleteFunc(connections, func(c nodeConnection) bool { return !state.IsUnproven(c.node, c.level) })
	if len(connections) == 0 {
		fmt.Fprintf(e.Stdio.Out, "device '%s' is already proven or trusted\n", device)
		return nil
	}
	if !p.Flag("yes") {
		if err := confirmTrust(ctx, e, device, connections); err != nil {
			return err
		}
	}
	now, user := ha.Epoch(e.Clock.Now().Unix()), e.User()+"@"+e.Host.Node()
	return changeTrust(ctx, e, connections, "trusted", func(s *fencestate.State, c nodeConnection) { s.Trust(c.node, c.level, now, user) })
}

// chooseConnections returns the connections of a device. only is the one node that is meant, or "".
func chooseConnections(ctx context.Context, q *cli.Query, config fence.Config, device, only string) (chosen []nodeConnection, err error) {
	if config.Devices.Devices[device] == nil {
		return nil, fmt.Errorf("no such fence device '%s'", device)
	}
	nodes := []string{only}
	if only == "" {
		nodes, err = q.Nodes(ctx)
	} else {
		err = q.CheckNode(ctx, only)
	}
	if err != nil {
		return nil, err
	}
	for _, node := range nodes {
		for _, level := range config.Levels(node) {
			if level.Device == device {
				chosen = append(chosen, nodeConnection{node, level})
			}
		}
	}
	switch {
	case len(chosen) > 0:
		return chosen, nil
	case only != "":
		return nil, fmt.Errorf("node '%s' is not connected to device '%s'", only, device)
	}
	return nil, fmt.Errorf("no node is connected to device '%s'", device)
}

// refuseSuspended keeps the administrator from overlooking evidence against a device.
func refuseSuspended(state *fencestate.State, config fence.Config, connections []nodeConnection) error {
	for _, s := range state.Suspensions {
		if slices.ContainsFunc(connections, func(c nodeConnection) bool { return s.Covers(config.Devices, c.level.Device, c.node) }) {
			advice := remedy.New("Correct its addresses or cables, and {run} %s first", remedy.ClearFenceDevice(s.Device))
			return fmt.Errorf("device '%s' is suspended: %s. %s", s.Device, s.Reason, advice)
		}
	}
	return nil
}

func confirmTrust(ctx context.Context, e *cli.Edit, device string, connections []nodeConnection) error {
	var nodes []string
	for _, c := range connections {
		nodes = append(nodes, c.node)
	}
	text := platform.Sprintf("If an address or a cable of device '%s' leads to another machine, that machine is switched off, and {guests} can run"+
		" twice and destroy their {disks}. A test does not show that{, but 'ha-manager fence drill' does|}.", device)
	fmt.Fprint(e.Stdio.Out, cmdline.Fill("", "", text, cmdline.Columns))
	return e.Stdio.Confirm(ctx, fmt.Sprintf("Have you checked the wiring of %s?", ha.Some(nodes, len(nodes))))
}

func revokeTrust(ctx context.Context, e *cli.Edit, state *fencestate.State, device string, connections []nodeConnection) error {
	connections = slices.DeleteFunc(connections, func(c nodeConnection) bool { return state.Word(c.node, c.level) == fencestate.Proof{} })
	if len(connections) == 0 {
		fmt.Fprintf(e.Stdio.Out, "nobody has vouched for device '%s' there\n", device)
		return nil
	}
	return changeTrust(ctx, e, connections, "no longer trusted", func(s *fencestate.State, c nodeConnection) { s.Distrust(device, c.node) })
}

// changeTrust reads the state again, because it may have changed while the administrator was asked.
func changeTrust(ctx context.Context, e *cli.Edit, connections []nodeConnection, result string, change func(*fencestate.State, nodeConnection)) error {
	state, err := fencecheck.ReadState(ctx, e.Cluster)
	if err != nil {
		return err
	}
	device := connections[0].level.Device
	event := history.Config{File: store.FenceFile, Section: device, Set: map[string]string{}}
	for _, c := range connections {
		change(&state, c)
		event.Set["wiring of "+c.node] = result
	}
	raw, err := state.Encode()
	if err != nil {
		return err
	}
	if err := e.Editor.Write(ctx, store.FenceStateFile, raw); err != nil {
		return err
	}
	e.RecordChange(event)
	for _, c := range connections {
		fmt.Fprintf(e.Stdio.Out, "device '%s' is %s for %s\n", device, result, c.node)
	}
	return nil
}
