package barrier

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func TestMissingFrom(t *testing.T) {
	r := report{Version: 5, Time: 100, Guests: []ha.SID{"vm:100"}}
	reflecting := func(p ha.Presence) ha.LRMStatus {
		return ha.LRMStatus{Answer: ha.Answer{Report: 5}, Guests: map[ha.SID]ha.Presence{"vm:100": p}}
	}
	for name, c := range map[string]struct {
		status  ha.LRMStatus
		missing bool
	}{
		"status is newer":              {ha.LRMStatus{Answer: ha.Answer{Report: 6}}, false},
		"status was rolled back":       {ha.LRMStatus{Answer: ha.Answer{Report: 4}}, true},
		"later status of a Perl LRM":   {ha.LRMStatus{Timestamp: 101}, false},
		"earlier status of a Perl LRM": {ha.LRMStatus{Timestamp: 99}, true},
		"guest has its configuration":  {reflecting(ha.Presence{}), false},
		"guest is a stray":             {reflecting(ha.Presence{Role: ha.RoleStray}), true},
		"guest runs after a migration": {reflecting(ha.Presence{Role: ha.RoleMoving, State: ha.RunStateRunning}), true},
	} {
		t.Run(name, func(t *testing.T) { require.Equal(t, c.missing, len(r.missingFrom(&c.status)) > 0) })
	}
}
