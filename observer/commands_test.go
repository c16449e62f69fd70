package observer

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pveha/hactl"
	"pveha/hactl/doctor"
	"pveha/internal/ha"
	"pveha/internal/platform"
)

func TestMain(m *testing.M) {
	hactl.UseObserver()
	os.Exit(m.Run())
}

// perlCommands are those of ha-manager in pve-ha-manager 5.2.8.
var perlCommands = strings.Fields("add config crm-command groupadd groupconfig groupremove groupset migrate relocate remove rules set status")

// adviceSources returns the source files whose texts the borrowed commands print.
func adviceSources(t *testing.T) []string {
	patterns := []string{
		"hactl/doctor/*", "hactl/snapshot/*", "hactl/whatif/*", "hactl/internal/metrics/*", "hactl/internal/cli/*",
		"crm/feasible/*", "crm/rationale/*", "internal/ha/*", "packaging/switchover/verdicts",
	}
	for _, command := range []string{"doctor", "simulate", "explain", "history", "metrics", "status"} { // lint is with doctor
		patterns = append(patterns, "hactl/internal/commands/"+command+"*")
	}
	var files []string
	for _, pattern := range patterns {
		found, err := filepath.Glob("../" + pattern + ".go")
		require.NoError(t, err)
		require.NotEmpty(t, found, pattern)
		files = append(files, found...)
	}
	return slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") })
}

// Every quoted command in the sources of the borrowed commands is one that the node has, or says where it is.
func TestAdviceNamesCommandsOfTheNode(t *testing.T) {
	quoted := regexp.MustCompile(`'(ha-manager|pve-ha-switch|pve-ha-observer) ([a-z-]+)[^'\n]*'( \(on a node with pve-ha-go\))?`)
	commands := map[string][]string{"ha-manager": perlCommands, "pve-ha-observer": append([]string{"report"}, Borrowed...)}
	count := 0
	check := func(source, text string) {
		for _, m := range quoted.FindAllStringSubmatch(text, -1) {
			assert.True(t, slices.Contains(commands[m[1]], m[2]) || m[3] != "", "%s: %s", source, m[0])
			count++
		}
	}
	for _, name := range adviceSources(t) {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		require.NoError(t, err)
		for node := range ast.Preorder(file) {
			literal, isLiteral := node.(*ast.BasicLit)
			if !isLiteral {
				continue
			}
			check(name, platform.Text(literal.Value))
		}
	}
	// Typed commands get their quotes only when they are rendered.
	for _, c := range doctor.Checks {
		check(c.Name, c.Advice.String())
	}
	for _, kind := range ha.WaitKinds {
		check(string(kind), kind.UntilAdminActs("n1").Remedy("n2").String())
	}
	require.Greater(t, count, 30)
}

func TestRunKnowsOnlyCommandsThatRead(t *testing.T) {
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
