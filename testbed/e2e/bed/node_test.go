package bed

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestTimeOfProgramOutput(t *testing.T) {
	const log = `Welcome to Debian GNU/Linux 12 (bookworm)!

2026-12-21T05:00:01.000001+0000 n1 pve-ha-crm[9]: watchdog active
2026-12-21T05:00:02.000002+0000 n1 pve-ha-lrm[7]: watchdog active
2026-12-21T07:00:03.000003+02:00 n1 pve-ha-lrm[7]: watchdog active
`
	second := func(n int) time.Time { return time.Date(2026, 12, 21, 5, 0, n, 1000*n, time.UTC) }
	require.WithinDuration(t, second(1), said(log, "pve-ha-crm", "watchdog", time.Time{}), 0)
	require.WithinDuration(t, second(2), said(log, "pve-ha-lrm", "watchdog", time.Time{}), 0)
	require.WithinDuration(t, second(3), said(log, "pve-ha-lrm", "watchdog", second(2)), 0)
	require.Zero(t, said(log, "pve-ha-lrm", "watchdog", second(3)))
	require.Zero(t, said(log, "pve-ha-lrm", "lost", time.Time{}))
}
