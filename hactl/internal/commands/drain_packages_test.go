package commands

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/drain"
	"pveha/hactl/drain/record"
	"pveha/internal/ha"
)

func TestPlanListsThePackages(t *testing.T) {
	common := []record.Package{{Name: "libnew", To: "1"}, {Name: "libold", From: "0.9"}, {Name: "qemu-server", From: "9.2.5", To: "9.2.6"}}
	noGuests := map[ha.SID]string{}
	plan := &drain.Plan{Possible: true, Nodes: []drain.NodePlan{
		{Node: "n2", Names: noGuests, Packages: common},
		{Node: "n3", Names: noGuests, Packages: common[2:]},
		{Node: "n4", LeftAlone: true},
		{Node: "n1", Names: noGuests, Packages: common},
	}}
	require.Equal(t, `Plan for n2: no guest runs there.

Plan for n3: no guest runs there.

Plan for n4: it is left alone, because it has no updates and needs no reboot.

Plan for n1: no guest runs there.

Updates of n2, n1
- libnew 1 (new)
- libold 0.9 (removed)
- qemu-server 9.2.5 -> 9.2.6

Updates of n3
- qemu-server 9.2.5 -> 9.2.6

Nothing blocks this plan. Nothing was changed.
`, planText(plan, record.Options{Upgrade: true}, true))
}

func TestGuestInHADoesNotWaitForAForgottenNode(t *testing.T) {
	steps := []string{"ha-manager crm-command node-maintenance disable n2", "ha-manager set vm:120 --state started", "ha-manager migrate vm:100 n2"}
	const want = `(?s)^Start .* now.*\n    ha-manager set vm:120 --state started\nIf n2 comes back.*disable n2\n    ha-manager migrate vm:100 n2\n$`
	require.Regexp(t, want, manualStepsText("n2", steps))
	require.Empty(t, manualStepsText("n2", nil))
}
