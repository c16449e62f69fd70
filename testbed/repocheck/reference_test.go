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

func TestReferenceSharesNoDecision(t *testing.T) {
	checked := 0
	for _, f := range repositoryFiles(t) {
		if pattern(referenceDir+"/...").matches(path.Dir(f.path)) && path.Ext(f.path) == ".go" && !strings.HasSuffix(f.path, "_test.go") {
			report(t, checkShared(t, f))
			checked++
		}
	}
	require.NotZero(t, checked)
}

// checkShared finds what a file of the reference uses of the product without leave.
func checkShared(t *testing.T, f file) (findings []string) {
	t.Helper()
	tree, err := parser.ParseFile(token.NewFileSet(), f.path, f.data, 0)
	require.NoError(t, err)
	dirs := map[string]string{} // by the name in this file
	for _, imp := range tree.Imports {
		dir, native := own(strings.Trim(imp.Path.Value, `"`))
		if !native || matchesAny(sharedWithReference, dir) {
			continue
		}
		if imp.Name != nil {
			findings = append(findings, fmt.Sprintf("%s imports %s under another name", f.path, dir))
		}
		dirs[path.Base(dir)] = dir
	}
	for node := range ast.Preorder(tree) {
		sel, ok := node.(*ast.SelectorExpr)
		if !ok {
			continue
		}
		if x, ok := sel.X.(*ast.Ident); ok && dirs[x.Name] != "" && !slices.Contains(valuesOfEnvironments[dirs[x.Name]], sel.Sel.Name) {
			findings = append(findings, fmt.Sprintf("%s uses %s of %s: the reference makes its own decisions", f.path, sel.Sel.Name, dirs[x.Name]))
		}
	}
	return findings
}
