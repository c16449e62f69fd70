package repocheck_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl"
	"pveha/internal/platform"
	"pveha/internal/version"
)

// Documents may only mention what exists: files, make targets, commands and their
// options, tests, links, and log lines.

func TestDocuments(t *testing.T) {
	r := newReference(repositoryFiles(t), goSources(t), hactl.ManPage())
	for name := range r.documents {
		report(t, r.checkLinks(name))
		report(t, r.checkCode(name))
	}
	readme := r.documents["README.md"]
	changelog, err := os.ReadFile(root + "/packaging/changelog")
	require.NoError(t, err)
	require.True(t, strings.HasPrefix(string(changelog), "pve-ha-go ("+version.Number+")"), "the changelog begins with this version")
	require.Contains(t, readme, version.Number)
}

// reference has everything that documents may mention.
type reference struct {
	documents map[string]string // text by path
	files     map[string]bool   // including directories
	functions map[string][]string
	targets   map[string]bool
	manual    map[string]string // for ha-manager: the section of each command
	switches  string            // the manual pages of the package, including that of pve-ha-switch
	said      []*regexp.Regexp  // log texts of the daemons
}

func newReference(files []file, sources []source, manual string) *reference {
	r := &reference{
		documents: map[string]string{}, files: map[string]bool{".": true}, functions: map[string][]string{},
		targets: map[string]bool{}, manual: map[string]string{},
	}
	for _, f := range files {
		for name := f.path; name != "."; name = path.Dir(name) {
			r.files[name] = true
		}
		switch {
		case path.Ext(f.path) == ".md":
			r.documents[f.path] = string(f.data)
		case f.path == "Makefile":
			for _, m := range regexp.MustCompile(`(?m)^([a-z0-9-]+):`).FindAllStringSubmatch(string(f.data), -1) {
				r.targets[m[1]] = true
			}
		case path.Dir(f.path) == "packaging/man":
			text := strings.ReplaceAll(string(f.data), `\-`, "-")
			r.documents[f.path] = examplesOf(text)
			r.switches += text
		case path.Ext(f.path) == ".go" && !strings.HasSuffix(f.path, "_test.go") && onNodes(f.path):
			r.said = append(r.said, texts(f)...)
		}
	}
	for _, s := range sources {
		for _, f := range s.functions {
			r.functions[s.dir()] = append(r.functions[s.dir()], f.name)
		}
	}
	for _, section := range strings.Split(strings.ReplaceAll(manual, `\-`, "-"), "\n.SS \"ha-manager ")[1:] {
		title, _, _ := strings.Cut(section, `"`)
		words, _, _ := strings.Cut(title+" <", " <")
		words, _, _ = strings.Cut(words, " [")
		words, _, _ = strings.Cut(words, " --")
		r.manual[strings.TrimSpace(words)] = section
	}
	return r
}

// onNodes reports whether a file is part of the programs on nodes, and may log there.
func onNodes(name string) bool {
	layer, _, _ := strings.Cut(name, "/")
	return !slices.Contains([]string{"compat", "simulator", "testbed"}, layer)
}

// examplesOf returns the examples of a manual page, indented as in the other documents.
func examplesOf(page string) string {
	lines, example := strings.Split(page, "\n"), false
	for i, line := range lines {
		if line == ".nf" || line == ".fi" {
			example = line == ".nf"
		}
		lines[i] = ""
		if example {
			lines[i] = "    " + line
		}
	}
	return strings.Join(lines, "\n")
}

// minLetters is the minimum number of fixed characters in a text that identifies a log
// line.
const minLetters = 12

// verbs are the placeholders in a text: those of package fmt, and a single percent
// sign, which stands for a number.
var verbs = regexp.MustCompile(`%[-+# 0]*[0-9.]*[a-z]|%`)

