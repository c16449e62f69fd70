package repocheck_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// safetyPackage is the only one that may do the dangerous acts.
const safetyPackage = "internal/safety"

// restriction limits who may refer to some functions, outside the safety package.
type restriction struct {
	what string
	// name matches "pkg.Func(types)" or "pkg.Type.Method(types)". A pattern that leaves the type open covers every interface and
	// every implementation, so that declaring another interface does not avoid it.
	name    string
	allowed []string // functions, as "pkg.Func" or "pkg.Type.Method"
}

// restrictions has the functions that do the dangerous acts, and the one caller of each rule. A second caller could get a permit
// for facts that it has invented.
var restrictions = []restriction{
	{"starts a guest", `\.Start\(ha\.SID,bool\)$`, []string{"etcd/internal/daemons.agent.Start"}}, // it chooses the agent by type
	{"resumes a VM", `\.Resume\(ha\.SID\)$`, nil},
	{"takes a configuration", `\.Steal\(ha\.SID,string,string\)$|\.Reclaim\(ha\.SID,string\)$`, nil},
	{"moves a configuration", `^internal/guest\.Steal\(`, []string{
		"crm/pve.CRM.Steal", "lrm/pve.LRM.Reclaim",
		"lrm/agent.Agent.HandOver", // a node gives away its own configuration, after a verified stop
	}},
	{"renames a cluster file", `\.Rename\(context\.Context,string,string\)$`, []string{
		"internal/guest.rename", "pmxcfsio.FS.MoveGuest", "crm/pve.CRM.DeleteGroups",
		"etcd/internal/owner.Node.Give",                                               // like HandOver
		"etcd/internal/manager.Owners.Adopt", "etcd/internal/manager.Owners.Colocate", // commands, for units that are not under HA yet
	}},
	{"moves a configuration", `\.MoveGuest\(`, nil}, // it is only for users of the library
	{"closes a watchdog", `^(internal/ha\.Watchdog|watchdogmux/wdclient\.Client|node\.\w*[wW]atchdog\w*)\.Close\(\)$`, []string{"node.watchdog.Close"}},

	{"makes a permit", `^internal/safety\.PermitStart\(`, []string{"lrm/internal/inventory.startFacts.admitStart"}},
	{"makes a permit", `^internal/safety\.DelegatedStart\(`, []string{"lrm/worker.Child"}},
	{"makes a permit", `^internal/safety\.PermitResume\(`, []string{"lrm/action.execution.resume"}},
	{"makes a permit", `^internal/safety\.PermitRecovery\(`, []string{"crm/decide.service.planSteal"}},
	{"makes a permit", `^internal/safety\.PermitReassignment\(`, []string{"crm/decide.service.stepReassignment"}},
	{"makes a permit", `^internal/safety\.PermitReclaim\(`, []string{"lrm/internal/inventory.Inventory.reclaim"}},
	{"makes a permit", `^internal/safety\.PermitLRMClose\(`, []string{"lrm/internal/selffence.Lock.permitClose"}},
	{"makes a permit", `^internal/safety\.PermitMasterClose\(`, []string{"crm.CRM.closeWatchdog"}},
	{"makes a permit", `^internal/safety\.PermitReplacement\(`, []string{"internal/lease.Lease.protect"}},
	{"protects a service", `^internal/safety\.ProtectStopped\(`, []string{
		"crm/decide.service.ensureFenceable", "crm/decide.service.place",
		"etcd/internal/admin.Backup.Fresh", // the administrator has declared the old nodes to be off
	}},
	{"makes a violation panic", `^internal/safety\.PanicOnViolation\(`, nil},
}

// actsOnNoCluster are the packages that only simulate one.
var actsOnNoCluster = slices.Concat(testKits, []pattern{"testbed/...", "simulator/...", "compat/...", "fuzz/..."})

// mayAssignTheFlag are the packages that read the flag from a file, or set it in a copy that is never written.
var mayAssignTheFlag = []pattern{"internal/ha", "hactl/whatif", "observer/compare"}

