package hactl

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/pmxcfsio"
	"pveha/testbed/kit/golden"
)

func utf8Locale(name string) string { return map[string]string{"LANG": "C.UTF-8"}[name] }

func TestAcceptingWarnings(t *testing.T) {
	m := soundLab()
	m.Files[pmxcfsio.ResourcesFile] = "vm: 100\n\tgroup old\n\nvm: 101\n\tgroup old\n"
	m.Files[pmxcfsio.RisksFile] = "# by hand\r\n"
	var session strings.Builder
	for _, call := range []string{
		"doctor", "risk accept group-names 100 --reason Later.", "doctor",
		"risk accept group-names --reason \x1b[2Jtest\u00a0guest", "doctor", "doctor --all --skip other-stack", "risk list", "risk list --output-format json",
		"risk accept group-names --reason again", "risk accept group-names node9 --reason x", "risk accept group-names vm:9 --reason x",
		"risk accept runs-twice 100 --reason x", "risk accept group-nams 100 --reason x", "risk accept group-names 100 --reason \u00a0",
		"risk remove group-names vm:101", "doctor", "risk remove group-names", "risk remove group-names",
	} {
		a := m.callIn(t.Context(), Stdio{Getenv: utf8Locale}, strings.Split(call, " ")...)
		fmt.Fprintf(&session, "$ ha-manager %+q\n%s[error]\n%s[exit %d]\n\n", call, a.stdout, a.stderr, a.exit)
	}
	golden.Golden(t, "testdata/risks.txt", []byte(session.String()))
	require.Equal(t, "# by hand\r\n", m.Files[pmxcfsio.RisksFile])
}
