package house_test

import (
	"fmt"
	"go/ast"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMethodsOfTypes(t *testing.T) {
	report(t, checkMethods(goSources(t)))
}

// receiver returns the name of the type that a method is declared on, and "" for a function.
func receiver(f *ast.FuncDecl) (name string) {
	if f.Recv == nil {
		return ""
	}
	ast.Inspect(f.Recv.List[0].Type, func(n ast.Node) bool {
		if id, ok := n.(*ast.Ident); ok && name == "" { // type parameters follow it
			name = id.Name
		}
		return true
	})
	return name
}

// checkMethods finds types on which the files outside tests declare too many methods. A method
// that two files declare, for different build constraints, counts once.
func checkMethods(sources []source) []string {
	methods := map[string]map[string]bool{}
	for _, s := range sources {
		for _, f := range s.functions {
			if s.test() || f.receiver == "" {
				continue
			}
			typ := s.folder() + "." + f.receiver
			if methods[typ] == nil {
				methods[typ] = map[string]bool{}
			}
			methods[typ][f.name] = true
		}
	}
	var findings []string
	for _, typ := range slices.Sorted(maps.Keys(methods)) {
		if n := len(methods[typ]); n > maxMethods {
			findings = append(findings, fmt.Sprintf("%s has %d methods, more than %d: divide it into parts that own their state", typ, n, maxMethods))
		}
	}
	return findings
}

func TestCheckMethods(t *testing.T) {
	declare := func(path, receiver, prefix string, count int) source {
		var text strings.Builder
		text.WriteString("package a\n")
		for i := range count {
			fmt.Fprintf(&text, "func %s %s%d() {}\n", receiver, prefix, i)
		}
		s, err := parseSource(path, []byte(text.String()))
		require.NoError(t, err)
		return s
	}
	full := declare("a/a.go", "(t *T[K, V])", "m", maxMethods)
	require.Empty(t, checkMethods([]source{
		full,
		declare("a/a_linux.go", "(t *T[K, V])", "m", 1),
		declare("a/a_test.go", "(t *T[K, V])", "n", 1),
		declare("a/b.go", "(u U[T])", "n", 1),
		declare("a/c.go", "", "f", maxMethods+1),
		declare("b/b.go", "(t T)", "n", 1),
	}))
	require.Equal(t, []string{"a.T has 41 methods, more than 40: divide it into parts that own their state"},
		checkMethods([]source{full, declare("a/b.go", "(T[K, V])", "n", 1)}))
}
