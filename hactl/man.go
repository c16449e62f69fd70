package hactl

import (
	"fmt"
	"strings"

	"pveha/hactl/cmdline"
	"pveha/hactl/internal/commands"
	"pveha/internal/platform"
)

// example is a common call.
type example struct{ what, call string }

// examples are those of the manual page.
var examples = []example{
	{"Manage a {VM} with HA. If it fails to start, retry twice on the same node before another one is tried:", "ha-manager add {vm:100} --max_restart 2"},
	{"Keep a {VM} on two nodes as long as one of them is online:", "ha-manager rules add node-affinity prefer-fast --resources {vm:100} --nodes node1,node2"},
	{"Keep two {guests} on different nodes:", "ha-manager rules add resource-affinity apart --resources {vm:100},{vm:101} --affinity negative"},
	{"See what a rule would do, before you add it:", "ha-manager rules add node-affinity pin --resources {vm:100} --nodes node2 --dry-run"},
	{"Start two applications {only when the guest agent of their database answers|after their database}:", "ha-manager policy add order shop --resources {vm:101},{vm:102} --after {vm:100}{ --ready agent|}"},
	{"Restart {VMs with a registered tag|all services} when they stop responding, and retry failed starts of all resources:", "ha-manager policy add health alive {--tag prod|--all}\nha-manager policy add retry again --all\nha-manager policy list"},
	{"Find out whether the cluster survives the loss of any one node:", "ha-manager simulate --each"},
	{"Migrate a running {VM}, and wait until it has moved:", "ha-manager migrate {vm:100} node2 --wait"},
	{"Check whether the other nodes can take the load of node2, and then empty it:", "ha-manager simulate --maintenance node2\nha-manager crm-command node-maintenance enable node2 --wait"},
	{"Move the services back after the maintenance:", "ha-manager crm-command node-maintenance disable node2"},
	{"Restart a service in state error, after you have fixed the cause:", "ha-manager set {vm:100} --state disabled\nha-manager set {vm:100} --state started"},
	{"See how soon each node would be fenced, and check the fence devices of one:", "ha-manager fence status\nha-manager fence test node2"},
	{
		"Fence with the BMC of each node; the first command asks for the password:",
		"ha-manager fence device add ipmi fence_ipmilan lanplus username=fence password=-\n" +
			"ha-manager fence device connect ipmi node1 ip=192.0.2.11\nha-manager fence device connect ipmi node2 ip=192.0.2.12\n" +
			"ha-manager fence device test ipmi",
	},
	{
		"{Prove the wiring of each node from another one|Vouch for the wiring once you have checked it}, and then use the devices:",
		"{ha-manager node drain node2\nha-manager fence drill node2\nha-manager node return node2|ha-manager fence device trust ipmi}\n" +
			"ha-manager fence options set --mode hardware",
	},
	{"Ask whether the cluster is healthy, and would survive the loss of a node:", "ha-manager doctor"},
	{"Find out why a {VM} is on its node, and check the configuration:", "ha-manager explain {vm:100}\nha-manager lint"},
	{"See what happened last night, and why a {VM} has last moved:", "ha-manager history --since 22:00 --until 06:00\nha-manager history --why {vm:100}"},
	{"Check the cluster for Nagios, and write metrics for the node exporter:", "ha-manager status --check\nha-manager metrics --format prometheus --output /var/lib/prometheus/node-exporter/pve-ha.prom"},
	{"Collect everything for a bug report:", "ha-manager report node1.tar.gz"},
	{"Save only the history of the last two hours:", "ha-manager history --since 2h --export night.history"},
}

// manExamples is their section of the manual page.
func manExamples() string {
	var b strings.Builder
	b.WriteString(".SH EXAMPLES\n")
	for i, e := range examples {
		if i > 0 {
			b.WriteString(".PP\n")
		}
		fmt.Fprintf(&b, "%s\n.RS\n.nf\n%s\n.fi\n.RE\n", cmdline.Roff(platform.Text(e.what)), cmdline.Roff(platform.Text(e.call)))
	}
	return b.String()
}

