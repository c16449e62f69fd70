package remedy

import "strings"

var namesButtons bool

// UseButtons makes remedies name the buttons and panels of the web interface instead of commands. This is for the log of
// a task, which the browser shows as it is. A program calls it before it renders any remedy.
func UseButtons() { namesButtons = true }

// control is what replaces a command in the log of a task.
type control struct{ verb, name string }

func button(label, panel string) control { return control{"click", `"` + label + `" in ` + panel} }

// verbFor returns the word that replaces "run" or "Run".
func (c control) verbFor(run string) string {
	switch run {
	case "":
		return ""
	case "Run":
		return strings.ToUpper(c.verb[:1]) + c.verb[1:]
	}
	return c.verb
}

const (
	maintenancePanel = "HA > Maintenance"
	fencingPanel     = "HA > Fencing"
)

// controls has the kinds that tasks name. Any other kind keeps its command.
var controls = map[Kind]control{
	StartCluster:   button("Start cluster", maintenancePanel),
	EndMaintenance: button("More > End maintenance", maintenancePanel),
	DrainNode:      button("Drain", maintenancePanel),
	Resume:         button("Resume", maintenancePanel),
	Halt:           button("Halt", maintenancePanel),
	CancelReboot:   button("Cancel", maintenancePanel),
	ReturnNode:     button("Return", maintenancePanel),
	ForgetRun:      button("Forget", maintenancePanel),
	TestFencing:    button("Test", fencingPanel),
	ClearDevice:    button("Clear", fencingPanel),
	DrillFencing:   button("Drill", fencingPanel),
	ShowRun:        {"open", maintenancePanel},
	ShowFencing:    {"open", fencingPanel},
	ShowHistory:    {"open", "HA > History"},
}