// With -short it leaves out the module etcd, which takes long to compile. 'make lint' runs all of it.
func TestDangerousActsNeedAPermit(t *testing.T) {
	product := loadProduct(t)

	t.Run("no other code does them", func(t *testing.T) {
		used := map[string]bool{}
		for _, dir := range slices.Sorted(maps.Keys(product.files)) {
			if dir != safetyPackage && !matchesAny(actsOnNoCluster, dir) {
				report(t, product.findBypasses(t, dir, product.parse(t, dir), used))
			}
		}
		for _, r := range restrictions {
			for _, caller := range r.allowed {
				isUnchecked := testing.Short() && strings.HasPrefix(caller, "etcd/")
				require.True(t, used[r.name+caller] || isUnchecked, "%s no longer %s, or the pattern is outdated", caller, r.what)
			}
		}
	})

	for name, statement := range map[string]string{
		"start":                     `_ = agent.Start("vm:100", false)`,
		"start by a method value":   `start := agent.Start; _ = start("vm:100", false)`,
		"start by a new interface":  `_ = interface{ Start(ha.SID, bool) error }(agent).Start("vm:100", false)`,
		"resume":                    `_ = agent.(action.Repairer).Resume("vm:100")`,
		"steal":                     `_ = master.Steal("vm:100", "a", "b")`,
		"reclaim":                   `_ = lrmEnv.Reclaim("vm:100", "a")`,
		"close":                     `_ = watchdog.Close()`,
		"permit for invented facts": `_, _ = safety.PermitReplacement(false)`,
		"flag in an assignment":     `entry.Node, entry.Guarded = "a", true`,
		"flag in a literal":         `*entry = ha.ServiceStatus{Guarded: true}`,
		"flag through a pointer":    `flag := &entry.Guarded; *flag = true`,
	} {
		t.Run("a bypass is found: "+name, func(t *testing.T) {
			tree, err := parser.ParseFile(product.positions, "bypass.go", fmt.Sprintf(bypassSource, statement), 0)
			require.NoError(t, err)
			require.Len(t, product.findBypasses(t, "lrm/health", []*ast.File{tree}, map[string]bool{}), 1)
		})
	}
}

const bypassSource = `package health
import ("pveha/crm"; "pveha/internal/ha"; "pveha/internal/safety"; "pveha/lrm"; "pveha/lrm/action")
func bypass(agent action.Agent, master crm.Env, lrmEnv lrm.Env, watchdog ha.Watchdog, entry *ha.ServiceStatus, _ safety.Nodes) { %s }`

// typedProduct has what is needed to type-check the packages of both modules, without their tests.
type typedProduct struct {
	positions *token.FileSet
	files     map[string][]string // by directory
	imports   types.Importer
}

func loadProduct(t *testing.T) typedProduct {
	t.Helper()
	repositoryFiles(t) // so that Go notices when its cached result is outdated
	product := typedProduct{positions: token.NewFileSet(), files: map[string][]string{}}
	exports := map[string]string{}
	modules := []string{root}
	if !testing.Short() {
		modules = append(modules, root+"/etcd")
	}
	for _, module := range modules {
		cmd := exec.CommandContext(t.Context(), "go", "list", "-trimpath", "-export", "-deps", "-json=ImportPath,Dir,GoFiles,Export", "./...")
		cmd.Dir = module
		cmd.Stderr = os.Stderr
		out, err := cmd.Output()
		require.NoError(t, err)
		for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
			var p struct {
				ImportPath, Dir, Export string
				GoFiles                 []string
			}
			require.NoError(t, decoder.Decode(&p))
			exports[p.ImportPath] = p.Export
			if dir, isOurs := strings.CutPrefix(p.ImportPath, "pveha/"); isOurs && product.files[dir] == nil {
				for _, name := range p.GoFiles {
					product.files[dir] = append(product.files[dir], filepath.Join(p.Dir, name))
				}
			}
		}
	}
	product.imports = importer.ForCompiler(product.positions, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	return product
}

