package repocheck_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// supervisedPrograms are the main packages of the CRM and the LRM on both stores.
var supervisedPrograms = []string{"crm/cmd/pve-ha-crm", "lrm/cmd/pve-ha-lrm", "etcd/internal/daemons"}

// goroutineStarters are the library's ways to run a function in another goroutine.
var goroutineStarters = []string{
	"sync.WaitGroup", "time.AfterFunc", "context.AfterFunc", "runtime.AddCleanup", "runtime.SetFinalizer",
	"errgroup.Group", "errgroup.WithContext",
}

// 'make lint' runs this test, because golangci-lint cannot select packages by the programs that link them.
func TestGoroutinesAreSupervised(t *testing.T) {
	edges := importEdges(goSources(t))
	linked := slices.Clone(supervisedPrograms)
	for i := 0; i < len(linked); i++ {
		for _, dir := range edges[linked[i]] {
			if dir != "internal/supervise" && !slices.Contains(linked, dir) {
				linked = append(linked, dir)
			}
		}
	}
	require.Subset(t, linked, []string{"crm/fenceagent", "lrm/probe", "etcd/internal/unit"})
	for _, f := range repositoryFiles(t) {
		isProduct := strings.HasSuffix(f.path, ".go") && !strings.HasSuffix(f.path, "_test.go")
		if isProduct && slices.Contains(linked, path.Dir(f.path)) {
			report(t, unsupervised(t, f))
		}
	}
}

func unsupervised(t *testing.T, f file) (findings []string) {
	positions := token.NewFileSet()
	tree, err := parser.ParseFile(positions, f.path, f.data, 0)
	require.NoError(t, err)
	for node := range ast.Preorder(tree) {
		if startsGoroutine(node) {
			findings = append(findings, fmt.Sprintf("%s: a daemon links this package, so start goroutines with internal/supervise", positions.Position(node.Pos())))
		}
	}
	return findings
}

func startsGoroutine(node ast.Node) bool {
	switch node := node.(type) {
	case *ast.GoStmt:
		return true
	case *ast.SelectorExpr:
		pkg, isName := node.X.(*ast.Ident)
		return isName && slices.Contains(goroutineStarters, pkg.Name+"."+node.Sel.Name)
	}
	return false
}
