package fence

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
)

func TestLongestHangIsKeptForTheLifeOfALock(t *testing.T) {
	now := ha.Instant(1000)
	p := NewDetector("node1", now, nil)
	hangWith := func(token string) time.Duration {
		p.Configure(Config{Corosync: hacfg.ParseCorosync([]byte("totem {\ntoken: " + token + "\n}\n"))}, now)
		return p.config.RecentHang
	}
	short, long := hangWith("1000"), hangWith("5000")
	require.Greater(t, long, short)
	now += ha.LockLifetime
	require.Equal(t, long, hangWith("1000"))
	now++
	require.Equal(t, short, hangWith("1000"))
}
