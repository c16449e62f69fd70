//go:build deb

package packaging

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/golden"
)

// oneNode is a cluster of one node with one guest.
func oneNode(t *testing.T) (c *cluster, node string) {
	t.Helper()
	return newCluster(t, []string{"n1"}, map[string]string{"vm:100": "n1"}), "n1"
}

// After each step, everything that is visible of the stack is compared with a golden
// file.
func TestLifeOfThePackage(t *testing.T) {
	t.Parallel()
	c, n := oneNode(t)
	before := c.everything(n)
	c.snapshot(n, "0-perl")
	mux := c.run(n, "systemctl", "show", "-p", "MainPID", "--value", "watchdog-mux")

	main := func() string {
		return c.run(n, "systemctl", "show", "-p", "MainPID", "--value", "pve-ha-lrm", "pve-ha-crm", "watchdog-mux")
	}
	for _, step := range []struct {
		name string
		args []string
	}{
		{"1-installed", []string{"dpkg", "-i", nativeFile(firstNative)}},
		{"2-installed-again", []string{"dpkg", "-i", nativeFile(firstNative)}},
		{"3-upgraded", []string{"dpkg", "-i", nativeFile(secondNative)}},
		{"4-perl-upgraded", []string{"dpkg", "-i", perlFile(secondPerl)}},
		{"5-perl-triggered", []string{"dpkg-trigger", "--by-package=dpkg", "pve-api-updates"}},
		{"6-perl-chosen", []string{"pve-ha-switch", "perl"}},
		{"7-upgraded-on-perl", []string{"dpkg", "-i", nativeFile(firstNative)}},
		{"8-go-chosen", []string{"pve-ha-switch", "go"}},
		{"9-removed", []string{"dpkg", "-r", "pve-ha-go"}},
		{"10-purged", []string{"dpkg", "-P", "pve-ha-go"}},
	} {
		begun, running := time.Now(), main()
		out := c.run(n, step.args...)
		if step.args[0] == "dpkg-trigger" {
			out += c.run(n, "dpkg", "--triggers-only", "pve-ha-manager")
			require.Equal(t, running, main(), "new modules of the API concern no process of ours")
		}
		c.settle()
		t.Logf("MEASURED %s: %.1f s\n%s", step.name, time.Since(begun).Seconds(), out)
		c.snapshot(n, step.name)
		_, err := c.Node(n).Run("systemctl", "restart", "watchdog-mux") // as needrestart does
		require.ErrorContains(t, err, "Operation refused", step.name)
	}
	require.Equal(t, mux, c.run(n, "systemctl", "show", "-p", "MainPID", "--value", "watchdog-mux"), "the multiplexer that runs is left alone")
	require.Equal(t, before, c.everything(n), "nothing is left behind")
	c.judge()
}

// Both packages can be installed, and removed, by one call in any order.
func TestInstallBothPackagesAtOnce(t *testing.T) {
	t.Parallel()
	c, n := oneNode(t)
	c.run(n, "dpkg", "-i", nativeFile(firstNative), perlFile(secondPerl))
	c.settle()
	require.Contains(t, c.run(n, "pve-ha-switch", "status"), "files                go\n")
	require.Contains(t, c.run(n, "sh", "/usr/sbin/ha-manager.pve-perl"), secondPerl)
	c.run(n, "dpkg", "-i", perlFile(firstPerl), nativeFile(secondNative))
	c.settle()
	require.Contains(t, c.run(n, "pve-ha-switch", "status"), "files                go\n")
	require.Contains(t, c.run(n, "sh", "/usr/sbin/ha-manager.pve-perl"), firstPerl)
	c.judge()
	// pve-ha-manager stops the CRM first, and the LRM of a single node would then wait in vain for its services to be frozen.
	c.run(n, "ha-manager", "remove", "vm:100")
	c.eventually("no service", func() (bool, error) {
		status, err := c.status()
		return err == nil && len(status.ServiceStatus) == 0, err
	})
	c.run(n, "dpkg", "-P", "pve-ha-go", "pve-ha-manager")
	require.Empty(t, c.shell(n, `ls -d /usr/sbin/*ha-* /usr/sbin/watchdog-mux* /usr/lib/systemd/system/*ha-* /usr/libexec/pveha /usr/share/pve-ha-go /var/lib/pve-ha* 2>/dev/null || true`))
	require.Empty(t, c.shell(n, `dpkg-divert --list | grep -e ha- -e watchdog || true`))
}

