package remedy_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/remedy"
	"pveha/internal/ha"
)

func TestActions(t *testing.T) {
	confirm := func(node string) remedy.Action {
		return remedy.Action{Kind: remedy.Confirm, Command: "ha-manager fence confirm " + node, Node: node}
	}
	for name, test := range map[string]struct {
		advice string
		want   []remedy.Action
	}{
		"a wait that a device may still end": {ha.WaitConfirmation.UntilEvent("node2").Remedy("node2"), []remedy.Action{confirm("node2")}},
		"two nodes":                          {ha.WaitCurrent.UntilAdminActs("a", "b").Remedy("c"), []remedy.Action{confirm("a"), confirm("b")}},
		"a wait that ends by itself":         {ha.WaitCurrent.UntilEvent("a").Remedy("c"), nil},
		"a service": {
			"'pve-ha-observer explain vm:100' says why",
			[]remedy.Action{{Kind: remedy.Explain, Command: "pve-ha-observer explain vm:100", SID: "vm:100"}},
		},
		"a placeholder is not a name": {
			"'ha-manager explain SID' shows the rules",
			[]remedy.Action{{Kind: remedy.Explain, Command: "ha-manager explain SID"}},
		},
		"an option": {
			"Run 'ha-manager fence options set --mode both'",
			[]remedy.Action{{Kind: remedy.EditFenceOptions, Command: "ha-manager fence options set --mode both", Option: "mode", Value: "both"}},
		},
		"any further arguments": {
			"Run 'ha-manager policy add spread web', or 'ha-manager policy add spread web'",
			[]remedy.Action{{Kind: remedy.EditPolicies, Command: "ha-manager policy add spread web"}},
		},
		"an option that changes the meaning": {"'ha-manager node return node2 --forget' ends it", nil},
		"too few arguments":                  {"Run 'ha-manager fence confirm'", nil},
		"another program":                    {"See 'journalctl -u pve-ha-crm'", nil},
	} {
		t.Run(name, func(t *testing.T) { require.Equal(t, test.want, remedy.Actions(test.advice)) })
	}
}
