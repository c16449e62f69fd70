package web_test

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/released"
)

// route is a route as it is registered with Proxmox's API.
type route struct {
	Method, Path        string
	Parameters, Returns schema
	Permissions         struct{ Check []json.RawMessage }
}

// schema is the part of a JSON schema on which a client can rely.
type schema struct {
	Type, Format, Pattern                string
	Optional                             int
	Enum                                 []string
	Minimum, Maximum, MaxLength, Default json.Number
	Items                                *schema
	Properties                           map[string]schema
}

func listRoutes(t *testing.T) (routes []route) {
	if _, err := exec.LookPath("perl"); err != nil {
		t.Skip("there is no perl here")
	}
	// Go caches the result of a test until a file changes that the test itself has read.
	for _, dir := range []string{"perl", "testdata"} {
		require.NoError(t, filepath.WalkDir(dir, func(_ string, _ fs.DirEntry, err error) error { return err }))
	}
	cmd := exec.CommandContext(t.Context(), "perl", "testdata/list-routes.pl")
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(out, &routes))
	return routes
}

// permissionLine says who may call the route.
func (r route) permissionLine(t *testing.T) string {
	if r.Permissions.Check == nil {
		return "is allowed for root@pam"
	}
	check, err := json.Marshal(r.Permissions.Check)
	require.NoError(t, err)
	require.Regexp(t, `^\["perm","/",\["[\w.]+"(,"[\w.]+")*\]\]$`, string(check), "%s has a kind of check that this test cannot describe", r.Path)
	var names []string
	require.NoError(t, json.Unmarshal(r.Permissions.Check[2], &names))
	slices.Sort(names)
	return "is allowed with " + strings.Join(names, " and ") + " on /"
}

// narrowerPatterns has, for the pattern of a parameter, an earlier one that matches only a subset of it.
var narrowerPatterns = map[string]string{
	`(?:[a-zA-Z0-9:./@_-]+(?:,[a-zA-Z0-9:./@_-]+)*)?`: `(?:[a-zA-Z0-9:./_-]+(?:,[a-zA-Z0-9:./_-]+)*)?`,
	`(?:[a-zA-Z0-9:./_-]+(?:,[a-zA-Z0-9:./_-]+)*)?`:   `(?:[a-zA-Z0-9:.-]+(?:,[a-zA-Z0-9:.-]+)*)?`,
}

// parameterLines describes what a client may send.
func parameterLines(name string, s schema) []string {
	at := "parameter " + name
	lines := []string{at + " has the type " + s.Type}
	if s.Optional != 0 {
		lines = append(lines, at+" may be left out")
	}
	for narrower := narrowerPatterns[s.Pattern]; narrower != ""; narrower = narrowerPatterns[narrower] {
		lines = append(lines, at+" has the pattern "+narrower)
	}
	for _, value := range s.Enum {
		lines = append(lines, at+" may be: "+value)
	}
	for keyword, value := range map[string]string{
		"format": s.Format, "pattern": s.Pattern, "default": s.Default.String(),
		"minimum": s.Minimum.String(), "maximum": s.Maximum.String(), "maximum length": s.MaxLength.String(),
	} {
		if value != "" {
			lines = append(lines, fmt.Sprintf("%s has the %s %s", at, keyword, value))
		}
	}
	return lines
}

// answerLines describes what a client may expect.
func answerLines(at string, s schema) []string {
	lines := []string{at + " has the type " + s.Type}
	if s.Items != nil {
		lines = append(lines, answerLines(at+"[]", *s.Items)...)
	}
	for name, property := range s.Properties {
		lines = append(lines, answerLines(at+"."+name, property)...)
		if property.Optional == 0 {
			lines = append(lines, at+"."+name+" is always there")
		}
	}
	return lines
}

// requiredLine names all required parameters at once, because one more would break a client too.
func requiredLine(parameters map[string]schema) string {
	var names []string
	for name, parameter := range parameters {
		if parameter.Optional == 0 {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return "requires [" + strings.Join(names, " ") + "]"
}

// The answers are the JSON of commands, whose other keys are in the lists of ha-manager and the observer.
func TestReleasedRoutes(t *testing.T) {
	var today []string
	for _, r := range listRoutes(t) {
		lines := append(answerLines("answer", r.Returns), r.permissionLine(t), requiredLine(r.Parameters.Properties))
		for name, parameter := range r.Parameters.Properties {
			lines = append(lines, parameterLines(name, parameter)...)
		}
		for _, line := range lines {
			today = append(today, fmt.Sprintf("%s %s: %s", r.Method, r.Path, line))
		}
	}
	released.Offered(t, "web-routes.txt", today)
}
