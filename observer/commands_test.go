package observer

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl"
)

// perlCommands are those of ha-manager in pve-ha-manager 5.2.8.
var perlCommands = strings.Fields("add config crm-command groupadd groupconfig groupremove groupset migrate relocate remove rules set status")

// Every quoted command in the sources of the borrowed commands is one that the node has, or says where it is.
func TestAdviceNamesCommandsOfTheNode(t *testing.T) {
	quoted, count := regexp.MustCompile(`'(ha-manager|pve-ha-switch|pve-ha-observer) ([a-z-]+)[^'\n]*'( \(on a node with pve-ha-go\))?`), 0
	for _, dir := range []string{"doctor", "whatif", "internal", "../packaging/switchover"} {
		require.NoError(t, filepath.WalkDir("../hactl/"+dir, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
				return err
			}
			source, err := os.ReadFile(name)
			for _, m := range quoted.FindAllStringSubmatch(Reword(string(source)), -1) {
				has := map[string][]string{"ha-manager": perlCommands, "pve-ha-observer": append([]string{"report"}, Borrowed...)}[m[1]]
				require.True(t, slices.Contains(has, m[2]) || m[3] != "", "%s: %s", name, m[0])
				count++
			}
			return err
		}))
	}
	require.Greater(t, count, 30)
}

func TestOnlyCommandsThatReadAreKnown(t *testing.T) {
	run := func(call string) (status int, out, problems string) {
		var stdout, stderr strings.Builder
		status = Node{Name: "n1", Root: t.TempDir(), Dir: t.TempDir()}.Run(t.Context(), hactl.Stdio{Out: &stdout, Err: &stderr}, strings.Fields(call))
		return status, stdout.String(), stderr.String()
	}
	for _, call := range []string{"", "add vm:100", "migrate vm:100 n2", "watchdog drill", "fence test", "risk accept one-link", "doc", "report --all"} {
		status, _, problems := run(call)
		require.Equal(t, exitUsage, status, call)
		require.Contains(t, problems, Usage, call)
	}
	for _, call := range []string{"help", "--help", "report --help", "help report"} {
		status, out, _ := run(call)
		require.Zero(t, status, call)
		require.Equal(t, Usage, out, call)
	}
}
