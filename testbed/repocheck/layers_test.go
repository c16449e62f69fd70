package repocheck_test

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/golden"
)

// The diagram in ARCHITECTURE.md is generated from the code; -update writes it.
func TestLayers(t *testing.T) {
	uses := layerUses(goSources(t))
	report(t, checkLayers(uses, layers))
	golden.Section(t, root+"/ARCHITECTURE.md", "layers", drawLayers(uses))
}

// uses has, for each layer and each other layer that it uses, one import as an example.
// Tests do not count.
type uses map[string]map[string]string

func layerUses(sources []source) uses {
	all := uses{}
	for from, imports := range importEdges(sources) {
		layer := layerOf(from)
		if all[layer] == nil {
			all[layer] = map[string]string{}
		}
		for _, to := range imports {
			if other := layerOf(to); other != layer {
				all[layer][other] = from + " imports " + to
			}
		}
	}
	return all
}

func layerOf(dir string) string {
	layer, _, _ := strings.Cut(dir, "/")
	return layer
}

// checkLayers finds layers that are not in the order, and layers that use one that is not
// below them.
func checkLayers(all uses, order [][]string) []string {
	placeOf := func(layer string) int {
		return slices.IndexFunc(order, func(row []string) bool { return slices.Contains(row, layer) })
	}
	var findings []string
	for _, layer := range slices.Sorted(maps.Keys(all)) {
		if placeOf(layer) < 0 {
			findings = append(findings, layer+" has no place: give it one in rules_test.go")
			continue
		}
		for _, other := range slices.Sorted(maps.Keys(all[layer])) {
			if placeOf(other) >= placeOf(layer) {
				findings = append(findings, fmt.Sprintf("%s: %s is not below %s", all[layer][other], other, layer))
			}
		}
	}
	return findings
}

// drawLayers draws the dependencies between layers in Mermaid. An arrow is left out if a
// longer path already shows the dependency.
func drawLayers(all uses) string {
	var b strings.Builder
	b.WriteString("```mermaid\nflowchart TD\n")
	for _, layer := range slices.Sorted(maps.Keys(all)) {
		for _, other := range slices.Sorted(maps.Keys(all[layer])) {
			if !all.throughAnother(layer, other) {
				fmt.Fprintf(&b, "    %s --> %s\n", layer, other)
			}
		}
	}
	b.WriteString("```\n")
	return b.String()
}

// throughAnother reports whether a layer also uses another one indirectly. There must be
// no cycle.
func (all uses) throughAnother(layer, other string) bool {
	for between := range all[layer] {
		if between != other && (all[between][other] != "" || all.throughAnother(between, other)) {
			return true
		}
	}
	return false
}

var jsImport = regexp.MustCompile(`(?m)^import .* from '\./(.+)';$`)

// The page of the simulator is made of modules too. Go itself refuses circles.
func TestScriptsImportInNoCircle(t *testing.T) {
	const dir = "simulator/internal/playground/web/"
	all := uses{}
	for _, f := range repositoryFiles(t) {
		name, found := strings.CutPrefix(f.path, dir)
		if !found || path.Ext(name) != ".js" {
			continue
		}
		all[name] = map[string]string{}
		for _, m := range jsImport.FindAllStringSubmatch(string(f.data), -1) {
			all[name][m[1]] = name + " imports " + m[1]
		}
	}
	require.Greater(t, len(all), 5)
	for len(all) > 0 { // take away those that import none of the others
		free := slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(name string) bool { return len(all[name]) > 0 })
		require.NotEmpty(t, free, "these import each other: %v", all)
		for _, name := range free {
			delete(all, name)
			for _, imports := range all {
				delete(imports, name)
			}
		}
	}
}