// texts returns the strings of a source file as patterns. Strings joined with plus
// count as one.
func texts(f file) (all []*regexp.Regexp) {
	tree, err := parser.ParseFile(token.NewFileSet(), f.path, f.data, 0)
	if err != nil {
		return nil // the compiler reports it
	}
	var pattern func(e ast.Expr) (string, int)
	pattern = func(e ast.Expr) (string, int) {
		switch e := e.(type) {
		case *ast.BasicLit:
			if text, err := strconv.Unquote(e.Value); err == nil && e.Kind == token.STRING {
				fixed := verbs.Split(strings.ReplaceAll(platform.Text(text), "%%", "\x00"), -1)
				for i := range fixed {
					fixed[i] = regexp.QuoteMeta(strings.ReplaceAll(fixed[i], "\x00", "%"))
				}
				return strings.Join(fixed, ".*"), len(strings.Join(fixed, ""))
			}
		case *ast.BinaryExpr:
			left, n := pattern(e.X)
			right, m := pattern(e.Y)
			return left + right, n + m
		}
		return ".*", 0
	}
	ast.Inspect(tree, func(n ast.Node) bool {
		e, ok := n.(ast.Expr)
		if !ok {
			return true
		}
		text, letters := pattern(e)
		if letters >= minLetters {
			all = append(all, regexp.MustCompile("^(?s:"+text+")$"))
		}
		return letters == 0
	})
	return all
}

var (
	linkTarget = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading    = regexp.MustCompile(`(?m)^#+ (.*)$`)
	notInSlug  = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
)