// The completion files of the daemons remain those of pve-ha-manager. bash appends three arguments to their command.
func TestCompletionOfTheDaemons(t *testing.T) {
	t.Parallel()
	const complete = `. /usr/share/bash-completion/completions/$0; eval "set -- $(complete -p $0)"; $5 $0 sta $0`
	c, n := oneNode(t)
	c.run(n, "dpkg", "-i", nativeFile(firstNative))
	for _, daemon := range []string{"pve-ha-crm", "pve-ha-lrm"} {
		require.Equal(t, "start\nstatus\n", c.run(n, "bash", "-c", complete, daemon))
	}
}

// After the next boot the multiplexer is pve-ha-go, and the daemons are its clients.
func TestBoot(t *testing.T) {
	t.Parallel()
	c, n := oneNode(t)
	c.run(n, "dpkg", "-i", nativeFile(firstNative))
	require.Contains(t, c.run(n, "pve-ha-switch", "status"), "go after the next boot")
	doctor := func() string { return c.shell(n, "ha-manager doctor --all || true") }
	require.Contains(t, c.shell(n, "ha-manager doctor --all 2>&1 || true"), "versions: pve-ha-go "+firstNative+", pve-ha-manager "+firstPerl+"\n")
	require.Contains(t, doctor(), "note old-multiplexer: the watchdog-mux that runs on this node is of the Perl stack")
	c.bootIntoGo(n)
	require.Equal(t, "Type=notify\nNRestarts=0\n", c.run(n, "systemctl", "show", "-p", "Type", "-p", "NRestarts", "watchdog-mux"))
	require.NotRegexp(t, "old-multiplexer|old-daemon|daemon-d|newer-package|no-answer", doctor())
	require.Equal(t, "success\n", c.run(n, "systemctl", "show", "-p", "Result", "--value", "pve-ha-drain"), "it has found no run")
	starts, err := c.Ledger.Starts("vm:100")
	require.NoError(t, err)
	require.Equal(t, 2, starts, "once more, behind the boot")
	require.Zero(t, c.Node(n).WatchdogFired())
}

// installStandIns prepares a node that has switched for its next boot.
func (c *cluster) installStandIns(n string) {
	// A container has no watchdog device, and the board has a different driver. There
	// is no API for guests either.
	c.run(n, "cp", "/usr/lib/standin", "/usr/libexec/pveha/watchdog-mux")
	c.run(n, "cp", "/usr/lib/standin", "/usr/libexec/pveha/guest-action")
}

// bootIntoGo reboots a node that has switched, so that the multiplexer is that of pve-ha-go too.
func (c *cluster) bootIntoGo(n string) {
	c.installStandIns(n)
	leader := c.Node(n).Leader()
	// Among Proxmox's own packages, D-Bus was seen to stop before the LRM, which waits for the guests outside HA.
	c.run(n, "systemctl", "stop", "dbus.socket", "dbus.service")
	c.run(n, "systemctl", "--no-block", "start", "--job-mode=replace-irreversibly", "reboot.target")
	c.eventually("a boot", func() (bool, error) {
		now := c.Node(n).Leader()
		return now != 0 && now != leader, nil
	})
	c.eventually("the Go stack", func() (bool, error) {
		out, err := c.Node(n).Run("pve-ha-switch", "status")
		return strings.Count(out, "active, go (PID") == 3, err
	})
	c.settle()
}

