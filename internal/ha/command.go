package ha

import (
	"fmt"
	"strconv"
	"strings"
)

// CommandKind is the first word of a command for the CRM.
type CommandKind string

// The commands for the CRM.
const (
	CommandMigrate            CommandKind = "migrate"                  // move a service while it runs
	CommandRelocate           CommandKind = "relocate"                 // stop a service and move it
	CommandStop               CommandKind = "stop"                     // stop a service within a time
	CommandShutdown           CommandKind = "shutdown"                 // stop a service if its guest shuts down within a time (pve-ha-go only)
	CommandEnableMaintenance  CommandKind = "enable-node-maintenance"  // empty a node of services
	CommandDisableMaintenance CommandKind = "disable-node-maintenance" // take a node back into use
	CommandDisarm             CommandKind = "disarm-ha"                // suspend the HA stack
	CommandArm                CommandKind = "arm-ha"                   // resume the HA stack
	CommandConfirm            CommandKind = "fence-confirm"            // confirm that a node is off (pve-ha-go only)
	CommandClusterShutdown    CommandKind = "cluster-shutdown"         // stop all guests and disarm (pve-ha-go only)
	CommandClusterStart       CommandKind = "cluster-start"            // arm and start the guests again (pve-ha-go only)
)

// Command is one line of ha/crm_commands. Kind says which of the other fields
// are set. SID and Node are not checked.
type Command struct {
	Kind    CommandKind
	SID     SID        // of Migrate, Relocate, Stop and Shutdown
	Node    string     // the target of Migrate and Relocate, or the subject of maintenance and Confirm
	Timeout string     // of Stop and Shutdown: seconds, as given
	Mode    DisarmMode // of Disarm

	Options      MigrateOptions // of Migrate
	Confirmation Confirmation   // of Confirm

	// The parameters of ClusterShutdown, described at [Cluster]. ClusterStart uses only Wait.
	Deadline Epoch
	Wait     Seconds
	AtBoot   bool
}

// String returns the line for the command, without a newline. With options it is JSON, which an
// older master cannot read.
func (c Command) String() string {
	if c.Options != "" {
		return c.jsonLine()
	}
	return c.Name()
}

// Name returns the command as messages show it: the plain line, followed by the options.
func (c Command) Name() string {
	switch c.Kind {
	case CommandMigrate, CommandRelocate:
		return strings.TrimSuffix(fmt.Sprintf("%s %s %s %s", c.Kind, c.SID, c.Node, c.Options), " ")
	case CommandStop, CommandShutdown:
		return fmt.Sprintf("%s %s %s", c.Kind, c.SID, c.Timeout)
	case CommandEnableMaintenance, CommandDisableMaintenance:
		return fmt.Sprintf("%s %s", c.Kind, c.Node)
	case CommandDisarm:
		return fmt.Sprintf("%s %s", c.Kind, c.Mode)
	case CommandConfirm:
		return fmt.Sprintf("%s %s %s %d", c.Kind, c.Node, c.Confirmation.By, c.Confirmation.Time)
	case CommandClusterShutdown:
		if c.AtBoot {
			return fmt.Sprintf("%s %d %s %d", c.Kind, c.Deadline, startAtBoot, c.Wait)
		}
		return fmt.Sprintf("%s %d", c.Kind, c.Deadline)
	case CommandClusterStart:
		return fmt.Sprintf("%s %d", c.Kind, c.Wait)
	case CommandArm:
	}
	return string(c.Kind)
}

// ParseCommand reads a line of ha/crm_commands. Words are separated by white
// space of any length; there may be none before the first and behind the last
// one, except a newline at the end. A line that begins with a brace is JSON.
func ParseCommand(line string) (Command, error) {
	text := strings.TrimSuffix(line, "\n")
	if strings.HasPrefix(text, "{") {
		return parseJSONCommand(text)
	}
	words := strings.FieldsFunc(text, isSpace)
	unknown := fmt.Errorf("unable to parse crm command: %s", text)
	if len(words) == 0 || isSpace(rune(text[0])) || isSpace(rune(text[len(text)-1])) {
		return Command{}, unknown
	}
	c := Command{Kind: CommandKind(words[0])}
	args := words[1:]
	switch {
	case (c.Kind == CommandMigrate || c.Kind == CommandRelocate) && len(args) == 2:
		c.SID, c.Node = SID(args[0]), args[1]
	case c.Kind == CommandStop && len(args) == 2,
		c.Kind == CommandShutdown && len(args) == 2 && readSeconds(args[1], new(Seconds)):
		c.SID, c.Timeout = SID(args[0]), args[1]
	case (c.Kind == CommandEnableMaintenance || c.Kind == CommandDisableMaintenance) && len(args) == 1:
		c.Node = args[0]
	case c.Kind == CommandDisarm && len(args) == 1 &&
		(args[0] == string(DisarmFreeze) || args[0] == string(DisarmIgnore)):
		c.Mode = DisarmMode(args[0])
	case c.Kind == CommandConfirm && len(args) == 3:
		given, err := strconv.ParseInt(args[2], 10, 64)
		if err != nil || given < 0 {
			return Command{}, unknown
		}
		c.Node, c.Confirmation = args[0], Confirmation{By: args[1], Time: Epoch(given)}
	case c.Kind == CommandClusterShutdown && len(args) == 1 && readSeconds(args[0], &c.Deadline):
	case c.Kind == CommandClusterShutdown && len(args) == 3 && readSeconds(args[0], &c.Deadline) && args[1] == startAtBoot && readSeconds(args[2], &c.Wait):
		c.AtBoot = true
	case c.Kind == CommandClusterStart && len(args) == 1 && readSeconds(args[0], &c.Wait):
	case c.Kind == CommandArm && len(args) == 0:
	default:
		return Command{}, unknown
	}
	return c, nil
}

// startAtBoot is the word in a line of [CommandClusterShutdown] that sets [Command.AtBoot].
const startAtBoot = "start-at-boot"

func readSeconds[T Epoch | Seconds](word string, into *T) (ok bool) {
	n, err := strconv.ParseUint(word, 10, 40)
	*into = T(n)
	return err == nil
}

// CommandLines splits the content of ha/crm_commands into its lines. Empty lines at
// the end are dropped; one in between is an invalid command.
func CommandLines(content string) []string {
	content = strings.TrimRight(content, "\n")
	if content == "" {
		return nil
	}
	return strings.Split(content, "\n")
}
