package repocheck_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// descriptorCalls are the system calls whose descriptor a child process inherits, unless a flag prevents it.
var descriptorCalls = []string{
	"Accept", "Accept4", "Creat", "Dup", "EpollCreate", "EpollCreate1", "Eventfd", "InotifyInit", "InotifyInit1",
	"MemfdCreate", "Open", "Openat", "Pipe", "Pipe2", "Signalfd", "Socket", "Socketpair", "TimerfdCreate",
}

// The daemons start programs from other goroutines at any time. Package os sets the flag itself, but unix does not.
func TestDescriptorsAreClosedOnExec(t *testing.T) {
	for _, f := range repositoryFiles(t) {
		if strings.HasSuffix(f.path, ".go") && !strings.HasSuffix(f.path, "_test.go") {
			report(t, inheritedDescriptors(t, f))
		}
	}
}

func inheritedDescriptors(t *testing.T, f file) (findings []string) {
	positions := token.NewFileSet()
	tree, err := parser.ParseFile(positions, f.path, f.data, 0)
	require.NoError(t, err)
	flagged := map[ast.Node]bool{}
	for node := range ast.Preorder(tree) { // a call comes before the name of its function
		if call, isCall := node.(*ast.CallExpr); isCall {
			flagged[call.Fun] = hasCloseOnExec(call)
		}
		if namesDescriptorCall(node) && !flagged[node] {
			findings = append(findings, fmt.Sprintf("%s: call this with its CLOEXEC flag, or a child process inherits the descriptor", positions.Position(node.Pos())))
		}
	}
	return findings
}

func namesDescriptorCall(node ast.Node) bool {
	selector, isSelector := node.(*ast.SelectorExpr)
	if !isSelector {
		return false
	}
	pkg, isName := selector.X.(*ast.Ident)
	isSystemPackage := isName && (pkg.Name == "unix" || pkg.Name == "syscall")
	return isSystemPackage && slices.Contains(descriptorCalls, selector.Sel.Name)
}

func hasCloseOnExec(call *ast.CallExpr) bool {
	for node := range ast.Preorder(call) {
		if name, isName := node.(*ast.Ident); isName && strings.HasSuffix(name.Name, "_CLOEXEC") {
			return true
		}
	}
	return false
}