func (p typedProduct) parse(t *testing.T, dir string) (trees []*ast.File) {
	t.Helper()
	for _, name := range p.files[dir] {
		tree, err := parser.ParseFile(p.positions, name, nil, parser.SkipObjectResolution)
		require.NoError(t, err)
		trees = append(trees, tree)
	}
	return trees
}

// findBypasses returns the places of a package that break a restriction or assign the flag. It notes the allowed ones in used.
func (p typedProduct) findBypasses(t *testing.T, dir string, trees []*ast.File, used map[string]bool) (findings []string) {
	t.Helper()
	info := &types.Info{Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{}}
	_, err := (&types.Config{Importer: p.imports}).Check("pveha/"+dir, p.positions, trees, info)
	require.NoError(t, err)
	for _, tree := range trees {
		for _, declaration := range tree.Decls {
			caller := dir
			if function, is := declaration.(*ast.FuncDecl); is {
				caller = qualifiedName(info.Defs[function.Name])
			}
			for node := range ast.Preorder(declaration) {
				if what := bypassAt(node, info, dir, caller, used); what != "" {
					findings = append(findings, fmt.Sprintf("%s: %s %s, which is left to %s", p.positions.Position(node.Pos()), caller, what, safetyPackage))
				}
			}
		}
	}
	return findings
}

func bypassAt(node ast.Node, info *types.Info, dir, caller string, used map[string]bool) (what string) {
	isFlag := func(target ast.Expr) bool {
		if selector, is := ast.Unparen(target).(*ast.SelectorExpr); is {
			target = selector.Sel
		}
		name, is := target.(*ast.Ident)
		return is && info.Uses[name] != nil && qualifiedName(info.Uses[name]) == "internal/ha.Guarded"
	}
	if slices.ContainsFunc(assignedBy(node), isFlag) && !matchesAny(mayAssignTheFlag, dir) {
		return "assigns the protection flag"
	}
	name, _ := node.(*ast.Ident)
	function, isFunction := info.Uses[name].(*types.Func)
	if !isFunction {
		return ""
	}
	called := qualifiedName(function) + parameterTypes(function)
	for i, r := range restrictions {
		switch {
		case !restrictionPatterns[i].MatchString(called):
		case slices.Contains(r.allowed, caller):
			used[r.name+caller] = true
		default:
			return r.what
		}
	}
	return ""
}

var restrictionPatterns = func() (patterns []*regexp.Regexp) {
	for _, r := range restrictions {
		patterns = append(patterns, regexp.MustCompile(r.name))
	}
	return patterns
}()

// assignedBy returns the expressions that a node may change.
func assignedBy(node ast.Node) []ast.Expr {
	switch node := node.(type) {
	case *ast.AssignStmt:
		return node.Lhs
	case *ast.KeyValueExpr:
		return []ast.Expr{node.Key}
	case *ast.UnaryExpr:
		if node.Op == token.AND {
			return []ast.Expr{node.X}
		}
	}
	return nil
}

// qualifiedName returns "pkg.Name", or "pkg.Type.Name" for a method.
func qualifiedName(object types.Object) string {
	name := object.Name()
	if function, is := object.(*types.Func); is && function.Signature().Recv() != nil {
		receiver := types.TypeString(function.Signature().Recv().Type(), func(*types.Package) string { return "" })
		name = strings.TrimPrefix(receiver, "*") + "." + name
	}
	if object.Pkg() == nil {
		return name
	}
	return strings.TrimPrefix(object.Pkg().Path(), "pveha/") + "." + name
}

func parameterTypes(function *types.Func) string {
	var names []string
	for parameter := range function.Signature().Params().Variables() {
		names = append(names, types.TypeString(parameter.Type(), (*types.Package).Name))
	}
	return "(" + strings.Join(names, ",") + ")"
}
