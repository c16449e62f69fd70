package drift

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/release"
	"pveha/testbed/kit/corpus"
)

const rules = "node-affinity: a\n\tnodes node1\n\tresources vm:101\n"

// write creates a file of a checkout.
func write(t *testing.T, dir, name, text string) {
	t.Helper()
	path := filepath.Join(dir, name)
	require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
}

// writeScenario creates a scenario from a recording, with a changed log.
func writeScenario(t *testing.T, dir, name string, edit func(log string) string) {
	t.Helper()
	for file, data := range recording(t).Files {
		text := string(data)
		if file == "log.expect" {
			text = edit(text)
		}
		write(t, dir, "src/test/"+name+"/"+file, text)
	}
}

func recording(t *testing.T) corpus.Case {
	t.Helper()
	all, err := filepath.Glob("../../testdata/replay/*.txtar")
	require.NoError(t, err)
	require.NotEmpty(t, all)
	c, err := corpus.Load(all[0])
	require.NoError(t, err)
	return c
}

func same(log string) string { return log }

// older creates a checkout of the release that we are equal to.
func older(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	write(t, dir, "debian/changelog", "pve-ha-manager ("+release.Equal+") trixie; urgency=medium\n\n  * old\n")
	write(t, dir, "debian/pve-ha-manager.install", strings.Join(release.Files, "\n")+"\n")
	write(t, dir, "src/PVE/HA/Manager.pm", "1;\n")
	write(t, dir, "src/PVE/HA/Gone.pm", "1;\n")
	write(t, dir, ".git/HEAD", "x\n")
	writeScenario(t, dir, "test-one", same)
	writeScenario(t, dir, "test-two", same)
	for name, config := range map[string]string{"rules_cfgs/a.cfg": rules, "fence_cfgs/a.cfg": "connect f node=node1\n"} {
		want, err := published[filepath.Dir(name)].print(name, []byte(config))
		require.NoError(t, err)
		write(t, dir, "src/test/"+name, config)
		write(t, dir, "src/test/"+name+".expect", want)
	}
	return dir
}

func compare(t *testing.T, was index, dir string) (same bool, text string) {
	t.Helper()
	c, err := read(dir)
	require.NoError(t, err)
	var out bytes.Buffer
	same = c.report(was, &out)
	return same, out.String()
}

func TestNextRelease(t *testing.T) {
	dir := older(t)
	was, err := read(dir)
	require.NoError(t, err)
	equal, text := compare(t, was.items, dir)
	require.True(t, equal, text)
	require.Equal(t, "This is pve-ha-manager "+release.Equal+". pve-ha-go equals "+release.Equal+", as compared in "+release.Compared+
		".\n\n4 published tests are equal, 0 differ\n", text)

	write(t, dir, "debian/changelog", "pve-ha-manager (99.0.0) forky; urgency=medium\n\n  * new\n\n"+
		"pve-ha-manager ("+release.Equal+") trixie; urgency=medium\n\n  * old\n")
	write(t, dir, "debian/pve-ha-manager.install", "/usr/sbin/pve-ha-crm\n/usr/share/perl5/PVE/HA/New.pm\n")
	write(t, dir, "src/PVE/HA/New.pm", "1;\n")
	write(t, dir, "src/PVE/HA/Manager.pm", "2;\n")
	require.NoError(t, os.Remove(dir+"/src/PVE/HA/Gone.pm"))
	require.NoError(t, os.RemoveAll(dir+"/src/test/test-two"))
	writeScenario(t, dir, "test-new", same)
	writeScenario(t, dir, "test-one", func(log string) string { return strings.Replace(log, "got lock", "GOT lock", 1) })
	write(t, dir, "src/test/test-new/log", "of a run")
	write(t, dir, "src/test/rules_cfgs/a.cfg", rules+"\taffinity sideways\n")
	equal, text = compare(t, was.items, dir)
	require.False(t, equal)
	head, rest, found := strings.Cut(text, "\ndiff ")
	require.True(t, found, text)
	require.Equal(t, `This is pve-ha-manager 99.0.0. pve-ha-go equals `+release.Equal+`, as compared in `+release.Compared+`.

pve-ha-manager (99.0.0) forky; urgency=medium

  * new

Sources that are not as they were:
  changed  debian/pve-ha-manager.install
  changed  src/PVE/HA/Manager.pm
  gone     src/PVE/HA/Gone.pm
  new      src/PVE/HA/New.pm

Its package has new files, and beside it pve-ha-switch keeps the Perl stack:
  /usr/share/perl5/PVE/HA/New.pm
`, head)
	require.Contains(t, rest, "-info     20    node1/crm: GOT lock")
	_, table, found := strings.Cut(rest, "\nPublished tests that are new, or differ:\n")
	require.True(t, found, text)
	require.Equal(t, `           gone      scenario test-two
  differs  changed   rules a
  differs  changed   scenario test-one
  equal    new       scenario test-new

2 published tests are equal, 2 differ
`, table)
}

func TestDirectoriesThatAreNoCheckout(t *testing.T) {
	dir := t.TempDir()
	_, err := Check(dir, &bytes.Buffer{})
	require.ErrorContains(t, err, "no scenario in "+dir)
	require.ErrorContains(t, Index(dir+"/gone", &bytes.Buffer{}), "no such file")
	write(t, dir, "debian/changelog", "pve-storage (9.2.6) trixie; urgency=medium\n")
	_, err = Check(dir, &bytes.Buffer{})
	require.ErrorContains(t, err, "debian/changelog is not that of pve-ha-manager")
}

func TestCheckoutOfAPackageThatRunsTheCommand(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "debian/changelog", "pve-manager (9.9.1) trixie; urgency=medium\n")
	_, err := Check(dir, &bytes.Buffer{})
	require.ErrorContains(t, err, "no call of ha-manager in "+dir)

	check := func() (bool, string) {
		var out bytes.Buffer
		same, err := Check(dir, &out)
		require.NoError(t, err)
		return same, out.String()
	}
	write(t, dir, "PVE/Report.pm", "my $init_report_cmds = sub {\n    ['date', 'ha-manager status'];\n};\n")
	same, text := check()
	require.True(t, same)
	require.Equal(t, "This is pve-manager 9.9.1.\n\n1 calls of ha-manager are known, 0 are new\n", text)

	write(t, dir, "PVE/Drain.pm", "sub drain {\n    run(['ha-manager', 'drain', $node, '\x1b']);\n}\n")
	same, text = check()
	require.False(t, same)
	require.Equal(t, `This is pve-manager 9.9.1.

Calls that are new:
  PVE/Drain.pm:2 drain: ha-manager drain * \x1b

1 calls of ha-manager are known, 1 are new
`, text)
}

// The saved list can be read and written without changes.
func TestKnownList(t *testing.T) {
	var out bytes.Buffer
	require.NoError(t, known().write(&out))
	require.Equal(t, knownText, out.String())
}
