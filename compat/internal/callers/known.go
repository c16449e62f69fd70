// Package callers knows how other packages of Proxmox VE run ha-manager, and finds such calls in
// their sources. The tests of compat/internal/cli run every known call.
package callers

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// Place is where a package runs the command.
type Place struct {
	Package, File string
	Routine       string // the method of the API, or the subroutine
}

// Caller is a place with its calls. In Form, {a,b} stands for each of these values, and [x] for x
// or nothing. Guest 100 or 200 is managed by HA, and 101 or 201 is not.
type Caller struct {
	Place
	Form string
}

const (
	qemuAPI   = "src/PVE/API2/Qemu.pm"
	lxcAPI    = "src/PVE/API2/LXC.pm"
	lxcStatus = "src/PVE/API2/LXC/Status.pm"
)

// Known are the calls of Proxmox VE 9.2: qemu-server 9.2.6, pve-container 6.1.10 and pve-manager
// 9.2.11. Of 9.3, only single files were read, for the options of a migration and the maintenance.
var Known = []Caller{
	{Place{"qemu-server", qemuAPI, "create_vm"}, "add vm:101 --state {started,stopped}"},
	{Place{"qemu-server", qemuAPI, "create_vm"}, "set vm:100 --state {started,stopped}"},
	{Place{"qemu-server", qemuAPI, "vm_start"}, "set vm:100 --state started"},
	{Place{"qemu-server", qemuAPI, "vm_stop"}, "crm-command stop vm:100 0"},
	{Place{"qemu-server", qemuAPI, "vm_shutdown"}, "crm-command stop vm:100 {0,60}"},
	{Place{"qemu-server", qemuAPI, "migrate_vm"}, "migrate vm:100 node2 [--skip-config-check {0,1}] [--with-conntrack-state {0,1}]"},
	{Place{"qemu-server", "src/PVE/QemuServer.pm", "pbs_live_restore"}, "set vm:100 --state started"},
	{Place{"qemu-server", "src/PVE/QemuServer.pm", "live_import_from_files"}, "set vm:100 --state started"},

	{Place{"pve-container", lxcAPI, "create_vm"}, "add ct:201 --state {started,stopped}"},
	{Place{"pve-container", lxcAPI, "destroy_vm"}, "crm-command stop ct:200 120"},
	{Place{"pve-container", lxcAPI, "migrate_vm"}, "migrate ct:200 node2 [--skip-config-check {0,1}]"},
	{Place{"pve-container", lxcStatus, "vm_start"}, "set ct:200 --state started"},
	{Place{"pve-container", lxcStatus, "vm_stop"}, "crm-command stop ct:200 0"},
	{Place{"pve-container", lxcStatus, "vm_shutdown"}, "crm-command stop ct:200 {0,60}"},

	{Place{"pve-manager", "PVE/Report.pm", "init_report_cmds"}, "status"},
	{Place{"pve-manager", "PVE/API2/Nodes.pm", "maintenance_set"}, "crm-command node-maintenance {enable,disable} node2"},
}

// Covers reports whether the table has the calls of a package.
func Covers(name string) bool {
	return slices.ContainsFunc(Known, func(c Caller) bool { return c.Package == name })
}

// choice matches the first brackets of a form, or its first braces.
var choice = regexp.MustCompile(`\[[^]]*\]|\{[^}]*\}`)

// Calls returns the arguments of every call that the form stands for.
func (c Caller) Calls() (calls [][]string) {
	at := choice.FindStringIndex(c.Form)
	if at == nil {
		return [][]string{strings.Fields(c.Form)}
	}
	inner := c.Form[at[0]+1 : at[1]-1]
	values := []string{"", inner}
	if c.Form[at[0]] == '{' {
		values = strings.Split(inner, ",")
	}
	for _, value := range values {
		calls = append(calls, Caller{Form: c.Form[:at[0]] + value + c.Form[at[1]:]}.Calls()...)
	}
	return calls
}

// Known reports whether the table has this call at this place. A command or an option whose name
// the source does not show is never known.
func (c Call) Known() bool {
	for i, word := range c.Args {
		if strings.Contains(word, anything) && (i == 0 || word[0] == '-') {
			return false
		}
	}
	fits := func(args []string) bool {
		return slices.EqualFunc(c.Args, args, func(pattern, arg string) bool {
			ok, _ := path.Match(pattern, arg) // a malformed pattern matches nothing
			return ok
		})
	}
	return slices.ContainsFunc(Known, func(k Caller) bool { return k.Place == c.Place && slices.ContainsFunc(k.Calls(), fits) })
}
