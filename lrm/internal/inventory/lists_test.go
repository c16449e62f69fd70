package inventory

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/safety"
)

func TestIsSilent(t *testing.T) {
	online := safety.Listing{Online: true}
	expected := ha.Presence{Role: ha.RoleIncoming}
	for name, c := range map[string]struct {
		list  guestList
		guest ha.Presence
		want  bool
	}{
		"recent list":                       {list: guestList{}},
		"node is dead":                      {list: guestList{dead: true}, want: true},
		"expired, offline":                  {list: guestList{expired: true, unprotected: true}, want: true},
		"expired, online, watchdog open":    {list: guestList{base: online, expired: true}, want: true},
		"expired, online, watchdog closed":  {list: guestList{base: online, expired: true, unprotected: true}},
		"the same, guest was only expected": {list: guestList{base: online, expired: true, unprotected: true}, guest: expected, want: true},
	} {
		t.Run(name, func(t *testing.T) { require.Equal(t, c.want, c.list.isSilent(c.guest)) })
	}
}
