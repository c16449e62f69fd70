package commands

import (
	"context"
	"fmt"
	"slices"

	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/platform"
)

// crmCommands are the subcommands of "crm-command".
var crmCommands = []cmdline.Command{
	{
		Words: "crm-command migrate", Family: cli.FamilyResources,
		Help: "Request resource migration (online) to another node.",
		Args: []string{"sid", "node"}, Options: slices.Concat(motionOptions, migrateOptions), Action: cli.Writer(migrate),
	},
	{
		Words: "crm-command relocate", Family: cli.FamilyResources,
		Help: "Request resource relocation to another node. This stops the service on the old node," +
			" and restarts it on the target node.",
		Args: []string{"sid", "node"}, Options: motionOptions, Action: cli.Writer(relocate),
	},
	{
		Words: "crm-command stop", Family: cli.FamilyOwn, Help: "Request the service to be stopped.",
		Args: []string{"sid", "timeout"}, Action: cli.Writer(requestStop),
		Options: []cmdline.Option{cli.SIDArg(cli.CompleteSID), {
			Name: "timeout", Kind: cmdline.Integer, Required: true, Natural: true,
			Help: "Timeout in seconds. If set to 0 a hard stop will be performed.",
		}},
	},
	{
		Words: "crm-command node-maintenance enable", Family: cli.FamilyOwn,
		Help: "Change the node-maintenance request state.",
		Args: []string{"node"}, Action: cli.Writer(enableMaintenance),
		Options: slices.Concat([]cmdline.Option{cli.NodeArg(cli.NodeHelp, cli.CompleteNode)}, waitOptions),
	},
	{
		Words: "crm-command node-maintenance disable", Family: cli.FamilyOwn,
		Help: "Change the node-maintenance request state.",
		Args: []string{"node"}, Action: cli.Writer(disableMaintenance),
		Options: slices.Concat([]cmdline.Option{cli.NodeArg(cli.NodeHelp, cli.CompleteNode)}, waitOptions),
	},
	{
		Words: "crm-command disarm-ha", Family: cli.FamilyStatus,
		Help: "Request disarming the HA stack, releasing all watchdogs cluster-wide.",
		Args: []string{"resource-mode"}, Action: cli.Writer(requestDisarm),
		Options: slices.Concat([]cmdline.Option{{
			Name: "resource-mode", Kind: cmdline.String, Required: true, Enum: []string{"freeze", "ignore"},
			Help: "Controls how HA managed resources are handled while disarmed." +
				" The current state of resources is not affected." +
				" 'freeze': new commands and state changes are not applied." +
				" 'ignore': resources are removed from HA tracking and can be" +
				" managed as if they were not HA managed.",
		}}, waitOptions),
	},
	{
		Words: "crm-command arm-ha", Family: cli.FamilyStatus,
		Help:    "Request re-arming the HA stack after it was disarmed.",
		Options: slices.Clone(waitOptions), Action: cli.Writer(requestArm),
	},
}

var motionOptions = slices.Concat([]cmdline.Option{movedArg(), cli.NodeArg("Target node.", cli.CompleteOtherNode)}, waitOptions)

// migrateOptions are those that "migrate" has and "relocate" has not.
var migrateOptions = []cmdline.Option{
	{Name: "resource-type", Kind: cmdline.String, Enum: cli.ResourceTypes, Help: "Type of the resource. It follows from the ID, and must agree with it."},
	{
		Name: "skip-config-check", Kind: cmdline.Boolean, Default: "0", OnlyOn: platform.Proxmox,
		Help: "Migrate even if the target cannot parse the configuration of the {guest}. An older target may then drop settings.",
	},
	{
		Name: "with-conntrack-state", Kind: cmdline.Boolean, Default: "0", OnlyOn: platform.Proxmox,
		Help: "Take the conntrack entries of a running VM along. Not for containers.",
	},
}

// serviceForCommand returns the service of a call, and checks that the CRM accepts
// a command for it.
func serviceForCommand(ctx context.Context, e *cli.Edit, text string) (ha.SID, error) {
	id, err := e.ServiceID(ctx, text)
	if err != nil {
		return "", err
	}
	managed, err := checkServiceState(ctx, e.Query, id.SID, "")
	if err == nil && !managed {
		err = fmt.Errorf("resource '%s' is not HA managed", id.SID)
	}
	return id.SID, err
}

// requestStop implements "crm-command stop".
func requestStop(ctx context.Context, e *cli.Edit, p cmdline.Params) error {
	sid, err := serviceForCommand(ctx, e, p.Get("sid"))
	if err != nil {
		return err
	}
	return e.Queue(ctx, ha.Command{Kind: ha.CommandStop, SID: sid, Timeout: p.Get("timeout")})
}

// stillQueued returns the lines about a command that the CRM has not read yet, or nil.
func stillQueued(ctx context.Context, q *cli.Query, s *snapshot.Snapshot, command ha.Command) []string {
	if !isPending(ctx, q, command) {
		return nil
	}
	aboutArming := command.Kind == ha.CommandArm || command.Kind == ha.CommandDisarm
	if aboutArming && s.Quorate && s.IsManaged() { // a disarmed master takes these
		return []string{commandPending}
	}
	if reason := s.NoManager(); reason != "" {
		return []string{commandPending, reason}
	}
	return []string{commandPending}
}

// parseCommands returns the commands of the lines that can be read.
func parseCommands(lines []string) (commands []ha.Command) {
	for _, line := range lines {
		if c, err := ha.ParseCommand(line); err == nil {
			commands = append(commands, c)
		}
	}
	return commands
}