// ManPage returns the manual page in man(7) format.
func ManPage() string {
	var b strings.Builder
	b.WriteString(platform.Text(`.TH HA\-MANAGER 1 "" "pve\-ha\-manager" "Proxmox VE"
.SH NAME
ha\-manager \- {Proxmox VE |}HA manager command line
.SH SYNOPSIS
.B ha\-manager
.I COMMAND
.RI [ ARGUMENTS ]
.RI [ OPTIONS ]
.PP
.B ha\-manager \-\-version
.SH DESCRIPTION
.B ha\-manager
shows and changes the resources that the HA stack manages and the rules for their placement, and sends commands
to the cluster resource manager.
It has to be run by root.
.PP
Commands and options can be shortened as long as they stay unique; those marked as new have to be written out.
Options may appear anywhere, with one or two dashes, and with their value after a space or an equals sign.
A boolean option without a value is on; its values are 1, on, yes, true and 0, off, no, false.
An argument that begins with a dash must follow
.BR \-\- .
.PP
Every command answers \-\-help. Without a command, that option lists all commands by task.
Every command that prints, except help, takes \-\-json and \-\-output\-format; a list is then never null.
The terms that the manual of Proxmox VE does not have are explained in docs/reference/glossary.md of the manual.
.PP
If the installed pve\-ha\-manager is newer than the release that this command is compatible with, a call that it does not know is handed to
.BR /usr/sbin/ha\-manager.pve\-perl ,
unless it has a command or an option that is marked as new.
`))
	b.WriteString(manExamples())
	b.WriteString(program.ManCommands())
	b.WriteString(commands.ManKeys())
	b.WriteString(platform.Text(manEnd))
	return b.String()
}

const manEnd = `.SH "EXIT STATUS"
.TP
.B 0
Success.
.TP
.B 1
New commands only: something needs attention, such as a problem that
.B lint
found, a warning of
.BR doctor ,
or a wait that timed out.
.TP
.B 2
.B doctor
has a critical finding.
.TP
.B 3
A check of
.B doctor
could not get an answer.
.TP
.B 255
Failure; the reason is on standard error.
.PP
.B status \-\-check
uses the exit statuses of a Nagios plugin instead: 0 OK, 1 WARNING, 2 CRITICAL, 3 UNKNOWN.
.SH FILES
.TP
.I {/etc/pve/}ha/resources.cfg
Resources.
.TP
.I {/etc/pve/}ha/rules.cfg
Rules.
.TP
.I {/etc/pve/}ha/go\-policies.cfg
Policies.
.TP
.I {/etc/pve/}ha/groups.cfg
Groups, of clusters that have not been migrated to rules yet.
.TP
.I {/etc/pve/}ha/fence.cfg
Fence devices.
.TP
.I {/etc/pve/}ha/fence\-options.cfg
When and how fence devices are used.
With
.B start\-alone: 1
a node that boots alone waits only 120 seconds for nodes that may have newer files;
.B doctor \-\-all
explains the risk.
.TP
.I {/etc/pve/}ha/go\-risks.cfg
Accepted warnings.
{.TP
.I /etc/pve/priv/ha\-fence
The passwords of the fence devices. Purging the package keeps them.
.TP
.I /etc/pve/ha/go\-drain
The record of the current drain or reboot; go\-drain\-last has that of the previous one.
|}.TP
.I {/etc/pve/}ha/go\-fence\-state
The suspensions of fence devices, and the results of their drills.
.TP
.I {/etc/pve/}ha/manager_status
The status of the manager.
.TP
.I {/etc/pve/}ha/crm_commands
Commands that the manager has not read yet.
.TP
.I {/etc/pve/}ha/go\-confirmed\-NODE
The confirmation that
.B fence confirm
writes for the nodes that wait for NODE.
.TP
.I /var/lib/pve\-ha/history
The record of this node, which
.B history
shows.
.TP
.I /etc/default/pve\-ha\-manager
The size limit of the history:
.B HISTORY_MAX_SIZE=64M
by default, from 1M to 1G; 0 switches it off.
.SH "SEE ALSO"
.BR pve\-ha\-crm (8),
.BR pve\-ha\-lrm (8),
.BR pve\-ha\-switch (8),
.BR watchdog\-mux (8);
the manual in
.I /usr/share/doc/pve\-ha\-go/docs/README.md
`