// The Perl LRM cannot take over the watchdog of one that has crashed.
func TestGoingBackDuringCrashes(t *testing.T) {
	t.Parallel()
	c, n := oneNode(t)
	c.run(n, "dpkg", "-i", nativeFile(firstNative))
	c.bootIntoGo(n)
	const crashes = "/run/systemd/system/pve-ha-lrm.service.d/crash.conf"
	c.shell(n, "mkdir -p $(dirname "+crashes+"); printf '[Service]\\nExecStop=\\nKillSignal=SIGKILL\\n' >"+crashes+"; systemctl daemon-reload")

	out, err := c.Node(n).Run("pve-ha-switch", "perl")
	require.Error(t, err, out)
	require.Contains(t, out, "pve-ha-lrm.service has ended without closing its watchdog")
	require.Contains(t, c.shell(n, "pve-ha-switch status || true"), "files                go\n")
	c.settle()

	c.run(n, "systemctl", "stop", "pve-ha-lrm")
	out, err = c.Node(n).Run("pve-ha-switch", "perl")
	require.Error(t, err, out)
	require.Contains(t, out, "run 'systemctl start pve-ha-lrm.service' at once")

	c.shell(n, "rm "+crashes+"; systemctl daemon-reload; systemctl start pve-ha-lrm")
	c.settle()
	c.run(n, "pve-ha-switch", "perl")
	c.settle()
	require.Empty(t, c.shell(n, "ls -d /run/watchdog-mux.sock.* 2>/dev/null || true"), "no place is kept")
	require.Zero(t, c.Node(n).WatchdogFired())
}

// If a switch is killed while it waits for the LRM, the stack still works, and the next
// run completes the switch.
func TestKilledChange(t *testing.T) {
	t.Parallel()
	c, n := oneNode(t)
	c.run(n, "dpkg", "--unpack", nativeFile(firstNative))
	// The master does not answer, so the LRM has to wait for it.
	c.shell(n, "pkill -STOP perl-crm")
	c.shell(n, "nohup pve-ha-switch go >/tmp/change 2>&1 &")
	c.eventually("the LRM is asked to end", func() (bool, error) {
		out, err := c.Node(n).Run("systemctl", "show", "-p", "ActiveState", "--value", "pve-ha-lrm")
		return out == "deactivating\n", err
	})
	_, err := c.Node(n).Run("pve-ha-switch", "go")
	require.Error(t, err, "a second change at the same time")
	c.run(n, "systemctl", "kill", "--kill-whom=main", "-s", "KILL", "pve-ha-switch")
	c.shell(n, "pkill -CONT perl-crm")
	c.eventually("the daemons run again", func() (bool, error) {
		out, err := c.Node(n).Run("systemctl", "is-active", "pve-ha-lrm", "pve-ha-crm")
		return out == "active\nactive\n", err
	})
	c.settle()
	require.Regexp(t, `(?s)^files                perl\n.*pve-ha-lrm.service   active, perl`, c.run(n, "pve-ha-switch", "status"))

	c.run(n, "dpkg", "--configure", "-a")
	c.settle()
	require.Regexp(t, `(?s)^files                go\n.*pve-ha-lrm.service   active, go`, c.run(n, "pve-ha-switch", "status"))
	c.judge()
}

