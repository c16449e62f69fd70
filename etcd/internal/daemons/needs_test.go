package daemons

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
)

func TestMountThatIsAServiceIsNotProbed(t *testing.T) {
	policies := map[ha.SID]*hacfg.Policy{
		"unit:db.service":  {Mounts: []string{"/srv/db/"}},
		"unit:web.service": {Mounts: []string{"/srv/web-data", "/srv/web/data"}},
	}
	services := []string{"db.service", "srv-db.mount", `srv-web\x2ddata.mount`}
	require.Equal(t, map[ha.SID][]string{"unit:web.service": {"/srv/web/data"}}, neededMounts(policies, services))
}
