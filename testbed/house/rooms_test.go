package house_test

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
func TestRooms(t *testing.T) {
	uses := roomUses(goSources(t))
	report(t, checkRooms(uses, rooms))
	golden.Section(t, root+"/ARCHITECTURE.md", "rooms", drawRooms(uses))
}

// uses has, for each room and each other room that it uses, one import as an example.
// Tests do not count.
type uses map[string]map[string]string

func roomUses(sources []source) uses {
	all := uses{}
	for from, imports := range importEdges(sources) {
		room := roomOf(from)
		if all[room] == nil {
			all[room] = map[string]string{}
		}
		for _, to := range imports {
			if other := roomOf(to); other != room {
				all[room][other] = from + " imports " + to
			}
		}
	}
	return all
}

func roomOf(folder string) string {
	if pattern(referenceFolder + "/...").matches(folder) {
		return path.Base(referenceFolder)
	}
	room, _, _ := strings.Cut(folder, "/")
	return room
}

// checkRooms finds rooms that are not in the order, and rooms that use one that is not
// below them.
func checkRooms(all uses, order [][]string) []string {
	placeOf := func(room string) int {
		return slices.IndexFunc(order, func(row []string) bool { return slices.Contains(row, room) })
	}
	var findings []string
	for _, room := range slices.Sorted(maps.Keys(all)) {
		if placeOf(room) < 0 {
			findings = append(findings, room+" has no place: give it one in rules_test.go")
			continue
		}
		for _, other := range slices.Sorted(maps.Keys(all[room])) {
			if placeOf(other) >= placeOf(room) {
				findings = append(findings, fmt.Sprintf("%s: %s is not below %s", all[room][other], other, room))
			}
		}
	}
	return findings
}

// drawRooms draws the dependencies between rooms in Mermaid. An arrow is left out if a
// longer path already shows the dependency.
func drawRooms(all uses) string {
	var b strings.Builder
	b.WriteString("```mermaid\nflowchart TD\n")
	for _, room := range slices.Sorted(maps.Keys(all)) {
		for _, other := range slices.Sorted(maps.Keys(all[room])) {
			if !all.throughAnother(room, other) {
				fmt.Fprintf(&b, "    %s --> %s\n", room, other)
			}
		}
	}
	b.WriteString("```\n")
	return b.String()
}

// throughAnother reports whether a room also uses another one indirectly. There must be
// no cycle.
func (all uses) throughAnother(room, other string) bool {
	for between := range all[room] {
		if between != other && (all[between][other] != "" || all.throughAnother(between, other)) {
			return true
		}
	}
	return false
}

var jsImport = regexp.MustCompile(`(?m)^import .* from '\./(.+)';$`)

// The page of the simulator is made of modules too. Go itself refuses circles.
func TestScriptsImportInNoCircle(t *testing.T) {
	const dir = "sim/playground/web/"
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

func TestCheckRooms(t *testing.T) {
	order := [][]string{{"ground"}, {"left", "right"}, {"roof"}}
	for name, test := range map[string]struct {
		source source
		want   string
	}{
		"down":     {source: imports("roof/a.go", "pveha/ground/deep", "pveha/left")},
		"within":   {source: imports("left/a.go", "pveha/left/b")},
		"a test":   {source: imports("ground/a_test.go", "pveha/roof")},
		"up":       {imports("left/b/a.go", "pveha/roof"), "left/b imports roof: roof is not below left"},
		"beside":   {imports("left/a.go", "pveha/right/b"), "left imports right/b: right is not below left"},
		"homeless": {imports("shed/a.go", "pveha/ground"), "shed has no place: give it one in rules_test.go"},
	} {
		t.Run(name, func(t *testing.T) {
			requireFinding(t, test.want, checkRooms(roomUses([]source{test.source}), order))
		})
	}
	require.Equal(t, "```mermaid\nflowchart TD\n    left --> ground\n    roof --> left\n```\n", drawRooms(roomUses([]source{
		imports("roof/a.go", "pveha/ground", "pveha/left"), imports("left/a.go", "pveha/ground"),
	})))
}
