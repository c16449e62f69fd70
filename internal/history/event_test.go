package history

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func TestEditsGiveTheTextAgain(t *testing.T) {
	dice := rand.New(rand.NewPCG(1, 2))
	writer, reader := Files{}, Files{}
	var lines []string
	for range 2000 {
		switch at := dice.IntN(len(lines) + 1); {
		case dice.IntN(50) == 0:
			lines = nil
		case dice.IntN(3) == 0 && at < len(lines):
			lines = slices.Delete(lines, at, at+1)
		default:
			lines = slices.Insert(lines, at, []string{"\n", "a\n", "b\r\n", "\xff\n", "ü", fmt.Sprintln(dice.Int())}[dice.IntN(6)])
		}
		text := strings.Join(lines, "")
		if change, changed := writer.Update("f", text); changed {
			stored, err := json.Marshal(change)
			require.NoError(t, err)
			var read File
			require.NoError(t, json.Unmarshal(stored, &read))
			require.NoError(t, reader.Apply(read))
		}
		require.Equal(t, strings.ToValidUTF8(text, "\ufffd"), reader["f"])
	}
}

func TestEvents(t *testing.T) {
	t.Run("edit without its text is refused", func(t *testing.T) {
		writer, reader := Files{}, Files{}
		first, _ := writer.Update("f", "a\nb\nc\n")
		writer.Update("f", "a\nx\nc\n")
		third, _ := writer.Update("f", "a\nx\nc\nd\n")
		require.NoError(t, reader.Apply(first))
		require.ErrorIs(t, reader.Apply(third), ErrNoBase)
		require.NotContains(t, reader, "f")
		require.ErrorIs(t, reader.Apply(File{Name: "f", Edits: []Edit{{From: -1, Lines: 1 << 62}}}), ErrNoBase)
		require.NoError(t, reader.Apply(writer.Whole()[0]))
		require.Equal(t, writer, reader)
	})

	t.Run("change of one service costs one line", func(t *testing.T) {
		status, files := statusOf(1000), Files{}
		files.Update("status", StatusText(status))
		status.ServiceStatus["vm:500"].Node = "n2"
		change, _ := files.Update("status", StatusText(status))
		stored, err := json.Marshal(change)
		require.NoError(t, err)
		require.Less(t, len(stored), 250)
		parsed, err := ha.ParseManagerStatus("status", []byte(files["status"]))
		require.NoError(t, err)
		require.Empty(t, Changes(parsed, status))
	})

	t.Run("what a master renews is no change", func(t *testing.T) {
		before := statusOf(2)
		after := before.Clone()
		after.Timestamp, after.Imbalance, after.ServiceStatus["vm:100"].UID = 110, new(0.5), "renewed"
		require.Empty(t, Changes(before, after))
		require.Equal(t, StatusText(before), StatusText(after))

		before.ServiceStatus["vm:100"].State, after.ServiceStatus["vm:100"].State = ha.Migrate, ha.Migrate
		require.True(t, Changes(before, after)[0].ServiceChange.Again)
		before.Disarm = &ha.Disarm{State: ha.Disarming, Mode: ha.DisarmFreeze}
		renewal := Changes(before, after)[1]
		require.False(t, renewal.ServiceChange.Again, "arming renews all orders")
		require.Equal(t, before.ServiceStatus["vm:100"].UID, renewal.ServiceChange.FromUID)
		require.Equal(t, "renewed", renewal.ServiceChange.ToUID)
		require.Equal(t, before.Timestamp, renewal.Previous)
	})

	t.Run("sum holds for the stored text", func(t *testing.T) {
		given, stored := Files{"f": "latin \xfc\n"}, Files{}
		stored.Update("f", ValidText(given["f"]))
		require.Equal(t, given.Sum([]string{"f"}), stored.Sum([]string{"f"}))
	})
}

func statusOf(services int) *ha.ManagerStatus {
	s := &ha.ManagerStatus{MasterNode: "n1", Timestamp: 100, NodeStatus: map[string]ha.NodeState{"n1": ha.NodeOnline}, ServiceStatus: map[ha.SID]*ha.ServiceStatus{}}
	for i := range services {
		s.ServiceStatus[ha.SID(fmt.Sprint("vm:", 100+i))] = &ha.ServiceStatus{State: ha.Started, Node: "n1", UID: fmt.Sprint("uid", i)}
	}
	return s
}

func TestLinesLeavesStringsAlone(t *testing.T) {
	require.Equal(t, "[{\"a\":\"},\\\"},\"},\n{}]", Lines([]byte(`[{"a":"},\"},"},{}]`)))
}
