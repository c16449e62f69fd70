package platform

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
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

func TestTextExpandsOnlyParameters(t *testing.T) {
	const template = "{Guests} on {here} wait{ for ssh|}: see {/etc/pve/}%s or a guest {"
	early := NewError("{pmxcfs} is slow")
	assert.Equal(t, "Guests on {here} wait for ssh: see /etc/pve/{guest} or a guest {", Sprintf(template, "{guest}"))
	assert.EqualError(t, early, "pmxcfs is slow")

	useEtcd(t)
	assert.Equal(t, "Services on {here} wait: see {guest} or a guest {", Sprintf(template, "{guest}"))
	assert.EqualError(t, early, "etcd is slow")
	wrapped := Errorf("no {guest}: %w", fs.ErrNotExist)
	assert.EqualError(t, wrapped, "no service: file does not exist")
	assert.ErrorIs(t, wrapped, fs.ErrNotExist)
}

func TestCommand(t *testing.T) {
	const template = "{'ha-manager explain %s'}, {'ha-manager fence test'}, {a|b|c}, {d|e}"
	assert.Equal(t, "'ha-manager explain vm:100', 'ha-manager fence test', a, d", Sprintf(template, "vm:100"))

	UseObserver()
	t.Cleanup(func() { inObserver = false })
	assert.Equal(t, "'pve-ha-observer explain vm:100', 'ha-manager fence test' (on a node with pve-ha-go), c, d", Sprintf(template, "vm:100"))
	assert.Equal(t, "comment 'ha-manager doctor'", Sprintf("comment %s", "'ha-manager doctor'"), "an argument is not changed")
}

// etcdSources parses the packages of this repository that pve-ha-etcd links, except this one and
// the IPC client of pmxcfs, which it never calls.
func etcdSources(t *testing.T) map[string]*ast.File {
	files := map[string]*ast.File{}
	seen := map[string]bool{"internal/platform": true, "pmxcfsio/ipcc": true}
	for queue := []string{"etcd/cmd/pve-ha-etcd"}; len(queue) > 0; queue = queue[1:] {
		paths, err := filepath.Glob(filepath.Join("..", "..", queue[0], "*.go"))
		require.NoError(t, err)
		require.NotEmpty(t, paths, queue[0])
		for _, path := range paths {
			if strings.HasSuffix(path, "_test.go") {
				continue
			}
			files[path], err = parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
			require.NoError(t, err)
			for _, spec := range files[path].Imports {
				if dir, own := strings.CutPrefix(strings.Trim(spec.Path.Value, `"`), "pveha/"); own && !seen[dir] {
					seen[dir] = true
					queue = append(queue, dir)
				}
			}
		}
	}
	return files
}

// literal returns the value of a string literal, or of a sum of string literals.
func literal(n ast.Node) (text string, ok bool) {
	switch n := n.(type) {
	case *ast.BasicLit:
		text, err := strconv.Unquote(n.Value)
		return text, err == nil
	case *ast.BinaryExpr:
		left, leftOK := literal(n.X)
		right, rightOK := literal(n.Y)
		return left + right, leftOK && rightOK
	}
	return "", false
}

// The test reads the source, so it also covers the messages that no other test provokes.
func TestEtcdMessagesHaveNoProxmoxNoun(t *testing.T) {
	useEtcd(t)
	noun := regexp.MustCompile(`(?i)(^|[^\w/.-])(guests?|corosync|pmxcfs|the cluster file system|pvecm status)($|[^\w-])|/etc/pve\b($|[^-])|\b(vm|ct):\d`)
	for path, file := range etcdSources(t) {
		ast.Inspect(file, func(n ast.Node) bool {
			text, ok := literal(n)
			// A single word is a key or a name, and a text that starts with a comment is a file.
			if ok && strings.Contains(text, " ") && !strings.HasPrefix(text, "# ") {
				assert.NotRegexp(t, noun, Text(text), "%s: make the noun a parameter", path)
			}
			return !ok
		})
	}
}

// Templates in package-level tables are covered by the tests of the code that prints the tables.
func TestFunctionsExpandTheirTemplates(t *testing.T) {
	expanding := regexp.MustCompile(`^(platform\.\w+|remedy\.New|.*\.And|x\.addFinding(At)?)$`) // the methods add a finding of doctor
	for path, file := range etcdSources(t) {
		expanded := map[ast.Node]bool{}
		ast.Inspect(file, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.File:
				for _, decl := range n.Decls {
					_, expanded[decl] = decl.(*ast.GenDecl)
				}
			case *ast.CallExpr:
				for _, arg := range n.Args {
					if _, ok := literal(arg); ok {
						expanded[arg] = expanding.MatchString(types.ExprString(n.Fun))
						break
					}
				}
			}
			text, ok := literal(n)
			if ok && !expanded[n] {
				assert.Equal(t, Text(text), text, "%s: the template is not expanded", path)
			}
			return !ok && !expanded[n]
		})
	}
}
