package repocheck_test

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
)

const modulePath = "pveha"

// matches reports whether the pattern matches the package.
func (p pattern) matches(pkg string) bool {
	if p == "..." {
		return true
	}
	base, below := strings.CutSuffix(string(p), "/...")
	want, have := strings.Split(base, "/"), strings.Split(pkg, "/")
	if len(have) < len(want) || len(have) > len(want) && !below {
		return false
	}
	for i, w := range want {
		if ok, err := path.Match(w, have[i]); err != nil || !ok {
			return false
		}
	}
	return true
}

func matchesAny(patterns []pattern, pkg string) bool {
	return slices.ContainsFunc(patterns, func(p pattern) bool { return p.matches(pkg) })
}

// own returns the directory of a package of this module.
func own(importPath string) (dir string, ok bool) {
	if importPath == modulePath {
		return ".", true
	}
	return strings.CutPrefix(importPath, modulePath+"/")
}

// place returns the name of an imported package as used in patterns.
func place(importPath string) string {
	if dir, ok := own(importPath); ok {
		return dir
	}
	return importPath
}

// checkBans finds forbidden imports.
func checkBans(sources []source, bans []ban) []string {
	var findings []string
	edges := importEdges(sources)
	for _, b := range bans {
		applies := func(dir string) bool {
			return matchesAny(b.from, dir) && !matchesAny(b.except, dir)
		}
		for _, s := range sources {
			if !applies(s.dir()) || s.test() && !b.tests {
				continue
			}
			for _, imp := range s.imports {
				if matchesAny(b.to, place(imp)) {
					findings = append(findings, fmt.Sprintf("%s imports %s: %s", s.path, imp, b.why))
				}
			}
		}
		for _, dir := range slices.Sorted(maps.Keys(edges)) {
			if !applies(dir) {
				continue
			}
			if chain := reach(edges, dir, b.to); len(chain) > 2 {
				findings = append(findings, fmt.Sprintf("%s: %s", strings.Join(chain, " imports "), b.why))
			}
		}
	}
	return findings
}

// importEdges returns the imports of each package of the module, without tests.
func importEdges(sources []source) map[string][]string {
	edges := map[string][]string{}
	for _, s := range sources {
		for _, imp := range s.imports {
			if dir, native := own(imp); native && !s.test() {
				edges[s.dir()] = append(edges[s.dir()], dir)
			}
		}
	}
	for _, to := range edges {
		slices.Sort(to)
	}
	return edges
}

// reach returns a shortest chain of imports from a package to one that matches the
// patterns, including both ends, or nil.
func reach(edges map[string][]string, from string, to []pattern) []string {
	seen := map[string]bool{from: true}
	for queue := [][]string{{from}}; len(queue) > 0; queue = queue[1:] {
		chain := queue[0]
		for _, next := range edges[chain[len(chain)-1]] {
			if seen[next] {
				continue
			}
			seen[next] = true
			longer := append(slices.Clone(chain), next)
			if matchesAny(to, next) {
				return longer
			}
			queue = append(queue, longer)
		}
	}
	return nil
}

// programList lists the packages of the module and the third-party modules that each
// program links.
func programList(sources []source, programs []string) string {
	edges := map[string][]string{}
	for _, s := range sources {
		for _, imp := range s.imports {
			if first, _, _ := strings.Cut(imp, "/"); !s.test() && (first == modulePath || strings.Contains(first, ".")) {
				edges[s.dir()] = append(edges[s.dir()], place(imp))
			}
		}
	}
	var list strings.Builder
	for _, program := range programs {
		linked := map[string]bool{}
		for queue := edges[program]; len(queue) > 0; queue = queue[1:] {
			if next := queue[0]; !linked[next] {
				linked[next] = true
				queue = append(slices.Clip(queue), edges[next]...)
			}
		}
		fmt.Fprintf(&list, "%s\n\t%s\n", program, strings.Join(slices.Sorted(maps.Keys(linked)), "\n\t"))
	}
	return list.String()
}

// moduleList lists the third-party modules by path, one per line. Modules that no
// command links are marked as used by tests only.
func moduleList(packages []listed) string {
	linked := map[string]bool{}
	for _, p := range packages {
		if p.Name == "main" && p.Module != nil && p.Module.Main && !strings.HasSuffix(p.ImportPath, ".test") {
			for _, dep := range p.Deps {
				linked[dep] = true
			}
		}
	}
	modules := map[string]string{}
	for _, p := range packages {
		if p.Module == nil || p.Module.Main {
			continue
		}
		if linked[p.ImportPath] {
			modules[p.Module.Path] = ""
		} else if _, known := modules[p.Module.Path]; !known {
			modules[p.Module.Path] = " (tests)"
		}
	}
	var list strings.Builder
	for _, m := range slices.Sorted(maps.Keys(modules)) {
		fmt.Fprintln(&list, m+modules[m])
	}
	return list.String()
}

// checkCgo finds third-party packages that contain C code. They can be built without
// cgo, but then they have different code than with a C compiler.
func checkCgo(packages []listed) []string {
	var findings []string
	for _, p := range packages {
		if p.Module != nil && len(p.CgoFiles) > 0 {
			findings = append(findings, fmt.Sprintf("%s needs cgo: %s", p.ImportPath, strings.Join(p.CgoFiles, ", ")))
		}
	}
	return findings
}
