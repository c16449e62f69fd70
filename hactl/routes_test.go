package hactl

import (
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/hactl/cmdline"
	"pveha/hactl/fenceconfig"
)

// These tests compare the API routes of pve-ha-go-web with the command table and the manual. They read the
// Perl source, so that they need neither Perl nor the libraries of Proxmox VE.

const routeModules = "../web/perl/PVEHAGo/Web/"

// apiRoute is what the source says about a route.
type apiRoute struct {
	command    string
	parameters map[string]string // the source of each schema
	isIndex    bool
	isProxied  bool // pveproxy passes it to the node that it names
}

var (
	perlComment   = regexp.MustCompile(`(?m)^#.*\n`)
	perlVariable  = regexp.MustCompile(`(?ms)^(my|our) ([%@][A-Z_]+) = \((.*?)\);$`)
	perlIndex     = regexp.MustCompile(`(?s)index_route\((?:\s+name => '\w+',\s+path => '(.*?)',(.*?))?\s*names =>`)
	perlRoute     = regexp.MustCompile(`(?s)method => '(\w+)',\s+path => '(.*?)',(.*?)\n    returns =>(.*?)\n\)\);`)
	perlParameter = regexp.MustCompile(`'?([a-z-]+)'? => (?:optional|required|get_standard_option)\(`)
	innerCapital  = regexp.MustCompile(`\B([A-Z])`)
	perlCall      = regexp.MustCompile(`(?:Command|RunTask)::(?:json\(|run\(|(?:task|start)\([^,]+,[^,]+,\s+)'([a-z -]+)'`)
)

// expandedSources returns Perl files without their comments, and with the values in the place of their constant lists.
// A list that is declared with "our" counts in all files.
func expandedSources(t *testing.T, files []string) map[string]string {
	t.Helper()
	sources := map[string]string{}
	var shared [][]string
	for _, file := range files {
		data, err := os.ReadFile(file)
		require.NoError(t, err)
		sources[file] = perlComment.ReplaceAllString(string(data), "")
		for _, variable := range perlVariable.FindAllStringSubmatch(sources[file], -1) {
			if variable[1] == "our" {
				shared = append(shared, variable)
			}
		}
	}
	for file, source := range sources {
		variables := slices.Concat(shared, perlVariable.FindAllStringSubmatch(source, -1))
		for _, variable := range slices.Backward(variables) { // a list can contain earlier ones
			source = regexp.MustCompile(variable[2]+`\b`).ReplaceAllLiteralString(source, variable[3])
		}
		sources[file] = source
	}
	return sources
}

// parametersIn returns the source of each schema in the definition of a route.
func parametersIn(definition string) map[string]string {
	parameters := map[string]string{}
	schemas := perlParameter.Split(definition, -1)[1:]
	for i, name := range perlParameter.FindAllStringSubmatch(definition, -1) {
		parameters[name[1]] = schemas[i]
	}
	return parameters
}

// apiRoutes returns the routes by their method and path.
func apiRoutes(t *testing.T) map[string]apiRoute {
	t.Helper()
	files, err := filepath.Glob(routeModules + "API/*.pm")
	require.NoError(t, err)
	routes := map[string]apiRoute{}
	for file, source := range expandedSources(t, append(files, routeModules+"API.pm")) {
		module := strings.TrimSuffix(strings.TrimPrefix(file, routeModules+"API"), ".pm")
		mount := strings.ToLower(innerCapital.ReplaceAllString(module, "-$1"))
		found := perlRoute.FindAllStringSubmatch(source, -1)
		require.Len(t, found, strings.Count(source, "method => '"), "a route of %s has an unusual layout", file)
		for _, match := range found {
			method, below, head, tail := match[1], match[2], match[3], match[4]
			route := apiRoute{parameters: parametersIn(head), isProxied: strings.Contains(head, "proxyto => 'node'")}
			if call := perlCall.FindStringSubmatch(tail); call != nil {
				route.command = call[1]
			}
			routes[method+" "+path.Join("/", mount, below)] = route
		}
		for _, match := range perlIndex.FindAllStringSubmatch(source, -1) {
			routes["GET "+path.Join("/", mount, match[1])] = apiRoute{parameters: parametersIn(match[2]), isIndex: true}
		}
	}
	return routes
}

