// Package remedy describes the commands that a piece of advice names, so that a user interface can offer its own
// buttons in their place.
//
// Advice quotes every command, see [platform.Command]. The commands are therefore the only source of the actions,
// and the two cannot disagree.
package remedy

import (
	"regexp"
	"slices"
	"strings"

	"pveha/internal/ha"
)

// Kind is what an [Action] does.
type Kind string

// The kinds that change something.
const (
	Confirm          Kind = "confirm"
	Arm              Kind = "arm"
	StartCluster     Kind = "start-cluster"
	EndMaintenance   Kind = "end-maintenance"
	Resume           Kind = "resume" // a drain, or a reboot of the cluster
	CancelReboot     Kind = "cancel-reboot"
	ReturnNode       Kind = "return-node"
	AcceptRisk       Kind = "accept-risk"
	EditResource     Kind = "edit-resource"
	RemoveResource   Kind = "remove-resource"
	EditPolicies     Kind = "edit-policies"
	EditRules        Kind = "edit-rules"
	EditFenceDevices Kind = "edit-fence-devices"
	EditFenceOptions Kind = "edit-fence-options"
	TestFencing      Kind = "test-fencing"
)

// The kinds that show something.
const (
	Explain         Kind = "explain"
	ShowFencing     Kind = "show-fencing"
	ShowHistory     Kind = "show-history"
	ShowLosses      Kind = "show-losses"
	ShowMaintenance Kind = "show-maintenance"
)

// Action is a command that some advice names. Scripts read its JSON form.
type Action struct {
	Kind    Kind   `json:"action" doc:"What the command does, as one of the words in the manual. A later release may add others."`
	Command string `json:"command" doc:"The command, exactly as the text quotes it."`
	Node    string `json:"node,omitempty" doc:"The node that it names; absent if none."`
	Option  string `json:"option,omitempty" doc:"The option that it sets; absent if none."`
	Value   string `json:"value,omitempty" doc:"The value of that option."`
	SID     ha.SID `json:"sid,omitempty" doc:"The service that it names; absent if none."`
}

// The placeholders of a pattern. Advice that is not about one node or service contains them literally.
const (
	anyNode   = "NODE"
	anySID    = "SID"
	anyOption = "OPTION"
	anyValue  = "VALUE"
	anyRest   = "..."
)

// patterns are the arguments of the commands that have an action. The first match counts.
var patterns = []struct {
	words string
	kind  Kind
}{
	{"fence confirm NODE", Confirm},
	{"fence status", ShowFencing},
	{"fence device ...", EditFenceDevices},
	{"fence options set OPTION VALUE", EditFenceOptions},
	{"fence test NODE", TestFencing},
	{"fence test", TestFencing},
	{"crm-command arm-ha", Arm},
	{"crm-command node-maintenance disable NODE", EndMaintenance},
	{"cluster start", StartCluster},
	{"cluster reboot --resume", Resume},
	{"cluster reboot --cancel", CancelReboot},
	{"node drain NODE", Resume},
	{"node return NODE", ReturnNode},
	{"risk accept ...", AcceptRisk},
	{"set", EditResource},
	{"remove", RemoveResource},
	{"policy ...", EditPolicies},
	{"rules ...", EditRules},
	{"explain SID", Explain},
	{"explain", Explain},
	{"history NODE", ShowHistory},
	{"simulate --each", ShowLosses},
	{"simulate --maintenance NODE", ShowMaintenance},
}

var quotedCommand = regexp.MustCompile(`'((?:ha-manager|pve-ha-observer) [^']+)'`)

// Actions returns the actions of the commands in some advice, in their order. A command without one is left out.
func Actions(advice string) (actions []Action) {
	for _, quoted := range quotedCommand.FindAllStringSubmatch(advice, -1) {
		action, known := actionOf(quoted[1])
		if known && !slices.Contains(actions, action) {
			actions = append(actions, action)
		}
	}
	return actions
}

func actionOf(command string) (Action, bool) {
	args := strings.Fields(command)[1:]
	for _, pattern := range patterns {
		action := Action{Kind: pattern.kind, Command: command}
		if action.match(strings.Fields(pattern.words), args) {
			return action, true
		}
	}
	return Action{}, false
}

// match reports whether the arguments fit a pattern, and takes the values of its placeholders from them.
func (a *Action) match(pattern, args []string) bool {
	for i, word := range pattern {
		switch {
		case word == anyRest:
			return true
		case i == len(args):
			return false
		case word == args[i]:
		case word == anyNode:
			a.Node = args[i]
		case word == anySID:
			a.SID = ha.SID(args[i])
		case word == anyOption:
			a.Option = strings.TrimPrefix(args[i], "--")
		case word == anyValue:
			a.Value = args[i]
		default:
			return false
		}
	}
	return len(args) == len(pattern)
}
