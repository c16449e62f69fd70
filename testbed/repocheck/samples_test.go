package repocheck_test

import (
	"cmp"
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Tests of the checks themselves: each must find the errors that it is meant for.

func TestPatterns(t *testing.T) {
	for _, test := range []struct {
		pattern pattern
		matches []string
		others  []string
	}{
		{"crm", []string{"crm"}, []string{"crm/rules", "crmx", "."}},
		{"crm/...", []string{"crm", "crm/rules", "crm/usage"}, []string{"crmx", "lrm/crm"}},
		{"*/cmd/*", []string{"crm/cmd/pve-ha-crm"}, []string{"crm/cmd", "cmd/x", "crm/cmd/x/y"}},
		{"*/cmd/...", []string{"crm/cmd", "crm/cmd/x/y"}, []string{"crm/cmdx", "cmd"}},
		{"*.*/...", []string{"golang.org/x/sys/unix", "gopkg.in/yaml.v3"}, []string{"encoding/json", "pveha/crm"}},
		{"...", []string{".", "crm", "os", "golang.org/x/sys"}, nil},
	} {
		for _, pkg := range test.matches {
			require.True(t, test.pattern.matches(pkg), "%s and %s", test.pattern, pkg)
		}
		for _, pkg := range test.others {
			require.False(t, test.pattern.matches(pkg), "%s and %s", test.pattern, pkg)
		}
	}
}

func imports(path string, imports ...string) source { return source{path: path, imports: imports} }

func TestCheckBans(t *testing.T) {
	bans := []ban{
		{from: []pattern{"crm/..."}, except: commands, to: []pattern{"os/...", "lrm/..."}, why: "apart"},
		{from: []pattern{"..."}, to: []pattern{"C"}, tests: true, why: "static"},
	}
	for name, test := range map[string]struct {
		sources []source
		want    string
	}{
		"allowed":            {sources: []source{imports("crm/a.go", "fmt", "pveha/internal/ha"), imports("hactl/a.go", "os", "pveha/lrm")}},
		"excepted":           {sources: []source{imports("crm/cmd/x/main.go", "os", "pveha/lrm")}},
		"a test":             {sources: []source{imports("crm/a_test.go", "os")}},
		"straight":           {[]source{imports("crm/a.go", "os")}, "crm/a.go imports os: apart"},
		"in a subpackage":    {[]source{imports("crm/rules/a.go", "os/exec")}, "crm/rules/a.go imports os/exec: apart"},
		"ours":               {[]source{imports("crm/a.go", "pveha/lrm/agent")}, "crm/a.go imports pveha/lrm/agent: apart"},
		"through another":    {[]source{imports("crm/a.go", "pveha/hub"), imports("hub/a.go", "pveha/lrm")}, "crm imports hub imports lrm: apart"},
		"a ban of tests too": {[]source{imports("crm/a_test.go", "C")}, "crm/a_test.go imports C: static"},
		"another's test":     {sources: []source{imports("crm/a.go", "pveha/hub"), imports("hub/a_test.go", "pveha/lrm")}},
		"a circle": {
			[]source{imports("crm/a.go", "pveha/hub"), imports("hub/a.go", "pveha/crm", "pveha/rim"), imports("rim/a.go", "pveha/lrm")},
			"crm imports hub imports rim imports lrm: apart",
		},
	} {
		t.Run(name, func(t *testing.T) { requireFinding(t, test.want, checkBans(test.sources, bans)) })
	}
}

// TestRulesOfTheHouse tests the rules with the cases for which they were written.
func TestRulesOfTheHouse(t *testing.T) {
	for _, s := range []source{
		imports("crm/a.go", "pveha/lrm"),
		imports("crm/cmd/pve-ha-crm/main.go", "pveha/lrm/agent"),
		imports("crm/pve/a.go", "pveha/lrm/pve"),
		imports("node/a.go", "pveha/crm/nodestate"),
		imports("lrm/agent/a.go", "pveha/crm/rules"),
		imports("crm/a.go", "pveha/pmxcfsio"),
		imports("lrm/a.go", "pveha/watchdogmux/wdclient"),
		imports("crm/usage/a.go", "os"),
		imports("lrm/a.go", "os/exec"),
		imports("crm/a.go", "net"),
		imports("internal/ha/a.go", "golang.org/x/text/cases"),
		imports("hactl/a.go", "pveha/testbed/kit/golden"),
		imports("simulator/a.go", "testing"),
		imports("etcd/cmd/pve-ha-etcd/main.go", "pveha/testbed/perlstack/perllrm"),
		imports("compat/a_test.go", "pveha/crm/cmd/pve-ha-crm"),
		imports("pmxcfsio/ipcc/a_test.go", "C"),
		imports("hactl/a.go", "runtime/cgo"),
	} {
		findings := append(checkBans([]source{s}, bans), checkLayers(layerUses([]source{s}), layers)...)
		require.NotEmpty(t, findings, "%s may import %s", s.path, s.imports)
	}
	require.Empty(t, checkBans([]source{
		imports("crm/cmd/pve-ha-crm/main.go", "os", "pveha/crm/pve", "pveha/crm"),
		imports("crm/a.go", "fmt", "pveha/internal/ha", "pveha/crm/rules"),
		imports("lrm/agent/a.go", "os/exec", "pveha/internal/ha"),
		imports("crm/a_test.go", "os", "pveha/testbed/kit/golden", "pveha/simulator"),
		imports("testbed/contract/a.go", "testing", "pveha/testbed/kit/golden", "pveha/crm", "pveha/lrm"),
	}, bans))
}

func TestCheckHomes(t *testing.T) {
	homes := []home{{module: "example.org/bus/v5", packages: []pattern{"stop"}, why: "one stop"}}
	for name, test := range map[string]struct {
		source source
		want   string
	}{
		"at home":        {source: imports("stop/a.go", "example.org/bus/v5", "example.org/bus/v5/wheel", "os", "pveha/crm")},
		"in a test":      {source: imports("crm/a_test.go", "example.org/bus/v5")},
		"away":           {imports("crm/a.go", "example.org/bus/v5/wheel"), "crm/a.go imports example.org/bus/v5/wheel, whose home is [stop]: one stop"},
		"without a home": {imports("stop/a.go", "example.org/bus"), "stop/a.go imports example.org/bus, which has no home: name one in rules_test.go"},
	} {
		t.Run(name, func(t *testing.T) { requireFinding(t, test.want, checkHomes([]source{test.source}, homes)) })
	}
}

func TestModuleListMarksWhatOnlyTestsUse(t *testing.T) {
	packages := listedSample(t, `[
		{"ImportPath": "os"},
		{"ImportPath": "example.org/bus/wheel", "Module": {"Path": "example.org/bus"}},
		{"ImportPath": "example.org/bus/test", "Module": {"Path": "example.org/bus"}},
		{"ImportPath": "example.org/check", "Module": {"Path": "example.org/check"}},
		{"ImportPath": "pveha/x/cmd/y", "Name": "main", "Deps": ["example.org/bus/wheel"], "Module": {"Path": "pveha", "Main": true}},
		{"ImportPath": "pveha/x.test", "Name": "main", "Deps": ["example.org/check"], "Module": {"Path": "pveha", "Main": true}}
	]`)
	require.Equal(t, "example.org/bus\nexample.org/check (tests)\n", moduleList(packages))
}

func TestCheckCgo(t *testing.T) {
	packages := listedSample(t, `[
		{"ImportPath": "net", "CgoFiles": ["cgo_unix.go"]},
		{"ImportPath": "example.org/pure", "Module": {"Path": "example.org/pure"}},
		{"ImportPath": "example.org/glue", "CgoFiles": ["glue.go"], "Module": {"Path": "example.org/glue"}}
	]`)
	require.Equal(t, []string{"example.org/glue needs cgo: glue.go"}, checkCgo(packages))
}

func TestProgramList(t *testing.T) {
	sources := []source{
		imports("x/cmd/y/main.go", "os", "pveha/x", "pveha/hub"), imports("x/a.go", "pveha/hub", "example.org/bus"),
		imports("hub/a.go", "pveha/rim"), imports("hub/a_test.go", "pveha/kit"), imports("rim/a.go", "fmt"),
	}
	require.Equal(t, "x/cmd/y\n\texample.org/bus\n\thub\n\trim\n\tx\n", programList(sources, []string{"x/cmd/y"}))
}

func TestParseSource(t *testing.T) {
	s, err := parseSource("a/b.go", []byte("// Package a is a sample.\npackage a\n\nimport (\n\t\"C\"\n\tx \"os\"\n)\n\nfunc (t *T) long() {\n\t_ = 1\n}\n"))
	require.NoError(t, err)
	require.Equal(t, source{
		path: "a/b.go", imports: []string{"C", "os"},
		functions: []function{{name: "long"}},
	}, s)

	_, err = parseSource("a/b.go", []byte("package\n"))
	require.ErrorContains(t, err, "a/b.go:")
}

func TestCheckWaits(t *testing.T) {
	for name, test := range map[string]struct{ path, imports, code, want string }{
		"a poll":                    {code: `require.Eventually(t, f, time.Second, time.Millisecond)`, want: "require.Eventually"},
		"a duration":                {code: `require.Less(t, time.Since(start), time.Second)`, want: "time.Since"},
		"a duration in a condition": {code: `assert.True(t, limit < time.Until(end).Seconds())`, want: "time.Until"},
		"a measurement":             {code: `b.ReportMetric(time.Since(start).Seconds(), "s")`},
		"in simulated time":         {imports: `import "testing/synctest"`, code: `require.Equal(t, time.Minute, time.Since(start))`},
		"outside tests":             {path: "a/a.go", code: `require.Less(t, time.Since(start), time.Second)`},
		"an exception":              {path: "b/a_test.go", code: `require.Less(t, time.Since(start), time.Second)`},
	} {
		t.Run(name, func(t *testing.T) {
			path := cmp.Or(test.path, "a/a_test.go")
			s, err := parseSource(path, []byte("package a\n"+test.imports+"\nfunc f() {\n"+test.code+"\n}\n"))
			require.NoError(t, err)
			findings := checkWaits([]source{s}, []pattern{"b"})
			if test.want == "" {
				require.Empty(t, findings)
				return
			}
			require.Len(t, findings, 1)
			require.Contains(t, findings[0], path+":4: "+test.want+" in an assertion: ")
		})
	}
}

func TestCheckArtefact(t *testing.T) {
	for name, test := range map[string]struct {
		file file
		want string
	}{
		"text":                     {file: file{"a/a.go", []byte("package a\n")}},
		"binary":                   {file{"a/data", []byte("a\x00b")}, "a/data is a binary: build it instead of committing it"},
		"picture of a document":    {file: file{"docs/a.png", []byte("a\x00b")}},
		"picture elsewhere":        {file{"a/a.png", []byte("a\x00b")}, "a/a.png is a binary: build it instead of committing it"},
		"binary test data":         {file: file{"a/testdata/data", []byte("a\x00b")}},
		"program":                  {file{"pve-ha-crm", []byte("\x7fELF\x02")}, "pve-ha-crm is a binary: build it instead of committing it"},
		"program among recordings": {file{"compat/testdata/x", []byte("\x7fELF\x02")}, "compat/testdata/x is a binary: build it instead of committing it"},
	} {
		t.Run(name, func(t *testing.T) { requireFinding(t, test.want, checkArtefact(test.file)) })
	}
}

func TestIgnored(t *testing.T) {
	patterns := []string{"/bin/", "*.prof"}
	require.True(t, ignored(patterns, "bin"))
	require.True(t, ignored(patterns, "crm/cpu.prof"))
	require.False(t, ignored(patterns, "crm/bin"))
	require.False(t, ignored(patterns, "crm/prof.go"))
}

// requireFinding expects exactly one finding, or none if want is empty.
func requireFinding(t *testing.T, want string, got []string) {
	t.Helper()
	if want == "" {
		require.Empty(t, got)
		return
	}
	require.Equal(t, []string{want}, got)
}

func listedSample(t *testing.T, text string) []listed {
	t.Helper()
	var packages []listed
	require.NoError(t, json.NewDecoder(strings.NewReader(text)).Decode(&packages))
	return packages
}
