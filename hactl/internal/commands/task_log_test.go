package commands

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func TestTaskLogsNameTheGuests(t *testing.T) {
	names := map[ha.SID]string{"vm:100": "web", "ct:200": "db"}
	for line, want := range map[string]string{
		"vm:100, ct:200 and vm:1000 have moved":   "vm:100 (web), ct:200 (db) and vm:1000 have moved",
		"stopping vm:100 (node1)":                 "stopping vm:100 (web, node1)",
		"not running now: vm:100 (web)":           "not running now: vm:100 (web)",
		"vm:100: see 'ha-manager explain vm:100'": "vm:100 (web): see 'ha-manager explain vm:100'",
	} {
		require.Equal(t, want, withGuestNames(line, func(sid ha.SID) string { return names[sid] }))
	}
}
