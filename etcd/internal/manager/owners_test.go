package manager

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/store"
)

func TestOwners(t *testing.T) {
	t.Run("owner of a unit that is added", func(t *testing.T) {
		const (
			down, runs, missing = `{"exists":true}`, `{"exists":true,"runs":true}`, `{"refusal":"w does not exist"}`
			enabled             = `{"exists":true,"runs":true,"refusal":"w is enabled"}`
			offline, silent     = "offline", "silent"
		)
		for name, test := range map[string]struct {
			answers              [3]string // of a, b and c; the command runs on b
			last                 string
			owner, warned, fault string
		}{
			"this node":           {answers: [3]string{down, down, down}, owner: "b"},
			"where it runs":       {answers: [3]string{down, down, runs}, last: "a", owner: "c"},
			"its last owner":      {answers: [3]string{offline, down, down}, last: "a", owner: "a", warned: "cannot ask a"},
			"a node that has it":  {answers: [3]string{missing, missing, down}, owner: "c", warned: "w does not exist on a, b"},
			"it runs twice":       {answers: [3]string{runs, down, runs}, fault: "w runs on a, c"},
			"it is enabled":       {answers: [3]string{enabled, down, enabled}, fault: "on a, c, w is enabled"},
			"nobody has it":       {answers: [3]string{missing, missing, offline}, fault: "no node has a unit w"},
			"a node says nothing": {answers: [3]string{silent, down, down}, fault: "a does not say whether w runs"},
			"systemd hangs":       {answers: [3]string{down, down, `{"error":"no answer"}`}, fault: "c cannot tell whether w runs there: no answer"},
		} {
			t.Run(name, func(t *testing.T) {
				members, answers := store.Members{Node: "b", Nodes: map[string]store.Member{}}, map[string]string{}
				for i, node := range []string{"a", "b", "c"} {
					answer := test.answers[i]
					members.Nodes[node] = (store.Member{Online: answer != offline})
					if answer != offline && answer != silent {
						answers[node] = answer
					}
				}
				warned := ""
				owner, err := choose("w", test.last, members, answers, func(text string) { warned += text })
				require.Equal(t, test.owner, owner)
				require.Equal(t, test.warned == "", warned == "", warned)
				require.Contains(t, warned, test.warned)
				if test.fault == "" {
					require.NoError(t, err)
				} else {
					require.ErrorContains(t, err, test.fault)
				}
			})
		}
	})

	t.Run("address that cannot be added", func(t *testing.T) {
		const name = "192.0.2.10/24"
		members := store.Members{Node: "a", Nodes: map[string]store.Member{"a": {Online: true, IP: "192.0.2.1"}}}
		guests := store.Guests{Units: map[string]store.Guest{name: {}, "web.service": {}}}
		require.NoError(t, checkAddress(name, members, guests))
		require.ErrorContains(t, checkAddress("192.0.2.1/24", members, guests), "is the address of node a")
		require.ErrorContains(t, checkAddress("192.0.2.10/32%eth0", members, guests), "is a service already, as ip:"+name)
		for answer, want := range map[string]string{
			`{"exists":false,"runs":false,"error":"not the name of a systemd unit"}`: "a does not know addresses: upgrade",
			`{"address":true,"refusal":"it is in the network of no interface"}`:      "on a, it is in the network of no interface",
		} {
			_, err := choose(name, "", members, map[string]string{"a": answer}, nil)
			require.ErrorContains(t, err, want)
		}
	})
}
