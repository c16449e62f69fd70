package remedy

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRender(t *testing.T) {
	const confirmA, confirmB = "ha-manager fence confirm a", "ha-manager fence confirm b"
	text, actions, parts := New("Stop the {guest} on %s, then {run} %s", Text("a"), ConfirmAllOff([]string{"a", "b"})).
		And(". {Run} %s again", ConfirmOff("a")).Render()

	require.Equal(t, "Stop the guest on a, then run '"+confirmA+"' and '"+confirmB+"'. Run '"+confirmA+"' again", text)
	require.Equal(t, []Action{{Kind: Confirm, Command: confirmA, Node: "a"}, {Kind: Confirm, Command: confirmB, Node: "b"}}, actions)
	require.Equal(t, []Part{
		{Text: "Stop the guest on a, then "},
		{Text: "run '" + confirmA + "'", Command: confirmA, Verb: "run"},
		{Text: " and "},
		{Text: "'" + confirmB + "'", Command: confirmB},
		{Text: ". "},
		{Text: "Run '" + confirmA + "'", Command: confirmA, Verb: "Run"},
		{Text: " again"},
	}, parts)
}

func TestTextIsNeitherExpandedNorAnAction(t *testing.T) {
	const comment = "{guest} %s {what} {run} 'ha-manager fence confirm node1'"
	for _, r := range []Remedy{Plain(comment), New("%s", Text(comment)), Named("{what}", map[string]Value{"what": Text(comment)})} {
		text, actions, parts := r.Render()
		require.Equal(t, comment, text)
		require.Nil(t, actions)
		require.Nil(t, parts)
	}
}

func TestNamed(t *testing.T) {
	values := map[string]Value{"here": Text("a"), "test": FenceTest("")}
	require.Equal(t, New("A {guest} on %s: {run} %s on %s", Text("a"), FenceTest(""), Text("a")),
		Named("A {guest} on {here}: {run} {test} on {here}", values))
}

func TestEmptyAdviceIsZero(t *testing.T) {
	require.True(t, New("").IsZero())
	require.True(t, Plain("").IsZero())
	require.Empty(t, Remedy{}.String())
}

func TestButtons(t *testing.T) {
	r := New("{Run} %s, see %s, or {run} %s", ResumeReboot(), RebootStatus(), Set())
	UseButtons()
	t.Cleanup(func() { namesButtons = false })
	require.Equal(t, `Click "Resume" in HA > Maintenance, see HA > Maintenance, or run 'ha-manager set'`, r.String())
}
