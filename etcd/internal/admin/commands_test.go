package admin_test

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pveha/etcd/internal/admin"
	"pveha/hactl/cmdline"
)

func TestWrongCallsChangeNothing(t *testing.T) {
	m := newMachine(t, "a")
	m.refuses("USAGE")
	m.refuses("no command 'lea'", "lea")
	m.refuses("either a token", "join")
	m.refuses("not enough arguments", "cat")
	m.refuses("--name: ", "init", "--name", "a b")
	m.refuses("--quota: ", "init", "--quota", "much")
	m.refuses("need 'endpoints'", "init", "--prefix", "/x/")
	for _, command := range []string{"status", "token", "leave", "ls", "member", "attend"} {
		m.refuses("run 'pve-ha-etcd init' or", command)
	}
	m.Root = false
	m.refuses("only root", "init")
	assert.Empty(t, m.calls)
	assert.Empty(t, m.files())
}

func TestHelpAndManualHaveEverything(t *testing.T) {
	m := newMachine(t, "a")
	m.Root = false
	manual, err := os.ReadFile("../../packaging/man/pve-ha-etcd.8")
	require.NoError(t, err)
	all := m.must("--help")
	for _, c := range admin.Program().Commands {
		assert.Regexp(t, `\n\.B[IR]? `+c.Words+`\s`, string(manual))
		help := m.must("help", c.Words)
		all += "\n" + help
		for _, o := range c.Options {
			if len(c.Args) == 0 || c.Args[0] != o.Name {
				assert.Contains(t, help, "--"+o.Name)
				assert.Contains(t, string(manual), cmdline.Roff("--"+o.Name))
			}
		}
	}
	for line := range strings.SplitSeq(all, "\n") {
		assert.LessOrEqual(t, len(line), 80, line)
	}
}
