package record

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestGuestStatesAreStored(t *testing.T) {
	for state := range transitions {
		for _, managed := range []bool{false, true} {
			g := Guest{SID: "vm:100", Managed: managed, State: state}
			data, err := json.Marshal(g)
			require.NoError(t, err)
			var read Guest
			require.NoError(t, json.Unmarshal(data, &read))
			require.Equal(t, g, read)

			// Release 0.21 knows only the flags, and must start a guest that may be down.
			var flags storedGuest
			require.NoError(t, json.Unmarshal(data, &flags))
			if state.Is(Stopping, Ignored, Stopped, Down, Starting) {
				require.True(t, flags.Stopped || flags.InTransit || flags.Ignored, "%s", data)
			}
		}
	}
}

func TestEveryGuestStateLeadsBackToUp(t *testing.T) {
	for state := range transitions {
		reached := map[GuestState]bool{}
		for queue := transitions[state]; len(queue) > 0; queue = queue[1:] {
			if next := queue[0]; !reached[next] {
				reached[next] = true
				queue = append(queue[:len(queue):len(queue)], transitions[next]...)
			}
		}
		require.True(t, reached[Up], state)
	}
}
