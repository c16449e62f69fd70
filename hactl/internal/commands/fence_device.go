package commands

import (
	"context"
	"fmt"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fenceagent"
	"pveha/hactl/cmdline"
	"pveha/hactl/fenceconfig"
	"pveha/hactl/internal/cli"
	"pveha/internal/platform"
	"pveha/internal/store"
)

const (
	settingsHelp = "Settings of the agent, as KEY=VALUE or the name of a flag; 'fence agent show' lists them. KEY= removes a setting." +
		" Write a password as password=-: it is then asked for, or read as a line of standard input."
	nodeSettingsHelp = " node=NODE connects a node, and the settings after it apply to that node alone."
)

var (
	deviceArg = cmdline.Option{
		Name: "device", Kind: cmdline.String, Required: true, Check: fenceconfig.CheckName, Complete: cli.CompleteDevice,
		Help: "The name of the device. NAME:1 and NAME:2 are parts that switch together, such as the outlets of two power supplies.",
	}
	settingsArg     = cmdline.Option{Name: cmdline.ExtraArgs, Kind: cmdline.Array, Help: settingsHelp + nodeSettingsHelp}
	settingsOnInput = cmdline.Option{
		Name: "read-settings", Kind: cmdline.Boolean, Help: "Read further settings from standard input, one on each line. These may contain passwords.",
	}
	disconnectOption = cmdline.Option{
		Name: "disconnect", Kind: cmdline.String, List: true, TypeText: "<node>{,<node>}*", Check: cli.CheckNode, Complete: cli.CompleteNode,
		Help: "The nodes whose connections are removed.",
	}
	fenceDryRun = cmdline.Option{Name: "dry-run", Kind: cmdline.Boolean, Help: "Change nothing, but make all checks and show the warnings."}
)

// fenceDeviceCommands are the subcommands of "fence device".
var fenceDeviceCommands = []cmdline.Command{
	{
		Words: "fence device list", Family: cli.FamilyOwn, New: true, Action: cli.Reader(listDevices),
		Brief: "the fence devices and their nodes",
		Help:  "List the fence devices in the order in which they are tried, with their nodes. Passwords are hidden.",
	},
	{
		Words: "fence device add", Family: cli.FamilyOwn, New: true, Action: cli.Writer(changeDevice), Args: []string{"device", "agent", cmdline.ExtraArgs},
		Brief: "add a fence device, with its nodes",
		Help: "Add a fence device. It is tried after the existing ones. Example: fence device add ipmi fence_ipmilan lanplus username=fence" +
			" password=- node=node1 ip=192.0.2.11 node=node2 ip=192.0.2.12",
		Options: []cmdline.Option{deviceArg, agentArg, settingsArg, settingsOnInput, fenceDryRun, cli.DigestOption},
	},
	{
		Words: "fence device set", Family: cli.FamilyOwn, New: true, Action: cli.Writer(changeDevice), Args: []string{"device", cmdline.ExtraArgs},
		Brief: "change a fence device",
		Help:  "Change a fence device or its connections. Settings that are not named keep their values, and so do passwords.",
		Options: []cmdline.Option{
			deviceArg, settingsArg, settingsOnInput, disconnectOption, fenceDryRun, cli.DigestOption,
			{Name: "first", Kind: cmdline.Boolean, Help: "Try this device before all others."},
		},
	},
	{
		Words: "fence device remove", Family: cli.FamilyOwn, New: true, Action: cli.Writer(removeDevice), Args: []string{"device"},
		Brief:   "delete a fence device",
		Help:    "Delete a fence device or one of its parts, with its connections and its stored passwords.",
		Options: []cmdline.Option{deviceArg, fenceDryRun, cli.DigestOption},
	},
	{
		Words: "fence device connect", Family: cli.FamilyOwn, New: true, Action: cli.Writer(changeDevice), Args: []string{"device", "node", cmdline.ExtraArgs},
		Brief: "connect a node to a fence device",
		Help:  "Connect a node to a fence device, or change its connection. The settings apply to this node alone, such as its address or plug.",
		Options: []cmdline.Option{
			deviceArg, cli.NodeArg(cli.NodeHelp, cli.CompleteNode),
			{Name: cmdline.ExtraArgs, Kind: cmdline.Array, Help: settingsHelp},
			settingsOnInput, fenceDryRun, cli.DigestOption,
		},
	},
	{
		Words: "fence device disconnect", Family: cli.FamilyOwn, New: true, Action: cli.Writer(disconnectNode), Args: []string{"device", "node"},
		Brief:   "disconnect a node from a fence device",
		Help:    "Remove the connection of a node to a fence device or to one of its parts.",
		Options: []cmdline.Option{deviceArg, cli.NodeArg(cli.NodeHelp, cli.CompleteNode), fenceDryRun, cli.DigestOption},
	},
	clearDeviceCommand,
	trustDeviceCommand,
	{
		Words: "fence device test", Family: cli.FamilyOwn, New: true, Action: cli.Reader(testDevice), Args: []string{"device", cmdline.ExtraArgs},
		Brief: "query a fence device, also with unsaved settings",
		Help: "Ask a fence device for the power state of each of its nodes, from this node and then from the others." +
			" Settings are used for this test only, and nothing is switched." +
			" Exit status 1 means that the device has failed or gave a wrong answer, or that it has no node.",
		Options: []cmdline.Option{
			deviceArg, settingsArg, settingsOnInput, disconnectOption, localTestOption,
			{Name: "agent", Kind: cmdline.String, Check: checkAgentName, Complete: cli.CompleteAgent, Help: "The agent, to test a device that does not exist yet."},
		},
	},
}

