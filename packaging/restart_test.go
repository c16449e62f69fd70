//go:build deb

package packaging

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The Restart button runs this command, see PVE/API2/Services.pm of pve-manager. The node is alone, so its LRM can stop
// only while its own CRM runs.
func TestRestartButton(t *testing.T) {
	t.Parallel()
	const button = "systemctl try-reload-or-restart "
	c, n := oneNode(t)
	c.run(n, "dpkg", "-i", nativeFile(firstNative))
	c.bootIntoGo(n)
	pid := func(unit string) string { return c.run(n, "systemctl", "show", "-p", "MainPID", "--value", unit) }
	logs := func(unit, text string) {
		c.eventually(unit+" logs: "+text, func() (bool, error) { return strings.Contains(c.journal(n, unit), text), nil })
	}
	doctor := func() string { return c.shell(n, "ha-manager doctor 2>&1 || true") }

	healthy := pid("pve-ha-crm")
	c.shell(n, button+"pve-ha-crm")
	logs("pve-ha-crm", "received signal HUP")

	c.run(n, "systemctl", "kill", "--signal=KILL", "--kill-whom=main", "pve-ha-lrm")
	logs("pve-ha-lrm", "has crashed and was started again")
	c.settle()
	crashed := pid("pve-ha-lrm")
	require.Contains(t, doctor(), "pve-ha-lrm crashed")

	// The hook stands for the scripts of other packages, which keep dpkg busy after the trigger.
	const awaitRefusal = "--post-invoke=until journalctl -u pve-ha-switch | grep -q 'being installed'; do sleep 0.2; done"
	c.run(n, "dpkg-trigger", "--by-package=dpkg", "pve-api-updates")
	c.run(n, "perl", "-e", withFrontendLock, "--", "dpkg", awaitRefusal, "--triggers-only", "pve-ha-manager")
	require.Equal(t, crashed, pid("pve-ha-lrm"))
	require.Equal(t, healthy, pid("pve-ha-crm"))

	c.shell(n, "while systemctl -q is-active pve-ha-switch; do sleep 0.2; done; "+button+"pve-ha-lrm")
	logs("pve-ha-switch", "the go stack runs on this node")
	c.settle()
	require.NotEqual(t, crashed, pid("pve-ha-lrm"))
	require.NotContains(t, doctor(), "pve-ha-lrm crashed")
	starts, err := c.Ledger.Starts("vm:100")
	require.NoError(t, err)
	require.Equal(t, 2, starts, "once more, after the boot")
	require.Zero(t, c.Node(n).WatchdogFired())
}

// withFrontendLock runs dpkg as apt does.
const withFrontendLock = `use Fcntl;
open my $lock, '>', '/var/lib/dpkg/lock-frontend' or die $!;
my $range = pack 'ssx28', F_WRLCK, 0;
fcntl $lock, F_SETLK, $range or die $!;
$ENV{DPKG_FRONTEND_LOCKED} = 1;
exit(system(@ARGV) != 0);`
