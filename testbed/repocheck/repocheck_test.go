// Package repocheck_test checks the rules of this repository: which package may import
// which, which third-party modules are linked, and that links in documents resolve.
// The rules are data in rules_test.go. ARCHITECTURE.md explains them.
package repocheck_test

import (
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/golden"
)

// root is the checkout, seen from this directory.
const root = "../.."

func TestForbiddenImports(t *testing.T) {
	report(t, checkBans(goSources(t), bans))
}

func TestPackagesOfPrograms(t *testing.T) {
	golden.Golden(t, "testdata/programs.golden", []byte(programList(goSources(t), installed)))
}

func TestThirdPartyModules(t *testing.T) {
	list := moduleList(listPackages(t, "CGO_ENABLED=0"))
	golden.Golden(t, "testdata/modules.golden", []byte(list))
}

func TestThirdPartyCodeNeedsNoC(t *testing.T) {
	report(t, checkCgo(listPackages(t, "CGO_ENABLED=1")))
}

func TestTestsAssertNoDuration(t *testing.T) {
	report(t, checkWaits(goSources(t), inRealTime))
}

func TestRepositoryHasNoBinary(t *testing.T) {
	for _, f := range repositoryFiles(t) {
		report(t, checkArtefact(f))
	}
}

// report fails the test with one line for each finding.
func report(t *testing.T, findings []string) {
	t.Helper()
	for _, f := range findings {
		t.Error(f)
	}
}

// file is a file of the repository.
type file struct {
	path string // from the root, with slashes
	data []byte
}

// repositoryFiles reads all files that are committed or could be: every file that
// .gitignore does not match. It walks the tree itself, because then Go notices when its
// cached result of these tests is outdated.
func repositoryFiles(t *testing.T) []file {
	t.Helper()
	ignore, err := os.ReadFile(root + "/.gitignore")
	require.NoError(t, err)
	patterns := strings.Fields(string(ignore))

	var files []file
	err = fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && (name == ".git" || ignored(patterns, name)):
			return fs.SkipDir
		case !entry.Type().IsRegular() || ignored(patterns, name):
			return nil
		case name == ".git": // a linked worktree has a file with this name
			return nil
		}
		data, err := os.ReadFile(path.Join(root, name))
		if errors.Is(err, fs.ErrNotExist) {
			return nil // a temporary file of an editor
		}
		files = append(files, file{path: name, data: data})
		return err
	})
	require.NoError(t, err)
	require.NotEmpty(t, files)
	return files
}

// ignored supports the two forms of patterns in .gitignore: /NAME/ at the root and
// *.EXT anywhere.
func ignored(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(p string) bool {
		if rooted, ok := strings.CutPrefix(p, "/"); ok {
			return name == strings.TrimSuffix(rooted, "/")
		}
		match, err := path.Match(p, path.Base(name))
		return match && err == nil
	})
}

// goSources parses every Go file of the module, whatever its build constraints, except
// those in testdata directories.
func goSources(t *testing.T) []source {
	t.Helper()
	var sources []source
	for _, f := range repositoryFiles(t) {
		if path.Ext(f.path) != ".go" || slices.Contains(strings.Split(f.path, "/"), "testdata") {
			continue
		}
		s, err := parseSource(f.path, f.data)
		require.NoError(t, err)
		sources = append(sources, s)
	}
	require.NotEmpty(t, sources)
	return sources
}

// listed is the output of go list for a package.
type listed struct {
	ImportPath string
	Name       string
	ForTest    string
	Deps       []string
	CgoFiles   []string
	Module     *struct {
		Path string
		Main bool
	}
}

// listPackages calls go list for all packages of the module, their tests, and
// everything they link.
func listPackages(t *testing.T, cgo string) []listed {
	t.Helper()
	cmd := exec.Command("go", "list", "-deps", "-test", "-json=ImportPath,Name,ForTest,Deps,CgoFiles,Module", "./...")
	cmd.Dir = root
	cmd.Env = append(os.Environ(), cgo)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	require.NoError(t, err, stderr.String())

	var packages []listed
	for dec := json.NewDecoder(strings.NewReader(string(out))); ; {
		var p listed
		if err := dec.Decode(&p); errors.Is(err, io.EOF) {
			require.NotEmpty(t, packages)
			return packages
		} else if err != nil {
			t.Fatal(err)
		}
		packages = append(packages, p)
	}
}
