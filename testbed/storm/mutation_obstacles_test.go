package storm

import (
	"pveha/testbed/storm/faults"
	"pveha/testbed/storm/invariants"
)

const (
	decideBlocked    = "crm/decide/blocked.go"
	placementBlocked = "crm/placement/blocked.go"
)

var runsIfItCan = []string{invariants.RunsIfItCan}

// obstacleMutations are the rules by which a guest that can run does run.
var obstacleMutations = []mutation{
	{
		name: "crashing master keeps its lock", scenario: "master-in-a-crash-loop", breaks: runsIfItCan,
		rule: "A CRM that crashes repeatedly leaves the manager lock to another node.",
		edit: edit{"crm/stepdown.go", "if c.declineAt == 0 {", "if true {"},
	},
	{
		name: "crashing master refreshes its lock", scenario: "master-dies-after-each-lock-refresh", breaks: runsIfItCan,
		rule: "A CRM that dies before it can release the manager lock lets it expire.",
		edit: edit{"crm/stepdown.go", "err == nil && c.isAbandoned(status)", "false"},
	},
	{
		name: "guest without local data waits for its disks", scenario: "recovery-leaves-a-bind-mount-behind", breaks: []string{invariants.Explained},
		rule: "Only a guest with a local disk or a bind mount that is not shared waits for the node from which it was recovered.",
		edit: edit{decideBlocked, "case fit.LacksDisks, ", `case s.Unstarted.Origin != "", `},
	},
	{
		name: "unfit node gets a recovered guest", scenario: "idle-node-without-a-multiplexer", breaks: runsIfItCan,
		rule: "A node without a multiplexer gets no guest while another one can take it.",
		edit: edit{"crm/nodestate/view.go", `.WhyUnfit() != ""`, `.WhyUnfit() == "never"`},
	},
	{
		name: "crashes of an LRM are not counted", scenario: "idle-lrm-dies-at-its-first-lock", breaks: runsIfItCan,
		rule: "A node whose LRM keeps crashing is unfit.",
		edit: edit{"lrm/fitness.go", "f.current.Starts >= repeatedFailures", "false"},
	},
	{
		name: "blocked guest stays", scenario: "node-boots-without-a-multiplexer", breaks: runsIfItCan,
		rule: "A guest that its node cannot start goes elsewhere.",
		edit: edit{decideBlocked, `escape.Node != "" && isDue`, `false && isDue`},
	},
	{
		name: "unfit node keeps its guests frozen", scenario: "frozen-guest-leaves-a-node-without-a-multiplexer", breaks: runsIfItCan,
		rule: "The frozen services of an unfit node are thawed, so that they can leave.",
		edit: edit{"lrm/internal/selffence/perlmaster.go", "if p.unfit && ", "if false && "},
	},
	{
		name: "migration waits for an unfit node", scenario: "migration-is-stranded-on-an-unfit-node", breaks: runsIfItCan,
		rule: "The migration of a guest that has ended on an unfit node is withdrawn.",
		edit: edit{"crm/decide/step.go", "if s.isStrandedMove() {", "if false {"},
	},
	{
		name: "hindered start uses up attempts", scenario: "storage-is-away-for-three-minutes", breaks: runsIfItCan,
		rule:      "A start that fails for a known, passing cause uses up no attempt.",
		edit:      edit{"lrm/runner_hindered.go", "if !startHasFailed || ", "if true || !startHasFailed || "},
		assertion: edit{decideBlocked, "if !s.tracksUnstarted() || s.hasProcess() || s.lrm()", "if true || s.lrm()"}, // the master would excuse the result
	},
	{
		name: "missing file is overlooked", scenario: "emptiest-node-lacks-the-iso-image", breaks: runsIfItCan,
		rule: "A node that lacks a file of a guest is passed over.",
		edit: edit{"crm/feasible/files.go", `if file.Fault != "" {`, `if file.Fault != "" && false {`},
	},
	{
		name: "origin is not recorded", scenario: "guest-returns-to-its-local-disk", breaks: runsIfItCan,
		rule: "A recovered guest goes back to the node that has its disks.",
		edit: edit{"crm/decide/recovery.go", "s.noteOrigin(node)", ""},
	},
	{
		name: "disarm drops the origin", scenario: "disarm-keeps-the-origin-of-a-guest", breaks: runsIfItCan,
		rule: "A frozen service keeps the record of where its disks are.",
		edit: edit{"crm/decide/disarm.go", "kept.Unstarted.Origin = s.Unstarted.Origin", ""},
	},
	{
		name: "prediction ends the attempts", scenario: "local-disk-has-an-unknown-copy", breaks: runsIfItCan,
		rule: "A guest tries each node once, also if its start is expected to fail there.",
		edit: edit{placementBlocked, "worthATry[:end]", "worthATry[:0]"},
	},
	{
		name: "blocked guest moves for ever", scenario: "guest-that-no-node-can-start-comes-to-rest", breaks: []string{invariants.ComesToRest},
		rule: "A guest does not go back to a node that could not start it, while that is expected to fail again.",
		edit: edit{placementBlocked, "return repeatsFailedCopy || hasLeft && !p.mayTryAgain(s, node)", "return repeatsFailedCopy && hasLeft"},
	},
	{
		name: "preference prevents a recovery", profile: faults.Profile{Mode: faults.AllNative, Benign: true, Obstacles: true}, seed: 922000014,
		breaks: runsIfItCan,
		rule:   "If separation leaves no node of the best priority, the next priority is used.",
		edit:   edit{"crm/placement/placer.go", "len(partners.KeepApart(preferred)) == 0", "false"},
	},
}