// fenceCluster returns what the devices are checked against.
func fenceCluster(ctx context.Context, q *cli.Query) (fenceconfig.Cluster, error) {
	nodes, err := q.Nodes(ctx)
	corosync, _ := q.Read(ctx, store.CorosyncFile) // without it, no address is known to be that of a node
	return fenceconfig.Cluster{
		Hosts:           fenceagent.Hosts{Nodes: nodes, Addresses: hacfg.ParseCorosync(corosync).Addresses},
		Describe:        func(agent string) (*fenceagent.Metadata, error) { return q.Agents.Describe(ctx, agent) },
		HasPrivateFiles: platform.Current() == platform.Proxmox,
	}, err
}

// DeviceList is the output of "fence device list --json".
type DeviceList struct {
	fenceconfig.Listing
	Mode string `json:"mode"`
}

func listDevices(ctx context.Context, q *cli.Query, _ cmdline.Params) error {
	cluster, err := fenceCluster(ctx, q)
	if err != nil {
		return err
	}
	raw, err := q.Read(ctx, store.FenceFile)
	if err != nil {
		return err
	}
	c, err := readFenceSettings(ctx, q.Quietly())
	if err != nil {
		return err
	}
	list := DeviceList{Listing: fenceconfig.Parse(raw).List(cluster), Mode: string(c.Mode)}
	var text strings.Builder
	for _, device := range list.Devices {
		text.WriteString(deviceLine(device.Name+" "+device.Agent, device.Settings, device.Problem))
		for _, connection := range device.Connections {
			text.WriteString(deviceLine("  "+connection.Node, connection.Settings, connection.Problem))
		}
	}
	for _, problem := range list.Problems {
		fmt.Fprintln(&text, problem)
	}
	if len(list.Devices) > 0 && !c.Mode.UsesDevices() {
		fmt.Fprintln(&text, platform.Text("no device is used yet: {prove the wiring with 'ha-manager fence drill'|check the wiring and run 'ha-manager fence device trust'},"+
			" and then run 'ha-manager fence options set --mode hardware'"))
	}
	return q.Print(list, text.String())
}

func deviceLine(head string, settings []fenceconfig.Setting, problem string) string {
	words := []string{head}
	for _, setting := range settings {
		words = append(words, setting.String())
	}
	if problem != "" {
		words = append(words, "UNUSABLE: "+problem)
	}
	return strings.Join(words, " ") + "\n"
}
