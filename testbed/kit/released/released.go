// Package released is the test kit for the two promises to users: a program that was
// written against a release keeps working, and what a release stored opens whole.
//
// testdata has a directory for each release, which README.md describes.
// Records are as the code of that release writes them; settings, calls and requests were
// accepted by it. Nothing in these directories is ever changed, and -update does not touch them.
// The tests are in the packages that read the data, in files named released_test.go.
//
// The private keys and the tokens in v3/etcd and v4/etcd belong to clusters on loopback that exist only
// in tests. The passwords in v6/fence-devices are invented.
package released

import (
	"embed"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

//go:embed testdata
var data embed.FS

// each runs a subtest for every file, or every directory, that matches the pattern in any version.
func each(t *testing.T, pattern string, dirs bool, test func(t *testing.T, name string)) {
	t.Helper()
	names, err := fs.Glob(data, path.Join("testdata", "*", pattern))
	require.NoError(t, err)
	names = slices.DeleteFunc(names, func(name string) bool {
		info, err := fs.Stat(data, name)
		return err == nil && info.IsDir() != dirs
	})
	require.NotEmpty(t, names, "no release has %s", pattern)
	for _, name := range names {
		t.Run(strings.TrimPrefix(name, "testdata/"), func(t *testing.T) { test(t, name) })
	}
}

// Files runs a subtest with each file that matches the pattern.
func Files(t *testing.T, pattern string, test func(t *testing.T, stored []byte)) {
	t.Helper()
	each(t, pattern, false, func(t *testing.T, name string) {
		stored, err := data.ReadFile(name)
		require.NoError(t, err)
		test(t, stored)
	})
}

// Dirs runs a subtest with a copy of each directory that matches the pattern.
func Dirs(t *testing.T, pattern string, test func(t *testing.T, dir string)) {
	t.Helper()
	each(t, pattern, true, func(t *testing.T, name string) {
		files, err := fs.Sub(data, name)
		require.NoError(t, err)
		dir := t.TempDir()
		require.NoError(t, os.CopyFS(dir, files))
		test(t, dir)
	})
}

// Lines returns the lines of a text that are neither empty nor comments.
func Lines(text []byte) []string {
	return slices.DeleteFunc(strings.Split(string(text), "\n"), func(line string) bool { return line == "" || line[0] == '#' })
}

// recordVariable is the environment variable with the absolute path of the directory of a new
// release. Offered writes today's lists there, in place of any that it already has.
const recordVariable = "PVEHA_RELEASE"

// Corrected is a line of a release that was a wrong result, and the line that has to be there in its place.
type Corrected struct{ Was, Is string }

// Offered fails the test for each line in a release's list that today's list lacks.
func Offered(t *testing.T, list string, today []string, corrected ...Corrected) {
	t.Helper()
	dir := os.Getenv(recordVariable)
	if dir != "" {
		text := strings.Join(slices.Compact(slices.Sorted(slices.Values(today))), "\n") + "\n"
		require.NoError(t, os.WriteFile(filepath.Join(dir, list), []byte(text), 0o644))
		if earlier, _ := fs.Glob(data, path.Join("testdata", "*", list)); earlier == nil { // the pattern is valid
			return
		}
	}
	each(t, list, false, func(t *testing.T, name string) {
		if isReplaced := dir != "" && path.Base(path.Dir(name)) == filepath.Base(dir); isReplaced {
			return
		}
		stored, err := data.ReadFile(name)
		require.NoError(t, err)
		then := Lines(stored)
		for _, c := range corrected {
			if i := slices.Index(then, c.Was); i >= 0 {
				then[i] = c.Is
			}
		}
		for _, line := range missing(then, today) {
			t.Errorf("was released, and is gone or has changed: %s", line)
		}
	})
}

// missing returns the lines that are not among today's.
func missing(then, today []string) []string {
	return slices.DeleteFunc(slices.Clone(then), func(line string) bool { return slices.Contains(today, line) })
}