// slugs returns the anchors of the headings of a text.
func slugs(text string) (all []string) {
	for _, m := range heading.FindAllStringSubmatch(text, -1) {
		all = append(all, strings.ReplaceAll(notInSlug.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-"))
	}
	return all
}

// checkLinks finds broken links. Documents that the package installs may only link to
// other installed documents, which are at the root and in docs.
func (r *reference) checkLinks(name string) (findings []string) {
	for _, m := range linkTarget.FindAllStringSubmatch(r.documents[name], -1) {
		target, anchor, _ := strings.Cut(m[1], "#")
		if strings.Contains(target, "://") {
			continue
		}
		to := path.Join(path.Dir(name), target)
		if target == "" {
			to = name
		}
		installed := func(name string) bool {
			return strings.HasPrefix(name, "docs/") || path.Dir(name) == "." && path.Ext(name) == ".md"
		}
		switch {
		case !r.files[to]:
			findings = append(findings, fmt.Sprintf("%s links to %s, which does not exist", name, m[1]))
		case anchor != "" && !slices.Contains(slugs(r.documents[to]), anchor):
			findings = append(findings, fmt.Sprintf("%s links to %s, and there is no such heading", name, m[1]))
		case installed(name) && !installed(to):
			findings = append(findings, fmt.Sprintf("%s links to %s, which the package does not install", name, m[1]))
		}
	}
	return findings
}

var (
	codeSpan = regexp.MustCompile("`([^`]+)`")
	comment  = regexp.MustCompile(` +# .*`)
	logLine  = regexp.MustCompile(`^(?:pve-ha-crm|pve-ha-lrm|watchdog-mux): (.+)$`)
	pathName = regexp.MustCompile(`[\w.*-]+(?:/[\w.*-]+)+|[\w-]+\.go\b`)
	testName = regexp.MustCompile(`^(?:Test|Benchmark)[A-Z]\w+$`)
)

// checkCode finds names in code spans and indented lines that do not exist.
func (r *reference) checkCode(name string) (findings []string) {
	for n, line := range strings.Split(r.documents[name], "\n") {
		var pieces []string
		if code, ok := strings.CutPrefix(line, "    "); ok {
			pieces = []string{comment.ReplaceAllString(code, "")}
		} else {
			for _, m := range codeSpan.FindAllStringSubmatch(line, -1) {
				pieces = append(pieces, m[1])
			}
		}
		for _, piece := range pieces {
			if problem := r.check(piece); problem != "" {
				findings = append(findings, fmt.Sprintf("%s:%d: %s", name, n+1, problem))
			}
		}
	}
	return findings
}

// check returns an error if a piece of code mentions something that does not exist, or
// "".
func (r *reference) check(code string) string {
	if m := logLine.FindStringSubmatch(code); m != nil {
		if !slices.ContainsFunc(r.said, func(p *regexp.Regexp) bool { return p.MatchString(m[1]) }) {
			return fmt.Sprintf("no daemon says '%s'", m[1])
		}
		return ""
	}
	if testName.MatchString(code) {
		for _, names := range r.functions {
			if slices.Contains(names, code) {
				return ""
			}
		}
		return "there is no " + code
	}
	words := strings.Fields(code)
	for len(words) > 0 && strings.Contains(words[0], "=") { // environment variables
		words = words[1:]
	}
	if len(words) > 1 {
		problem := ""
		switch words[0] {
		case "make":
			if target := words[1]; target != "&&" && !r.targets[target] {
				problem = "there is no target " + target
			}
		case "ha-manager":
			problem = r.checkManager(words[1:])
		case "pve-ha-switch":
			if !strings.Contains(r.switches, "\n.B "+words[1]+"\n") {
				problem = "pve-ha-switch has no command " + words[1]
			}
		case "go":
			problem = r.checkGoTest(words[1:])
		}
		if problem != "" {
			return problem
		}
	}
	for _, name := range pathName.FindAllString(code, -1) {
		if !r.exists(name) {
			return "there is no " + name
		}
	}
	return ""
}

// checkManager checks a command of ha-manager and its options against the manual.
func (r *reference) checkManager(words []string) string {
	if slices.Equal(words, []string{"--help"}) {
		return ""
	}
	for n := len(words); n > 0; n-- {
		section, ok := r.manual[strings.Join(words[:n], " ")]
		if !ok {
			continue
		}
		if _, alias, ok := strings.Cut(section, "Another word for\n.BR \"ha-manager "); ok {
			alias, _, _ = strings.Cut(alias, `"`)
			section = r.manual[alias]
		}
		for _, word := range words[n:] {
			if option, _, _ := strings.Cut(word, "="); strings.HasPrefix(option, "--") && !strings.Contains(section, `"`+option+` "`) {
				return fmt.Sprintf("ha-manager %s has no option %s", strings.Join(words[:n], " "), option)
			}
		}
		return ""
	}
	return "ha-manager has no command " + words[0]
}

// checkGoTest checks that the tests or benchmarks in a command line exist.
func (r *reference) checkGoTest(words []string) string {
	dir, ok := strings.CutPrefix(words[len(words)-1], "./")
	for i, word := range words[:len(words)-1] {
		kind := map[string]string{"-run": "Test", "-bench": "Benchmark"}[word]
		name := strings.Trim(words[i+1], "'")
		if kind == "" || !ok || name == "none" || name == "^$" {
			continue
		}
		wanted := regexp.MustCompile(name)
		functions := r.functions[dir]
		if dir == "..." {
			functions = slices.Concat(slices.Collect(maps.Values(r.functions))...)
		}
		if !slices.ContainsFunc(functions, func(f string) bool { return strings.HasPrefix(f, kind) && wanted.MatchString(f) }) {
			return fmt.Sprintf("no %s of %s matches '%s'", strings.ToLower(kind), dir, name)
		}
	}
	return ""
}

// exists reports whether a path is in the repository. Paths that do not begin with one
// of its directories are on a node, and those in bin are built.
func (r *reference) exists(name string) bool {
	name = strings.TrimSuffix(strings.TrimPrefix(name, "./"), "/...")
	first, rest, found := strings.Cut(name, "/")
	switch {
	case !found && path.Ext(name) == ".go":
		return slices.ContainsFunc(slices.Collect(maps.Keys(r.files)), func(f string) bool { return path.Base(f) == name })
	case !found:
		return path.Ext(name) != "" || r.files[name]
	case first == "bin" && rest != "tools":
		name = "*/cmd/" + rest
	case !r.files[first]:
		return true
	}
	return slices.ContainsFunc(slices.Collect(maps.Keys(r.files)), func(f string) bool {
		match, err := path.Match(name, f)
		return match && err == nil
	})
}