// The same is true at any other moment: the daemons run again at once, whatever their
// files are by then, and the next run completes the switch.
func TestKilledAmidTheFiles(t *testing.T) {
	t.Parallel()
	c, n := oneNode(t)
	c.run(n, "dpkg", "-i", nativeFile(firstNative))
	c.settle()
	for _, moment := range []struct{ name, to, condition string }{
		{"the LRM has ended", "perl", "! pidof -q pve-ha-lrm"},
		{"the first program is aside", "go", "test -e /usr/sbin/pve-ha-crm.pve-perl"},
		{"the drop-ins are gone", "perl", "! test -e /usr/lib/systemd/system/pve-ha-crm.service.d/pve-ha-go.conf"},
		{"the last program is aside", "go", "test -e /usr/sbin/watchdog-mux.pve-perl"},
		{"the first program is back", "perl", "! test -e /usr/sbin/pve-ha-crm.pve-perl"},
		{"a drop-in is there", "go", "test -e /usr/lib/systemd/system/watchdog-mux.service.d/pve-ha-go.conf"},
		{"the last program is back", "perl", "! test -e /usr/sbin/watchdog-mux.pve-perl"},
	} {
		c.shell(n, "nohup pve-ha-switch "+moment.to+" >/tmp/change 2>&1 & until "+moment.condition+"; do sleep 0.002; done; "+
			"systemctl kill --kill-whom=main -s KILL pve-ha-switch")
		c.eventually("the daemons run again: "+moment.name, func() (bool, error) {
			out, err := c.Node(n).Run("systemctl", "is-active", "pve-ha-lrm", "pve-ha-crm")
			return out == "active\nactive\n", err
		})
		c.settle()
		out, _ := c.Node(n).Run("pve-ha-switch", "status") // it may report an incomplete switch
		t.Logf("killed when %s:\n%s", moment.name, out)
		c.run(n, "pve-ha-switch", moment.to)
		c.settle()
		require.Contains(t, c.run(n, "pve-ha-switch", "status"), "files                "+moment.to+"\n")
	}
	c.run(n, "dpkg", "-P", "pve-ha-go")
	c.settle()
	c.judge()
}

// noMaster is the output of pve-ha-switch if the master is silent.
const noMaster = `no    master       none has written its status for \d+ s`

// missMaster waits until the manager status is so old that there can be no active
// master.
func (c *cluster) missMaster() {
	c.t.Helper()
	c.eventually("a manager status that is old", func() (bool, error) {
		status, err := c.status()
		return err == nil && time.Now().Unix()-int64(status.Timestamp) > 30, err
	})
}

// Without a master that can freeze the services, nothing is changed.
func TestRefusedChange(t *testing.T) {
	t.Parallel()
	c, n := oneNode(t)
	c.shell(n, "pkill -STOP perl-crm")
	c.missMaster()
	out := c.run(n, "dpkg", "-i", nativeFile(firstNative))
	require.Regexp(t, noMaster, out)
	require.Contains(t, out, "pve-ha-go: the HA stack of this node stays as it is.")
	c.shell(n, "pkill -CONT perl-crm")
	require.Contains(t, c.run(n, "pve-ha-switch", "status"), "files                perl\n")
	c.settle()
	c.run(n, "pve-ha-switch", "check")
	c.run(n, "pve-ha-switch", "go")
	c.settle()

	// The package is not removed either.
	c.shell(n, "pkill -STOP pve-ha-crm")
	c.missMaster()
	out, err := c.Node(n).Run("dpkg", "-r", "pve-ha-go")
	c.shell(n, "pkill -CONT pve-ha-crm")
	require.Error(t, err, out)
	require.Regexp(t, noMaster, out)
	require.Equal(t, "installed", c.run(n, "dpkg-query", "-W", "-f", "${db:Status-Status}", "pve-ha-go"))
	c.settle()
	require.Contains(t, c.run(n, "pve-ha-switch", "status"), "files                go\n")
	c.run(n, "dpkg", "-P", "pve-ha-go")
	c.settle()
	c.judge()
}

// The security rating of the units by systemd must not change unintentionally.
func TestHardeningReport(t *testing.T) {
	t.Parallel()
	c, n := oneNode(t)
	c.run(n, "dpkg", "-i", nativeFile(firstNative))
	for _, unit := range []string{"pve-ha-crm", "pve-ha-lrm", "watchdog-mux"} {
		out := c.run(n, "env", "LC_ALL=C", "SYSTEMD_EMOJI=0", "SYSTEMD_COLORS=0", "systemd-analyze", "--no-pager", "security", unit+".service")
		golden.Golden(t, filepath.Join("testdata", "security", unit+".golden"), []byte(strings.TrimRight(out, "\n")+"\n"))
	}
}
