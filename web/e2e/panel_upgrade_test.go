//go:build e2e

package e2e

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
)

// offerUpdates installs version 1 of some packages, and gives the node a repository with version 2, whose postinst fails.
const offerUpdates = `mkdir -p /opt/updates /tmp/package/DEBIAN; cd /opt/updates
for name; do
	for version in 1 2; do
		printf 'Package: %s\nVersion: %s\nArchitecture: all\nMaintainer: nobody\nDescription: test\n' $name $version >/tmp/package/DEBIAN/control
		printf '#!/bin/sh\n[ %s = 1 ] || { echo "<b>no such module</b>"; exit 1; }\n' $version >/tmp/package/DEBIAN/postinst
		chmod -R 755 /tmp/package
		dpkg-deb --build /tmp/package $name.deb
		[ $version = 2 ] || dpkg --install $name.deb
	done
	cat /tmp/package/DEBIAN/control >>Packages
	printf 'Filename: ./%s.deb\nSize: %s\nSHA256: %s\n\n' $name $(stat -c %s $name.deb) $(sha256sum <$name.deb | cut -c 1-64) >>Packages
done
echo 'deb [trusted=yes] file:/opt/updates ./' >/etc/apt/sources.list
apt-get update`

func TestPanelsUpgradeTheCluster(t *testing.T) {
	t.Parallel()
	c := newDrainCluster(t)
	const route, slowLists = prefix + "/cluster/reboot", "/etc/apt/apt.conf.d/slow"
	for node, packages := range map[string]string{"node1": "qemu", "node2": "qemu", "node3": "qemu extra"} {
		c.run(node, "sh", "-ec", "set -- "+packages+"\n"+offerUpdates)
	}
	c.installFile("node3", slowLists, `APT::Update::Pre-Invoke { "sleep 25"; };`)
	for _, who := range []user{admin, adminToken} {
		requireRefusal(t, c.client(t, who).get(route, "upgrade=1"), http.StatusForbidden, "root@pam")
		requireRefusal(t, c.client(t, who).post(route, "upgrade=1"), http.StatusForbidden, "root@pam")
	}

	b := c.browser(t, root)
	b.selectDatacenter()
	b.open("hago-maintenance")
	b.await(rows("nodes", "node2"))
	b.click(button("Cluster"))
	b.click(button("Reboot node by node"))
	b.await(notice("good", "Nothing blocks this plan"))
	b.click(field("upgrade"))
	b.await(rows("packages", "qemu", "1", "2", "node2, node3, node1"))
	b.await(rows("packages", "extra", "node3"))
	b.await(notice("note", "node3: its package lists could not be fetched in time"))
	b.screenshot("upgrade-plan")
	c.run("node3", "rm", slowLists)
	b.click(action("Accept untried:node3"))
	b.await(notice("good", "Nothing blocks this plan"))
	b.fill(field("settle"), "20")
	b.submit()
	b.closeTask("TASK ERROR: the reboot of the cluster is halted")
	b.await(notice("critical", "halted").containing("<b>no such module</b>"))
	b.await(action("Resume"))
	b.screenshot("upgrade-halted")

	type pkg struct{ Name, From, To string }
	type updated struct {
		Node     string
		Packages []pkg
	}
	type run struct {
		Phase   string
		Upgrade bool
		Settle  int
		Updated []updated
	}
	want := run{Phase: "upgrade", Upgrade: true, Settle: 20, Updated: []updated{{"node2", []pkg{{"qemu", "1", "2"}}}}}
	require.Equal(t, want, decode[struct{ Run run }](t, c.client(t, auditor).get(prefix+"/drain")).Run)

	requireRefusal(t, c.client(t, admin).put(route), http.StatusForbidden, "root@pam")
	c.run("node2", "dpkg", "--purge", "qemu")
	b = c.browser(t, admin)
	b.selectDatacenter()
	b.open("hago-maintenance")
	b.await(notice("critical", "Only root@pam can"))
	require.False(t, b.visible(action("Resume")))
	b.click(action("Cancel"))
	b.submit()
	b.closeTask("TASK OK")
	require.Empty(t, c.reboots())

	b.click(button("Cluster"))
	b.click(button("Reboot node by node"))
	b.await(dialog.containing("Only root@pam can install them"))
}
