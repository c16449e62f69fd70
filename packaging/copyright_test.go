package packaging

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// common runs a command with the functions of common.sh.
func common(t *testing.T, command string) (string, error) {
	t.Helper()
	require.FileExists(t, "common.sh") // so that Go's cached result depends on this file
	cmd := exec.Command("bash", "-euo", "pipefail", "-c", "cd .. && . packaging/common.sh && "+command)
	cmd.Env = append(os.Environ(), "MAINTAINER=Jane & Co <jane@example.org>", "NFPM=true", "SOURCE_DATE_EPOCH=1")
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestMaintainerSignsTheChangelog(t *testing.T) {
	text, err := common(t, "changelog other")
	require.NoError(t, err, text)
	entries := regexp.MustCompile(`(?m)^other \(`).FindAllString(text, -1)
	require.NotEmpty(t, entries)
	require.Len(t, regexp.MustCompile(`(?m)^ -- Jane & Co <jane@example\.org>  \w{3}, \d`).FindAllString(text, -1), len(entries))
}

// lintian checks that format only in source packages.
func TestCopyrightHasTheFormatThatItClaims(t *testing.T) {
	text, err := common(t, "modules . ./hactl/cmd/... | copyright")
	require.NoError(t, err, text)
	const more = `( .*\S\n)`
	paragraphs := strings.Split(strings.TrimSuffix(text, "\n"), "\n\n")
	last := len(paragraphs) - 1
	require.Regexp(t, `^Format: \S+\n([\w-]+: .*\n`+more+`*)*$`, paragraphs[0]+"\n")
	require.Regexp(t, `^Files: \*\nCopyright: .*\nLicense: AGPL-3.0-or-later$`, paragraphs[1])
	for _, module := range paragraphs[2:last] {
		require.Regexp(t, `^Files: \S+\nCopyright:\n`+more+`+License: \S+( and \S+)*\n`+more+`+$`, module+"\n")
	}
	require.Regexp(t, `^License: AGPL-3.0-or-later\n`+more+`+$`, paragraphs[last]+"\n")
	require.Regexp(t, `Files: go/src/\*\nCopyright:\n .*The Go Authors.*\nLicense: BSD-3-Clause\n`, text)

	text, err = common(t, "echo example.org/new docs | copyright")
	require.Error(t, err)
	require.Contains(t, text, "the license of example.org/new is not known")
}
