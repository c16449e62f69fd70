package view_test

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/internal/lrmtest"
	"pveha/lrm/internal/view"
)

// guestFacts is a node with fixed answers about its guests.
type guestFacts struct {
	*lrmtest.Node
	alive, known bool
	listed       []ha.SID
	listErr      error
}

func (f guestFacts) GuestAlive(ha.SID) (alive, known bool) { return f.alive, f.known }
func (f guestFacts) Processes() ([]ha.SID, error)          { return f.listed, f.listErr }

func TestHasNoProcess(t *testing.T) {
	const guest, other = ha.SID("vm:100"), ha.SID("vm:101")
	for name, c := range map[string]struct {
		facts guestFacts
		want  bool
	}{
		"stopped, with a stale pid file": {guestFacts{known: true, listed: []ha.SID{guest}}, true},
		"running, but not listed":        {guestFacts{alive: true, known: true}, false},
		"unknown and not listed":         {guestFacts{listed: []ha.SID{other}}, true},
		"unknown and listed":             {guestFacts{listed: []ha.SID{guest, other}}, false},
		"unknown without a list":         {guestFacts{listErr: errors.New("broken")}, false},
	} {
		t.Run(name, func(t *testing.T) {
			c.facts.Node = lrmtest.New()
			require.Equal(t, c.want, view.New(c.facts).HasNoProcess(guest))
		})
	}
}
