package wording

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func useEtcd(t *testing.T) {
	UseEtcd()
	t.Cleanup(func() { onEtcd = false })
}

func TestOnlyOurOwnWordsChange(t *testing.T) {
	const ours = "Guests wait: the guest's node has no /etc/pve/ha/rules.cfg (guest). See 'pvecm status'"
	assert.Equal(t, ours, Text(ours))
	useEtcd(t)
	assert.Equal(t, "Services wait: the service's node has no ha/rules.cfg (service). See 'pve-ha-etcd status'", Text(ours))
	for _, kept := range []string{
		"unit:qemu-guest-agent.service", "unit:guest.mount", "corosync.service", "guest-down", "/srv/guest", "guest@node1", "guest1", "guestähnlich",
		"node 'guest' is lost", "ha-manager add unit:a.service --comment 'for guests of the VM'", "upgrade pve-ha-go-etcd",
	} {
		assert.Equal(t, kept, Text(kept))
	}
}

// texts returns the strings in the source of the programs that are more than a word. Sums of strings count as one.
func texts(t *testing.T) map[string]string {
	found := map[string]string{}
	for _, room := range []string{"cfgparse", "crm", "etcd", "hactl", "internal", "lrm", "node", "watchdogmux"} {
		require.NoError(t, filepath.WalkDir(filepath.Join("..", "..", room), func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") || strings.HasSuffix(path, "wording.go") {
				return err
			}
			file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
			if err != nil {
				return err
			}
			ast.Inspect(file, func(n ast.Node) bool {
				text, whole := constant(n)
				if whole && strings.Contains(text, " ") {
					found[text] = path
				}
				return !whole
			})
			return nil
		}))
	}
	return found
}

func constant(n ast.Node) (text string, whole bool) {
	switch n := n.(type) {
	case *ast.BasicLit:
		text, err := strconv.Unquote(n.Value)
		return text, err == nil
	case *ast.BinaryExpr:
		left, first := constant(n.X)
		right, second := constant(n.Y)
		return left + right, first && second && n.Op == token.ADD
	}
	return "", false
}

// This covers each line that a daemon can log and each finding of doctor, also those that no test brings about.
func TestNoTextKeepsAWordOfProxmox(t *testing.T) {
	useEtcd(t)
	foreign := regexp.MustCompile(`(?i)(^|[^\w/.-])(guests?|corosync|pmxcfs)($|[^\w-])|/etc/pve\b($|[^-])|\b(vm|ct):\d`)
	all := texts(t)
	for text, file := range all {
		if strings.HasSuffix(file, "man.go") {
			text = Example(text)
		}
		assert.NotRegexp(t, foreign, Text(text), file)
	}
	for i := 0; i < len(phrases); i += 2 {
		used := phrases[i] == phrases[i+1]
		for text := range all {
			used = used || strings.Contains(text, phrases[i])
		}
		assert.True(t, used, "no text has %q", phrases[i])
	}
}
