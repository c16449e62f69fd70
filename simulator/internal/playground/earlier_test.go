package playground

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/version"
)

func TestEarlierSession(t *testing.T) {
	t.Run("no note for a session of this release", func(t *testing.T) {
		require.Empty(t, openLab(t, write(t, t.TempDir(), good(t))).notes)
	})

	t.Run("broken journal of another release is refused", func(t *testing.T) {
		for journal, want := range map[string]string{
			`{"rounds":9,"at":170,"commands":["dance node1"]}`:                                                                   `unknown verb "dance"`,
			`{"rounds":9,"at":170,"commands":["power node3 off"]}` + "\n" + `{"rounds":3,"at":70,"commands":["power node3 on"]}`: "round 3 comes after round 9",
		} {
			files := good(t)
			files["session/journal"] = journal + "\n"
			delete(files, "session/release")
			_, err := Open(write(t, t.TempDir(), files))
			require.ErrorContains(t, err, want)
		}
	})
}

func TestCommandsOfAnotherReleaseThatAreNotPossibleAreNamed(t *testing.T) {
	files := good(t)
	files["session/release"] = "0.9.5\n"
	files["session/journal"] = `{"rounds":9,"at":170,"commands":["power node3 off",` +
		strings.Repeat(`"reboot node3",`, maxLeftOut+2) + `"network node2 off"]}` + "\n"
	dir := write(t, t.TempDir(), files)
	l := openLab(t, dir)
	require.Len(t, l.notes, 1+maxLeftOut+1)
	require.Contains(t, l.notes[0], "begun with release 0.9.5. It was played again with the decisions of "+version.Number)
	require.Equal(t, `Left out at 170 s: command "reboot node3": node3 is off already.`, l.notes[1])
	require.Equal(t, "2 more commands were left out.", l.notes[maxLeftOut+1])
	require.Equal(t, []string{"power node3 off", "network node2 off"}, commandsOf(l.play.actions[1:]), "after the start has switched the nodes on")
	require.Equal(t, files["session/journal"], tree(t, dir)["session/journal"])

	// What is played from here on is this release's.
	require.NoError(t, l.Back(10))
	require.Empty(t, l.notes)
	die(t, l)
	require.Empty(t, openLab(t, dir).notes)
}
