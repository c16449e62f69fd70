//go:build deb

package packaging

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const breakModule = "echo 'sub {' >>/usr/share/perl5/PVEHAGo/Web/API.pm"

// The life of pve-ha-go-web on a node with a running guest.
func TestWebPackage(t *testing.T) {
	t.Parallel()
	n := newWebNode(t)
	const processes = "systemctl show -p MainPID -p ExecReload pve-ha-crm pve-ha-lrm watchdog-mux; systemctl show -p MainPID pvedaemon pveproxy"
	page, disk, running := n.content("/"), n.everything("n1"), n.sh(processes)

	t.Log("installation next to the observer")
	n.reloadedBy("dpkg -i " + webFile(firstNative))
	n.requireActive("observer")
	require.Contains(t, n.content("/pve2/js/pve-ha-go.js"), "PVEHAGo")

	t.Log("an upgrade of pve-manager")
	n.reloadedBy("dpkg -i " + n.managerRelease("sed -i 's/groups rules/& novelty/' API2/HAConfig.pm"))
	n.requireActive("observer")
	require.Contains(t, n.content("/api2/json/cluster/ha"), "novelty")

	t.Log("a broken module")
	n.reloadedBy(breakModule + "; " + reloadDaemons)
	n.requireProxmoxWorks()
	require.Equal(t, page, n.content("/"))
	require.Regexp(t, `pvedaemon cannot load it: .*API\.pm`, n.finding())

	t.Log("a purge")
	n.reloadedBy("dpkg --purge pve-ha-go-web")
	n.requireRestored()
	require.Empty(t, n.finding())
	require.Equal(t, disk, n.everything("n1"))
	require.Equal(t, running, n.sh(processes))

	t.Log("pve-ha-go replaces the observer")
	n.reloadedBy("dpkg -i " + webFile(firstNative))
	n.sh("apt-get install -y " + nativeFile(firstNative))
	n.settle()
	n.requireActive("pve-ha-go")
	require.NotContains(t, n.sh("pve-ha-switch status; pve-ha-switch compare"), "HAConfig")

	t.Log("a switch to the Perl stack")
	n.sh("pve-ha-switch perl")
	n.settle()
	n.requireActive("pve-ha-go")

	t.Log("an upgrade")
	cached := regexp.MustCompile(`pve-ha-go\.\w+\?ver=\d+"`).FindAllString(n.content("/"), -1)
	require.Len(t, cached, 2)
	n.reloadedBy("dpkg -i " + nativeFile(secondNative) + " " + webFile(secondNative))
	n.requireActive("pve-ha-go")
	for _, url := range cached {
		require.NotContains(t, n.content("/"), url)
	}

	t.Log("a removal")
	n.reloadedBy("dpkg --remove pve-ha-go-web")
	n.requireRestored()
	n.requireProxmoxWorks()
	require.Equal(t, page, n.content("/"))
	status, _ := n.get("/api2/json" + webRoutes)
	require.Equal(t, "501", status)
	n.judge()
}

// Whatever is broken in the package, Proxmox serves its own page, and doctor's advice to reinstall helps.
func TestWebFailuresAreContained(t *testing.T) {
	t.Parallel()
	n := newWebNode(t)
	page := n.content("/")
	n.reloadedBy("dpkg -i " + webFile(firstNative))
	const undivert = "dpkg-divert --remove --no-rename " + divertedModule
	for _, fault := range []struct{ script, finding string }{
		{"echo '1 1;' >>Web.pm", "cannot load it: syntax error"},
		{`echo 'warn "noise"; die "broken\n";' >>Web/Page.pm`, "cannot load it: broken"},
		{"rm Web/Command.pm", "cannot load it: Can't locate PVEHAGo/Web/Command.pm"},
		{`echo 'sub backend { die "broken\n" }' >>Web/Command.pm`, "cannot add the panels to the page: broken"},
		{"rm /usr/share/pve-manager/js/pve-ha-go.js", "pve-ha-go.js is missing"},
		{undivert + "; mv " + divertedModule + ".distrib " + divertedModule, "is not in place"},
	} {
		t.Log(fault.script)
		n.reloadedBy("cd /usr/share/perl5/PVEHAGo; " + fault.script + "; " + reloadDaemons)
		n.requireProxmoxWorks()
		require.Equal(t, page, n.content("/"))
		require.Contains(t, n.finding(), fault.finding)
		n.reloadedBy("dpkg -i " + webFile(firstNative))
		n.requireActive("observer")
	}

	t.Log("a worker from before a reload cannot replace the new record")
	n.reloadedBy(`perl -MPVE::Service::pveproxy -e 'system("` + reloadDaemons + `");
		PVEHAGo::Web::LoadStatus::reporter()->(page => "outdated");
		exec("cp", "/run/pve-ha-go-web/pveproxy", "/srv/record")' start`)
	require.Regexp(t, `^\d+ ok`, n.sh("cat /srv/record"))

	t.Log("the panels do not need the module that records their state")
	n.reloadedBy("echo 'sub {' >>/usr/share/perl5/PVEHAGo/Web/LoadStatus.pm; " + reloadDaemons)
	n.requireActive("observer")

	t.Log("a shim without its diversion is not mistaken for Proxmox's module")
	n.reloadedBy(undivert + "; dpkg -i " + webFile(firstNative))
	n.requireActive("observer")

	t.Log("a boot")
	n.Node("n1").PowerCut()
	require.NoError(t, n.Boot("n1"))
	n.sh("systemctl start pvedaemon pveproxy") // waits for them
	require.Empty(t, n.finding())
	require.Contains(t, n.content("/"), "pve-ha-go.js")
}

