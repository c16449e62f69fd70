package apt

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/hactl/drain"
	"pveha/hactl/drain/record"
	"pveha/testbed/kit/await"
)

// aptNode is node2, with the real apt and dpkg in a private root, and with a repository there.
type aptNode struct {
	Client
	t     *testing.T
	root  string
	index map[string]string // the repository's entry of each package
}

func newAptNode(t *testing.T) *aptNode {
	t.Helper()
	if _, err := exec.LookPath("apt-get"); err != nil {
		t.Skip("needs apt")
	}
	root := t.TempDir()
	files := map[string]string{
		"apt.conf": fmt.Sprintf(`Dir "%s"; APT::Sandbox::User "root";
DPkg::Options { "--root=%[1]s"; "--log=/dev/null"; "--force-not-root"; "--force-script-chrootless"; };`, root),
		"etc/apt/sources.list": "deb [trusted=yes] copy:" + root + "/repo ./\n",
		"bin/systemctl":        "#!/bin/sh\nexit 3",
		"bin/systemd-run": "#!/bin/sh\n" + `while [ "$1" != flock ]; do shift; done
setsid "$@" </dev/null >/dev/null 2>&1 &
echo $! >` + root + "/unit",
		"bin/uname": "#!/bin/sh\necho 6.14.11-10-pve",

		"boot/vmlinuz-6.14.11-10-pve": "", "var/lib/dpkg/status": "",
	}
	writeFiles(t, root, files)
	for _, dir := range strings.Fields(`repo run etc/apt/apt.conf.d etc/apt/preferences.d var/cache/apt/archives/partial var/lib/apt/lists/partial
		var/lib/dpkg/updates var/lib/dpkg/info var/log/apt`) {
		require.NoError(t, os.MkdirAll(filepath.Join(root, dir), 0o755))
	}
	t.Setenv("PATH", root+"/bin:"+os.Getenv("PATH")+":/usr/sbin:/sbin")
	t.Setenv("APT_CONFIG", root+"/apt.conf")
	t.Setenv("DPKG_ADMINDIR", root+"/var/lib/dpkg")
	n := &aptNode{t: t, root: root, index: map[string]string{}}
	n.Run = n.runInRoot
	return n
}

// ownPaths matches the paths that the scripts themselves use.
var ownPaths = regexp.MustCompile(`/(var/lib/pve-ha/|run/|etc/kernel/|boot )`)

func (n *aptNode) runInRoot(ctx context.Context, _ string, words []string, input io.Reader, _ time.Duration) (string, error) {
	cmd := exec.CommandContext(ctx, words[0])
	for _, word := range words[1:] {
		cmd.Args = append(cmd.Args, ownPaths.ReplaceAllString(word, n.root+"$0"))
	}
	cmd.Stdin = input
	out, err := cmd.Output()
	return string(out), err
}

