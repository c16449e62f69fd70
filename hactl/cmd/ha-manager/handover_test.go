package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/release"
)

// Stand-ins for the two programs of dpkg. As those of dpkg 1.21, the first prints the version
// without a line feed, and fails for an unknown package. The second answers by its status alone.
const (
	dpkgQuery = `[ "$*" = '--show --showformat=${Version} pve-ha-manager' ] || exit 2
echo asked >> "$0.log"
[ -n "$INSTALLED" ] || { echo "dpkg-query: no packages found matching pve-ha-manager" >&2; exit 1; }
printf %s "$INSTALLED"`
	dpkg = `[ "$1 $3" = '--compare-versions gt' ] || exit 2
[ "$2" != "$4" ] && printf '%s\n' "$4" "$2" | sort -V -C`
)

func script(t *testing.T, path, text string) {
	t.Helper()
	require.NoError(t, os.RemoveAll(path))
	require.NoError(t, os.WriteFile(path, []byte("#!/bin/sh\n"+text+"\n"), 0o755))
}

type result struct {
	stdout, stderr string
	exit           int
}

func TestHandOver(t *testing.T) {
	m := build(t)
	tools := t.TempDir()
	script(t, filepath.Join(tools, "dpkg-query"), dpkgQuery)
	script(t, filepath.Join(tools, "dpkg"), dpkg)
	call := func(installed string, args ...string) result {
		var stdout, stderr strings.Builder
		cmd := exec.CommandContext(t.Context(), m.program, args...)
		cmd.Env = []string{"PATH=" + tools + ":" + os.Getenv("PATH"), "INSTALLED=" + installed}
		cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader("typed\n"), &stdout, &stderr
		_ = cmd.Run() // its status is in the result
		return result{stdout.String(), stderr.String(), cmd.ProcessState.ExitCode()}
	}
	unknown := []string{"migrate", "vm:100", "node2", "--reason", "a 'b' $c\n\xff", ""}
	refused := call("5.9", unknown...) // there is no Perl program yet
	require.Equal(t, 255, refused.exit)

	script(t, m.perl, `printf '[%s]' "$@"; cat; echo "of $INSTALLED" >&2; exit 17`)
	require.Equal(t, call("", "config"), call("5.9", "config"))
	require.NoFileExists(t, filepath.Join(tools, "dpkg-query.log"), "a known call asks nothing")
	for _, newer := range []string{"5.9", "5.10.0", release.Equal + "+fix1"} {
		require.Equal(t, result{"[migrate][vm:100][node2][--reason][a 'b' $c\n\xff][]typed\n", "of " + newer + "\n", 17}, call(newer, unknown...))
	}
	for _, other := range []string{release.Equal, "5.2.5", "4.0.7", ""} {
		require.Equal(t, refused, call(other, unknown...), other)
	}
	require.Equal(t, refused.stderr+"pve-ha-manager 5.9 is installed and may know more, but a call with '--wait' is not handed to it; its command is "+m.perl+"\n",
		call("5.9", append(unknown, "--wait")...).stderr)

	require.NoError(t, os.Chmod(m.perl, 0o644))
	require.Equal(t, result{"", refused.stderr + "pve-ha-manager 5.9 is installed and may know more, but " + m.perl + " cannot be run: permission denied\n", 255},
		call("5.9", unknown...))

	script(t, m.perl, `'`+m.program+`' "$@"`)
	require.Equal(t, refused, call("5.9", unknown...), "a script that calls ours")
	require.NoError(t, os.Remove(m.perl))
	require.NoError(t, os.Symlink(m.program, m.perl))
	require.Equal(t, refused, call("5.9", unknown...), "a link to ours")
	require.NoFileExists(t, filepath.Join(m.root, "ha", "crm_commands"))
}
