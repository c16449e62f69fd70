package timeline

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/history"
)

func TestBootIsListedBeforeItsJoin(t *testing.T) {
	all, without := sees("n1", "n2", "n3"), sees("n1", "n3")
	for name, test := range map[string]struct {
		lastSign, join int // the last event of the boot that ended, and when n1 sees n2 join
		want           []What
	}{
		"the daemons start first":          {lastSign: 5, join: 210, want: []What{Lost, Down, Joined}},
		"corosync starts first":            {lastSign: 5, join: 190, want: []What{Lost, Down, Joined}},
		"the join is of the previous boot": {lastSign: 60, join: 50, want: []What{Lost, Joined, Down}},
	} {
		t.Run(name, func(t *testing.T) {
			events := [][]history.Event{
				on("n1/lrm", 0, all), on("n1/lrm", 10, without), on("n1/lrm", test.join, all),
				bootsAt(0, "first", nil, nil), on("n2/lrm", test.lastSign, all), bootsAt(200, "second", nil, nil),
			}
			var got []What
			for _, l := range renderAll(events...) {
				if l.What == Lost || l.What == Down || l.What == Joined {
					got = append(got, l.What)
				}
			}
			require.Equal(t, test.want, got)
		})
	}
}
