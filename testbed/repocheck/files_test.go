package repocheck_test

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"slices"
	"strconv"
	"strings"
)

// source is the information about a Go file that the checks need.
type source struct {
	path      string // from the root, with slashes
	imports   []string
	functions []function
	waits     []wait
}

// wait is a use of real time in a test.
type wait struct {
	line int
	call string
}

type function struct{ name string }

func (s source) dir() string { return path.Dir(s.path) }
func (s source) test() bool  { return strings.HasSuffix(s.path, "_test.go") }

func parseSource(name string, data []byte) (source, error) {
	fset := token.NewFileSet()
	tree, err := parser.ParseFile(fset, name, data, parser.ParseComments)
	if err != nil {
		return source{}, err
	}
	s := source{path: name}
	for _, imp := range tree.Imports {
		importPath, err := strconv.Unquote(imp.Path.Value)
		if err != nil {
			return source{}, fmt.Errorf("%s: import %s: %w", name, imp.Path.Value, err)
		}
		s.imports = append(s.imports, importPath)
	}
	for _, decl := range tree.Decls {
		if f, ok := decl.(*ast.FuncDecl); ok {
			s.functions = append(s.functions, function{name: f.Name.Name})
		}
	}
	if s.test() && !slices.Contains(s.imports, "testing/synctest") { // with synctest, time is simulated
		s.waits = findWaits(fset, tree)
	}
	return s, nil
}

// findWaits finds assertions that poll, and assertions about how long something took.
func findWaits(fset *token.FileSet, tree *ast.File) (waits []wait) {
	name := func(n ast.Node) (of, method string) {
		if call, ok := n.(*ast.CallExpr); ok {
			if f, ok := call.Fun.(*ast.SelectorExpr); ok {
				if x, ok := f.X.(*ast.Ident); ok {
					return x.Name, f.Sel.Name
				}
			}
		}
		return "", ""
	}
	ast.Inspect(tree, func(n ast.Node) bool {
		of, assertion := name(n)
		if of != "require" && of != "assert" {
			return true
		}
		found := func(call string) { waits = append(waits, wait{fset.Position(n.Pos()).Line, call}) }
		if strings.HasPrefix(assertion, "Eventually") || assertion == "Never" {
			found(of + "." + assertion)
		}
		ast.Inspect(n, func(n ast.Node) bool {
			if of, function := name(n); of == "time" && (function == "Since" || function == "Until") {
				found("time." + function)
			}
			return true
		})
		return false
	})
	return waits
}

// checkWaits finds tests that can fail on a slow or busy machine.
func checkWaits(sources []source, excepted []pattern) []string {
	var findings []string
	for _, s := range sources {
		if slices.ContainsFunc(excepted, func(p pattern) bool { return p.matches(s.dir()) }) {
			continue
		}
		for _, w := range s.waits {
			findings = append(findings, fmt.Sprintf("%s:%d: %s in an assertion: no machine is fast enough for every limit; wait for the event with testbed/kit/await, "+
				"or assert a count, a ratio or an order, and leave the time to a benchmark", s.path, w.line, w.call))
		}
	}
	return findings
}

// checkArtefact finds binary files that are neither test data nor pictures in the documents.
func checkArtefact(f file) []string {
	var findings []string
	elf := bytes.HasPrefix(f.data, []byte("\x7fELF"))
	binary := bytes.IndexByte(f.data, 0) >= 0
	picture := path.Dir(f.path) == "docs" && path.Ext(f.path) == ".png"
	if elf || binary && !picture && !slices.Contains(strings.Split(f.path, "/"), "testdata") {
		findings = append(findings, f.path+" is a binary: build it instead of committing it")
	}
	return findings
}