// Releases of pve-manager that change what the package relies on keep working, and doctor names the change.
func TestWebWithIncompatibleManager(t *testing.T) {
	t.Parallel()
	n := newWebNode(t)
	n.reloadedBy("dpkg -i " + webFile(firstNative))
	const rename = "cp API2/HAConfig.pm API2/HA.pm; sed -i s/HAConfig/HA/ API2.pm API2/HA.pm"
	for _, change := range []struct{ script, finding string }{
		{"sed -i s/get_index/render_index/ Service/pveproxy.pm", "has no function get_index"},
		{"sed -i 's/sub content/sub body/; s/->content/->body/' Service/pveproxy.pm", `object method "content"`},
		{"sed -i s/pvemanagerlib/bundle/ ../../pve-manager/index.html.tpl", "does not load pvemanagerlib.js"},
		{rename, "pvedaemon has not loaded it"},
		{rename + "; rm API2/HAConfig.pm", "no longer has the module"},
	} {
		t.Log(change.script)
		n.reloadedBy("dpkg -i " + n.managerRelease(change.script))
		n.requireProxmoxWorks()
		require.NotContains(t, n.content("/"), "pve-ha-go")
		require.Contains(t, n.finding(), change.finding)
	}

	const leftovers = "find /usr/share/perl5 -name 'HAConfig*'; dpkg-divert --list '*HAConfig*'"
	n.reloadedBy("dpkg --purge pve-ha-go-web")
	require.Empty(t, n.sh(leftovers))
	require.Contains(t, n.reloadedBy("dpkg -i "+webFile(firstNative)), "stays inactive")
	require.Empty(t, n.sh(leftovers))
	n.requireProxmoxWorks()
}

// interrupter takes the place of the commands that the maintainer scripts run. It kills the script
// before the command that the number in /srv/countdown selects.
const interrupter = `#!/bin/sh
if [ "$DPKG_MAINTSCRIPT_PACKAGE" = pve-ha-go-web ]; then
    left=$(cat /srv/countdown)
    echo $((left - 1)) >/srv/countdown
    [ "$left" != 0 ] || { kill -KILL $PPID; exit 1; }
fi
exec "/usr/bin/${0##*/}" "$@"
`

// Proxmox's API loads wherever a maintainer script is interrupted, and dpkg can go on in both directions.
func TestWebInterruptedInstallation(t *testing.T) {
	t.Parallel()
	n := newWebNode(t)
	require.NoError(t, os.WriteFile(n.Node("n1").Disk("/srv/interrupter"), []byte(interrupter), 0o755))
	n.sh("systemctl stop pvedaemon pveproxy; mkdir /srv/bin; for name in cp mv rm dpkg-divert dpkg-trigger; do ln -s ../interrupter /srv/bin/$name; done")
	install, purge := "dpkg -i "+webFile(firstNative), "dpkg --purge pve-ha-go-web"

	for _, operation := range []struct{ before, interrupted string }{{purge, install}, {install, install}, {install, purge}} {
		for _, next := range []string{install, purge} {
			for step := 0; ; step++ {
				n.sh(operation.before)
				out := n.sh(fmt.Sprintf("echo %d >/srv/countdown; PATH=/srv/bin:$PATH %s || echo INTERRUPTED", step, operation.interrupted))
				if !strings.Contains(out, "INTERRUPTED") {
					require.Greater(t, step, 3, "too few steps were interrupted")
					break
				}
				n.sh("pvesh get /cluster/ha")
				n.sh(next)
				if next == install {
					n.sh("pvesh get " + webRoutes)
					n.sh(purge)
				}
				n.requireRestored()
			}
		}
	}

	t.Log("an upgrade that fails while it is unpacked")
	n.sh(install)
	n.sh("head -c -2000 " + webFile(secondNative) + " >/srv/truncated.deb; ! dpkg -i /srv/truncated.deb")
	n.sh("pvesh get " + webRoutes)

	t.Log("an upgrade that is never configured")
	n.sh("dpkg --unpack " + webFile(secondNative) + "; pvesh get " + webRoutes + "; " + purge)
	n.requireRestored()

	t.Log("another package has diverted the module")
	n.sh("dpkg-divert --package other --rename " + divertedModule + "; echo other >" + divertedModule)
	const state = "md5sum " + divertedModule + "*; dpkg-divert --list; dpkg --audit"
	before := n.sh(state)
	require.Contains(t, n.sh("! "+install), "already diverted by other")
	require.Equal(t, before, n.sh(state))
}
