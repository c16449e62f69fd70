//go:build deb

package packaging

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/hactl/doctor"
)

const (
	divertedModule = "/usr/share/perl5/PVE/API2/HAConfig.pm"
	webRoutes      = "/cluster/ha/pve-ha-go"
	reloadDaemons  = "systemctl reload pvedaemon pveproxy"
)

func webFile(version string) string {
	return fmt.Sprintf("%s/pve-ha-go-web_%s_all.deb", debsInside, version)
}

// webNode is a cluster of one node with a guest, the stand-in for pve-manager and the observer.
type webNode struct {
	*cluster
	releases int // the number of releases of pve-manager that were built
}

func newWebNode(t *testing.T) *webNode {
	t.Helper()
	n := &webNode{cluster: newCluster(t, []string{"n1"}, map[string]string{"vm:101": "n1"})}
	n.sh("dpkg -i " + n.managerRelease("") + " " + observerFile())
	return n
}

func (n *webNode) sh(script string) string {
	n.t.Helper()
	return n.run("n1", "sh", "-ec", "exec 2>&1\n"+script)
}

// managerRelease builds the next release of the stand-in for pve-manager, and returns its path.
// The script changes it, starting in the directory of its Perl modules.
func (n *webNode) managerRelease(script string) string {
	n.t.Helper()
	n.releases++
	version := fmt.Sprint("9.3.", n.releases)
	tree := "/srv/pve-manager_" + version
	outside := n.Node("n1").Disk(tree)
	require.NoError(n.t, os.CopyFS(outside, os.DirFS("../web/testdata/pve-manager")))
	for _, name := range []string{"control", "triggers", "postinst"} {
		require.NoError(n.t, fill(filepath.Join(outside, "DEBIAN", name), filepath.Join("testdata", "manager", name), version))
	}
	// The files of a Debian package have the date of its release.
	released := time.Date(2026, time.January, n.releases, 0, 0, 0, 0, time.UTC)
	n.sh(fmt.Sprintf("cd %s/usr/share/perl5/PVE\n%s\nSOURCE_DATE_EPOCH=%d dpkg-deb -Znone --build %[1]s", tree, script, released.Unix()))
	return tree + ".deb"
}

// workers returns the process IDs of the children of a daemon.
func (n *webNode) workers(daemon string) []string {
	return strings.Fields(n.sh(`grep -lsx "PPid:.$(systemctl show -p MainPID --value ` + daemon + `)" /proc/[0-9]*/status | cut -d/ -f3`))
}

// reloadedBy runs a script that must reload both daemons, and waits until their old workers are gone.
func (n *webNode) reloadedBy(script string) string {
	n.t.Helper()
	before := map[string][]string{"pvedaemon": n.workers("pvedaemon"), "pveproxy": n.workers("pveproxy")}
	out := n.sh(script)
	for daemon, old := range before {
		n.eventually("the reload of "+daemon+" by "+script, func() (bool, error) {
			now := n.workers(daemon)
			return len(now) > 0 && !slices.ContainsFunc(now, func(pid string) bool { return slices.Contains(old, pid) }), nil
		})
	}
	return out
}

// get requests a path from pveproxy as an auditor, and returns the status and the body.
func (n *webNode) get(path string) (status, body string) {
	n.t.Helper()
	const client = `my $r = HTTP::Tiny->new->get("http://127.0.0.1:8006$ARGV[0]",
		{ headers => { Cookie => 'PVEAuthCookie=PVE:auditor@pve:ticket' } }); print "$r->{status} $r->{content}"`
	status, body, _ = strings.Cut(n.run("n1", "perl", "-MHTTP::Tiny", "-e", client, path), " ")
	return status, body
}

func (n *webNode) content(path string) string {
	n.t.Helper()
	status, body := n.get(path)
	require.Equal(n.t, "200", status, "%s: %s", path, body)
	return body
}

// finding returns what the installed doctor says about pve-ha-go-web, or "".
func (n *webNode) finding() string {
	n.t.Helper()
	out := n.sh("$(command -v pve-ha-observer || echo /usr/libexec/pveha/ha-manager) doctor --json 2>/dev/null || true")
	var report doctor.Report
	require.NoError(n.t, json.Unmarshal([]byte(out), &report), out)
	for _, f := range report.Findings {
		if f.Check == "web-not-loaded" {
			return f.Text
		}
	}
	return ""
}

// requireProxmoxWorks checks the page and the API. pvesh must print nothing but its answer.
func (n *webNode) requireProxmoxWorks() {
	n.t.Helper()
	require.Contains(n.t, n.content("/"), "</html>")
	require.Contains(n.t, n.content("/api2/json/cluster/ha"), "resources")
	out := n.sh("pvesh get /cluster/ha --output-format json")
	require.True(n.t, json.Valid([]byte(out)), out)
	require.Empty(n.t, n.sh("perl -we 'require PVE::API2'"), "a program that loads the API at run time")
}

func (n *webNode) requireActive(backend string) {
	n.t.Helper()
	n.requireProxmoxWorks()
	require.Regexp(n.t, `(?s)pvemanagerlib\.js.*pve-ha-go\.css.*pve-ha-go\.js\?ver=\d+" data-backend="`+backend+`"`, n.content("/"))
	require.Contains(n.t, n.content("/api2/json"+webRoutes+"/status"), `"quorate"`)
	require.Empty(n.t, n.finding())
	require.Empty(n.t, n.sh("dpkg --verify pve-manager"))
}

// requireRestored checks that pve-manager has its module back, with nothing left beside it.
func (n *webNode) requireRestored() {
	n.t.Helper()
	require.Empty(n.t, n.sh("dpkg --verify pve-manager; dpkg-divert --list '*HAConfig*'"))
	require.Equal(n.t, divertedModule+"\n", n.sh("ls "+divertedModule+"*"))
}
