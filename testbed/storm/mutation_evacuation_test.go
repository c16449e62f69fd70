package storm

import "pveha/testbed/storm/invariants"

const (
	actionMove    = "lrm/action/move.go"
	decideSetback = "crm/decide/setback.go"
)

// evacuationMutations are the rules that keep an evacuation from making a partial failure worse.
var evacuationMutations = []mutation{
	{
		name: "any holder of a device is another container", test: "./lrm/remains TestDeviceThatAnotherContainerHasMounted",
		rule: "A device that stays mounted is no remainder only if other containers alone have it mounted.",
		edit: edit{"lrm/remains/shared.go", "if !onlyThese {", "if !onlyThese && false {"},
	},
	{
		name: "relocation checks no volume", scenario: "relocation-with-a-hanging-mount", breaks: []string{invariants.NoHarm},
		rule: "A guest whose volume hangs is not stopped for a relocation.",
		edit: edit{"lrm/action/move.go", "m.checkVolumes(); err != nil {", "m.checkVolumes(); err != nil && false {"},
	},
	{
		name: "failed probe is evidence", scenario: "probes-of-a-working-storage-fail", breaks: []string{invariants.Evacuates},
		rule: "A guest leaves a failed storage only if its own requests hang or fail.",
		edit: edit{decideSetback, "r.in.Impaired[sid].Unconfirmed", "false"},
	},
	{
		name: "disk is not tested before the kill", scenario: "probes-of-a-working-storage-fail", breaks: []string{invariants.NoHarm},
		rule: "A guest that completes requests is not killed.",
		edit: edit{actionMove, "if m.TestDisks(m.SID, []string{m.DiskFault.Storage}) != DisksFail {", "if false {"},
	},
	{
		name: "obstacle is ignored", scenario: "hard-mount-hangs", breaks: []string{invariants.Evacuates},
		rule: "The master begins no evacuation that is known not to finish.",
		edit: edit{decideSetback, "r.diskOf(sid).Obstacle", `""`},
	},
	{
		name: "flush is not tried", scenario: "hard-mount-hangs", breaks: []string{invariants.NoHarm},
		rule: "A guest is stopped only if its stop can be verified.",
		edit: edit{actionMove, "return m.CheckStop(m.SID)", "return nil"},
	},
	{
		name: "evacuation needs ssh", scenario: "uplink-with-the-nodes-address-is-lost", breaks: []string{invariants.Evacuates},
		rule: "Without ssh, an evacuated guest is handed over through the cluster file system.",
		edit: edit{actionMove, "if unreachable != nil {", "if false {"},
	},
	{
		name: "ssh is not checked", scenario: "uplink-with-the-nodes-address-is-lost", breaks: []string{invariants.NoHarm},
		rule: "A guest is not stopped for a move to a node that cannot be reached.",
		edit: edit{actionMove, "if err := m.CheckSSH(m.SID, m.Target); err != nil {", "if err := error(nil); err != nil {"},
	},
	{
		name: "failed evacuation is repeated", test: "./crm TestEvacuationThatInterruptedAServiceIsNotRepeated",
		rule: "An evacuation that has interrupted a service is not repeated during the same fault.",
		edit: edit{"crm/decide/evacuate.go", "record.Setback.Is(ha.SetbackAbandoned, impairment.Since)", "false"},
	},
}
