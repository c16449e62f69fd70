//go:build e2e && real

package e2e

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/e2e/bed"
)

// lockRemedy finds the command in the remedy of a stuck lock.
var lockRemedy = regexp.MustCompile(`(?m)^remedy .*run '(find [^']+)'`)

// A command has died with the lock of the configuration, after it was queued. The master must recover guests all
// the same, and the remedy must remove the lock, but not before it has expired.
func TestRealStuckLock(t *testing.T) {
	t.Parallel()
	c := newReal(t, bed.Real{Nodes: names})
	master, lost := c.master(), c.pick(false, 0)
	queued, recovered := c.guestsOn(master)[0], c.guestsOn(lost)
	c.awaitProtected(recovered...)

	// pmxcfs lets no directory with a file in it expire, so the lock stays for as long as the test needs it.
	const lock, pin = "/etc/pve/priv/lock/domain-ha", "/etc/pve/priv/lock/domain-ha/pin"
	c.run(master, "mkdir", lock)
	c.run(master, "touch", pin)
	taken := time.Now()
	require.NoError(t, c.Node(master).Files().Write(store.CommandsFile, []byte("stop "+queued+" 0\n")))

	var remedy []string
	c.eventually("status names the lock", func() (bool, error) {
		status, err := c.Node(master).Run("ha-manager", "status")
		remedy = lockRemedy.FindStringSubmatch(status)
		return strings.Contains(status, "\nlock domain-ha (held since ") && remedy != nil, err
	})
	doctor, _ := c.Node(master).Run("ha-manager", "doctor") // its exit status shows the warning
	for _, out := range []string{doctor, c.run(master, "ha-manager", "explain", queued)} {
		require.Contains(t, out, "the lock 'domain-ha' has been held since")
		require.NotContains(t, out, "clocks")
	}
	c.run(master, "sh", "-c", remedy[1]) // it would fail if it tried to remove the pinned lock

	cut := time.Now()
	c.Node(lost).PowerCut()
	_, last := c.restarted(recovered, lost, cut)
	c.measured("recovered %.0f s after the power cut", last.Sub(cut).Seconds())
	require.Equal(t, master, c.master())
	require.Contains(t, c.run(master, "ha-manager", "status"), "master "+master+" (active")
	require.Equal(t, master, c.place(queued), "the command is still queued")

	time.Sleep(time.Until(taken.Add(store.LockLifetime + time.Second)))
	// The master would remove the lock in its next round, so it is suspended for that moment.
	c.run(master, "sh", "-c", `crm=$(systemctl show -P MainPID pve-ha-crm); trap 'kill -CONT $crm' EXIT; kill -STOP $crm
		rm `+pin+` && test -d `+lock+` && `+remedy[1]+` && ! test -d `+lock)
	c.awaitStatus("the queued command", func(s *ha.ManagerStatus) bool { return s.ServiceStatus[ha.SID(queued)].State == ha.Stopped })
	require.NotContains(t, c.run(master, "ha-manager", "status"), "domain-ha")
	c.spared(taken, lost)
	c.judge()
}