func TestRouteParametersAreOptionsOfTheirCommands(t *testing.T) {
	for name, route := range apiRoutes(t) {
		if route.isIndex || name == "GET /nodes" || name == "GET /policies/{policy}" || name == "GET /report" {
			continue // they pass no parameter to ha-manager
		}
		command := program.Match(strings.Fields(route.command)).Command
		require.NotNil(t, command, name)
		if route.isProxied {
			delete(route.parameters, "node")
		}
		delete(route.parameters, "confirm") // the route checks it itself
		if command.Option("read-settings") != nil {
			delete(route.parameters, "settings") // they go to standard input
		}
		for parameter, schema := range route.parameters {
			where := name + " " + parameter
			option := command.Option(strings.Replace(parameter, "subjects", "subject", 1))
			require.NotNil(t, option, where)
			require.Regexp(t, "^"+string(option.Kind), strings.Replace(schema, "'pve-node'", string(cmdline.String), 1), where)
			if option.Enum != nil {
				require.Contains(t, schema, "enum => [qw("+strings.Join(option.Enum, " ")+")]", where)
			}
			if option.MaxChars > 0 {
				require.Contains(t, schema, fmt.Sprintf("maxLength => %d)", option.MaxChars), where)
			}
		}
	}
}

func TestRoutesOfferEveryPolicySetting(t *testing.T) {
	routes := apiRoutes(t)
	for _, name := range []string{"POST /policies", "PUT /policies/{policy}"} {
		for _, typ := range hacfg.PolicyTypes {
			for _, p := range hacfg.PolicySchema(typ).Properties {
				switch p.Name {
				case "tcp", "http", "interfaces", "mounts": // only for units, which Proxmox VE does not have
					continue
				case "silence": // only units may have less
					p.Minimum = new(float64(hacfg.DefaultSilence))
				case "services":
					p.Name = "resources"
				}
				schema, offered := routes[name].parameters[p.Name]
				require.True(t, offered, "%s lacks %s", name, p.Name)
				if p.Minimum != nil {
					require.Contains(t, schema, fmt.Sprintf("minimum => %.0f, maximum => %.0f)", *p.Minimum, *p.Maximum))
				}
				if p.MaxLength > 0 {
					require.Contains(t, schema, fmt.Sprintf("maxLength => %d)", p.MaxLength))
				}
			}
		}
	}
}

func TestRouteOffersEveryFenceOption(t *testing.T) {
	parameters := apiRoutes(t)["PUT /fence-config/options"].parameters
	for _, o := range fenceconfig.Options() {
		require.Contains(t, parameters, o.Name)
		if o.Minimum != nil {
			require.Contains(t, parameters[o.Name], fmt.Sprintf("minimum => %.0f, maximum => %.0f)", *o.Minimum, *o.Maximum))
		}
	}
}

func TestManualListsEveryRouteWithItsParameters(t *testing.T) {
	page, err := os.ReadFile("../docs/reference/api.md")
	require.NoError(t, err)
	routes := apiRoutes(t)
	settings := maps.Clone(routes["POST /policies"].parameters)
	delete(settings, "type")
	delete(settings, "policy")

	parameterName := regexp.MustCompile("[`{]([a-z-]+)[`}]")
	table, _, _ := strings.Cut(string(page), "\n## Permissions")
	var listed []string
	for _, row := range regexp.MustCompile("(?m)^\\| `([A-Z]+ /.*?)` \\|.*?\\|").FindAllStringSubmatch(table, -1) {
		cells, route := row[0], row[1]
		listed = append(listed, route)
		var parameters []string
		for _, name := range parameterName.FindAllStringSubmatch(cells, -1) {
			parameters = append(parameters, name[1])
		}
		if strings.Contains(cells, "the settings") {
			parameters = slices.AppendSeq(parameters, maps.Keys(settings))
		}
		require.ElementsMatch(t, slices.Collect(maps.Keys(routes[route].parameters)), parameters, route)
	}
	require.ElementsMatch(t, slices.Collect(maps.Keys(routes)), listed)
}