func writeFiles(t *testing.T, root string, files map[string]string) {
	t.Helper()
	for name, content := range files {
		path := filepath.Join(root, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		require.NoError(t, os.WriteFile(path, []byte(content), 0o755))
	}
}

func (n *aptNode) sh(script string) string {
	n.t.Helper()
	cmd := exec.CommandContext(n.t.Context(), "sh", "-ec", script)
	cmd.Dir = n.root
	out, err := cmd.CombinedOutput()
	require.NoError(n.t, err, "%s", out)
	return string(out)
}

// deb is a package. Its configuration file /etc/NAME.conf has its version.
type deb struct{ name, version, relations, postinst string }

func (n *aptNode) publish(debs ...deb) {
	n.t.Helper()
	for _, d := range debs {
		file := d.name + "_" + d.version + ".deb"
		control := fmt.Sprintf("Package: %s\nVersion: %s\nArchitecture: all\nMaintainer: nobody\nDescription: test\n%s", d.name, d.version, d.relations)
		control = strings.TrimSpace(control) + "\n"
		writeFiles(n.t, filepath.Join(n.root, "source", file), map[string]string{
			"DEBIAN/control": control, "DEBIAN/conffiles": "/etc/" + d.name + ".conf\n", "DEBIAN/postinst": "#!/bin/sh\n" + d.postinst + "\n",
			"etc/" + d.name + ".conf": d.version,
		})
		n.sh("chmod -R 755 source; dpkg-deb -Znone --root-owner-group --build source/" + file + " repo/" + file)
		data, err := os.ReadFile(filepath.Join(n.root, "repo", file))
		require.NoError(n.t, err)
		n.index[d.name] = fmt.Sprintf("%sFilename: ./%s\nSize: %d\nSHA256: %x\n\n", control, file, len(data), sha256.Sum256(data))
	}
	var index strings.Builder
	for _, entry := range n.index {
		index.WriteString(entry)
	}
	writeFiles(n.t, n.root, map[string]string{"repo/Packages": index.String()})
}

func (n *aptNode) install(debs ...deb) {
	n.t.Helper()
	n.publish(debs...)
	n.sh("dpkg --root=" + n.root + " --log=/dev/null --force-not-root --force-script-chrootless --install repo/*.deb")
}

func (n *aptNode) updates() drain.Updates {
	n.t.Helper()
	updates, err := n.Updates(n.t.Context(), "node2", true)
	require.NoError(n.t, err)
	return updates
}

func (n *aptNode) begin(id string, packages []record.Package) {
	n.t.Helper()
	require.NoError(n.t, n.Upgrade(n.t.Context(), "node2", id, packages))
}

func (n *aptNode) progress(id string) drain.UpgradeProgress {
	n.t.Helper()
	progress, err := n.Progress(n.t.Context(), "node2", id)
	require.NoError(n.t, err)
	return progress
}

func (n *aptNode) awaitEnd(id string) drain.UpgradeProgress {
	n.t.Helper()
	await.True(n.t, "the end of the upgrade", func() bool { return n.progress(id).State != drain.UpgradeRunning })
	return n.progress(id)
}

func (n *aptNode) awaitOutput(id, text string) {
	n.t.Helper()
	await.True(n.t, text, func() bool { return strings.Contains(fmt.Sprint(n.progress(id).Output), text) })
	require.Equal(n.t, drain.UpgradeRunning, n.progress(id).State)
}

// lock takes a lock as apt does.
func (n *aptNode) lock(name string) io.Closer {
	n.t.Helper()
	file, err := os.Create(filepath.Join(n.root, name))
	require.NoError(n.t, err)
	require.NoError(n.t, syscall.FcntlFlock(file.Fd(), syscall.F_SETLK, &syscall.Flock_t{Type: syscall.F_WRLCK}))
	return file
}

func TestGoodUpgrade(t *testing.T) {
	n := newAptNode(t)
	n.install(deb{name: "qemu", version: "1"}, deb{name: "old", version: "1"}, deb{name: "held", version: "1"})
	n.sh("printf mine >etc/qemu.conf; apt-mark hold held")
	require.Equal(t, drain.Updates{Installed: map[string]string{"qemu": "1", "old": "1", "held": "1"}}, n.updates())

	n.publish(deb{name: "held", version: "2"}, deb{name: "new", version: "1~rc1"},
		deb{name: "qemu", version: "2+b1", relations: "Depends: new\nConflicts: old\nReplaces: old", postinst: "read answer || true"})
	stale, err := n.Updates(t.Context(), "node2", false)
	require.NoError(t, err)
	require.Empty(t, stale.Packages)
	packages := n.updates().Packages
	require.Equal(t, []record.Package{{Name: "new", To: "1~rc1"}, {Name: "old", From: "1"}, {Name: "qemu", From: "1", To: "2+b1"}}, packages)

	require.Equal(t, drain.UpgradeNotBegun, n.progress("a").State)
	lock := n.lock("var/lib/dpkg/lock-frontend")
	n.begin("a", packages)
	n.awaitOutput("a", "Waiting for cache lock")
	n.begin("a", packages)
	require.NoError(t, lock.Close())
	require.Equal(t, drain.UpgradeProgress{State: drain.UpgradeSucceeded, Log: "/var/lib/pve-ha/upgrades/a/log"}, n.awaitEnd("a"))
	require.Equal(t, drain.Updates{Installed: map[string]string{"qemu": "2+b1", "new": "1~rc1", "held": "1"}, NeedsReboot: true}, n.updates())
	require.Equal(t, "mine", n.sh("cat etc/qemu.conf"))

	n.publish(deb{name: "qemu", version: "3"})
	n.begin("a", n.updates().Packages)
	require.Equal(t, drain.UpgradeSucceeded, n.progress("a").State)
	require.Equal(t, "2+b1", n.updates().Installed["qemu"], "an ID is used once")
}

func TestUpgradeInstallsOnlyWhatWasChecked(t *testing.T) {
	n := newAptNode(t)
	n.install(deb{name: "qemu", version: "1"}, deb{name: "old", version: "1"})
	before := n.updates()
	n.publish(deb{name: "qemu", version: "2.1", relations: "Conflicts: old\nReplaces: old"})
	n.updates()
	for id, test := range map[string]struct {
		checked []record.Package
		want    string
	}{
		"version": {[]record.Package{{Name: "old", From: "1"}, {Name: "qemu", From: "1", To: "2"}}, "qemu 2.1"},
		"removal": {[]record.Package{{Name: "qemu", From: "1", To: "2.1"}}, "old (removed)"},
		"nothing": {nil, "old (removed)"},
	} {
		n.begin(id, test.checked)
		progress := n.awaitEnd(id)
		require.Equal(t, drain.UpgradeFailed, progress.State, id)
		require.Equal(t, "E: this is not among the updates that were checked: "+test.want, progress.Output[0])
	}
	after := n.updates()
	require.Equal(t, before.Installed, after.Installed)
	require.False(t, after.NeedsReboot)
}

func TestFailingPostinst(t *testing.T) {
	n := newAptNode(t)
	n.install(deb{name: "qemu", version: "1"})
	n.publish(deb{name: "qemu", version: "2", postinst: `printf '@@ result\n0\nno such module\033[0m\n' >&2; exit 1`})
	n.begin("a", n.updates().Packages)
	progress := n.awaitEnd("a")
	require.Equal(t, drain.UpgradeFailed, progress.State)
	require.Regexp(t, `no such module[^\033]*\ndpkg: error processing package qemu .*\n.*exit status 1$`, strings.Join(progress.Output, "\n"))
}

func TestInterruptedUpgrade(t *testing.T) {
	n := newAptNode(t)
	n.install(deb{name: "qemu", version: "1"})
	n.publish(deb{name: "qemu", version: "2", postinst: "echo building; until [ -e " + n.root + "/go-on ]; do sleep 0.1; done"})
	n.begin("a", n.updates().Packages)
	n.awaitOutput("a", "building")
	n.sh("kill -KILL -$(cat unit)")
	progress := n.awaitEnd("a")
	require.Equal(t, drain.UpgradeFailed, progress.State)
	require.Equal(t, []string{"building", "apt was interrupted"}, progress.Output)

	n.begin("b", nil)
	require.Contains(t, n.awaitEnd("b").Output[0], "dpkg --configure -a")
}

func TestRepositoryThatCannotBeRead(t *testing.T) {
	n := newAptNode(t)
	n.install(deb{name: "qemu", version: "1"})
	n.updates()
	n.sh("rm repo/Packages")
	_, err := n.Updates(t.Context(), "node2", true)
	require.ErrorContains(t, err, "cannot list the updates of node2: E: Failed to fetch copy:")
}

func TestRefreshWaitsForAnother(t *testing.T) {
	n := newAptNode(t)
	n.install(deb{name: "qemu", version: "1"})
	n.publish(deb{name: "qemu", version: "2"})
	lock := n.lock("var/lib/apt/lists/lock")
	defer lock.Close()
	writeFiles(t, n.root, map[string]string{"bin/sleep": "#!/bin/sh\nrm " + n.root + "/var/lib/apt/lists/lock"})
	require.Len(t, n.updates().Packages, 1)
}

func TestNeedForAReboot(t *testing.T) {
	const newer = "touch boot/vmlinuz-6.17.2-1-pve; "
	n := newAptNode(t)
	for change, want := range map[string]bool{
		"":                          false,
		"touch run/reboot-required": true,
		newer:                       true,
		"rm boot/*":                 true,
		newer + "uname -r >etc/kernel/proxmox-boot-pin":                                       false,
		"uname -r >etc/kernel/proxmox-boot-pin; echo 6.14.11-9-pve >etc/kernel/next-boot-pin": true,
	} {
		n.sh("mkdir -p etc/kernel; rm -f boot/* run/* etc/kernel/*; touch boot/vmlinuz-6.14.11-9-pve boot/vmlinuz-6.14.11-10-pve; " + change)
		updates, err := n.Updates(t.Context(), "node2", false)
		require.NoError(t, err)
		require.Equal(t, want, updates.NeedsReboot, change)
	}
}
