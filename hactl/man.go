package hactl

import "strings"

// ManPage returns the manual page in man(7) format.
func ManPage() string {
	var b strings.Builder
	b.WriteString(`.TH HA\-MANAGER 1 "" "pve\-ha\-manager" "Proxmox VE"
.SH NAME
ha\-manager \- Proxmox VE HA manager command line
.SH SYNOPSIS
.B ha\-manager
.I COMMAND
.RI [ ARGUMENTS ]
.RI [ OPTIONS ]
.PP
.B ha\-manager \-\-version
.SH DESCRIPTION
.B ha\-manager
shows and changes the resources that the HA stack looks after, the rules that say where they run, and sends commands
to the cluster resource manager.
It has to be run by root.
.PP
Commands and options can be shortened as long as they stay unique; those marked as new have to be written out.
Options may stand anywhere, with one or two dashes, and with their value behind a space or an equals sign.
A boolean option without a value is on; its values are 1, on, yes, true and 0, off, no, false.
An argument that begins with a dash goes behind
.BR \-\- .
.PP
If the installed pve\-ha\-manager is newer than the release that this command equals, a call that it does not know is handed to
.BR /usr/sbin/ha\-manager.pve\-perl ,
unless it has a command or an option that is marked as new.
`)
	b.WriteString(program.ManCommands())
	b.WriteString(manStatusKeys())
	b.WriteString(manExamples())
	b.WriteString(manEnd)
	return b.String()
}

const manEnd = `.SH "EXIT STATUS"
.TP
.B 0
Success.
.TP
.B 1
New commands only: there is something to look at, such as a problem that
.B lint
found, or a wait that was given up.
.TP
.B 255
Failure; the reason is on standard error.
.PP
.B status \-\-check
has those of a Nagios plugin instead: 0 OK, 1 WARNING, 2 CRITICAL, 3 UNKNOWN.
.SH FILES
.TP
.I /etc/pve/ha/resources.cfg
Resources.
.TP
.I /etc/pve/ha/rules.cfg
Rules.
.TP
.I /etc/pve/ha/go\-policies.cfg
Policies.
.TP
.I /etc/pve/ha/groups.cfg
Groups, of clusters that have not become users of rules yet.
.TP
.I /etc/pve/ha/fence.cfg
Fence devices.
.TP
.I /etc/pve/ha/fence\-options.cfg
When and how they are used.
With
.B start\-alone: 1
a node that boots alone waits only 120 seconds for nodes that may have newer files;
.B doctor \-\-all
tells the price.
.TP
.I /etc/pve/ha/manager_status
The status of the manager.
.TP
.I /etc/pve/ha/crm_commands
Commands that the manager has not taken yet.
.TP
.I /etc/pve/ha/go\-confirmed\-NODE
What
.B fence confirm
tells the nodes that wait for NODE.
.TP
.I /var/lib/pve\-ha/history
The record of this node, which
.B history
tells.
.TP
.I /etc/default/pve\-ha\-manager
Its size:
.B HISTORY_MAX_SIZE=64M
by default, from 1M to 1G; 0 switches it off.
.SH "SEE ALSO"
.BR pve\-ha\-crm (8),
.BR pve\-ha\-lrm (8),
.BR pve\-ha\-switch (8),
.BR watchdog\-mux (8);
the administrator's guide in
.I /usr/share/doc/pve\-ha\-go/docs/administration.md
`
