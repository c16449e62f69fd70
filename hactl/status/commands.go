package status

import (
	"pveha/hactl/cmdline"
	"pveha/hactl/subcmd"
)

var checkOption = cmdline.Option{
	Name: "check", Kind: cmdline.Boolean, New: true, Standalone: true,
	Help: "Work as a plugin of Nagios, Icinga and the like: print one line, and exit with 0 (OK), 1 (WARNING), 2 (CRITICAL) or 3 (UNKNOWN).",
}

var Command = cmdline.Command{
	Words: "status", Family: subcmd.FamilyOwn, Help: "Display HA manager status.", Action: subcmd.Reader(run),
	Options: []cmdline.Option{
		subcmd.BoolOption("verbose", "Verbose output. Include complete CRM and LRM status (JSON).", "0"),
		{Name: "json", Kind: cmdline.Boolean, New: true, Help: "Print the status as JSON, for programs."},
		{Name: "watch", Kind: cmdline.Boolean, New: true, Help: "Show the status and update it continuously. Quit with q or ^C. With --json: one object on each line."},
		checkOption,
	},
}
