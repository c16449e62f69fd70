package hactl

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse"
	"pveha/cfgparse/hacfg"
	"pveha/internal/store"
)

func manualPage(t *testing.T, name string) string {
	page, err := os.ReadFile("../docs/" + name)
	require.NoError(t, err)
	return string(page)
}

// The predictions of that page need a master, so they are only parsed.
func TestGuestsPage(t *testing.T) {
	m := lab()
	m.Files[store.ResourcesFile] = ""
	calls := regexp.MustCompile(`(?m)^    ha-manager ([^#\n]*)`).FindAllStringSubmatch(manualPage(t, "tasks/guests.md"), -1)
	require.NotEmpty(t, calls)
	predicts := regexp.MustCompile(`--dry-run|^explain|^simulate`)
	for _, call := range calls {
		require.False(t, program.Read(strings.Fields(call[1])).Unknown, call[1])
		if !predicts.MatchString(call[1]) {
			m.must(t, call[1])
		}
	}
	require.Equal(t, "vm: 101\n\nct: 200\n\tmax_restart 2\n\n", m.Files[store.ResourcesFile])
	require.Equal(t, "resource-affinity: apart\n\taffinity negative\n\tresources ct:200,vm:101\n\n", m.Files[store.RulesFile])
}

func TestSettingsPage(t *testing.T) {
	sections := map[string]string{}
	for section := range strings.SplitSeq(manualPage(t, "reference/settings.md"), "\n## ") {
		file, text, _ := strings.Cut(section, "\n")
		sections[file] = text
	}
	sections[store.PoliciesFile] = manualPage(t, "reference/policies.md")
	sections[store.FenceOptionsFile] = manualPage(t, "reference/fence-devices.md")
	lists := func(file, prefix string, properties []cfgparse.Property) {
		require.NotEmpty(t, properties, file)
		for _, property := range properties {
			require.Contains(t, sections[file], "`"+prefix+property.Name+"`", file)
		}
	}
	for file, schema := range map[string]*cfgparse.Schema{
		store.ResourcesFile: hacfg.ResourceSchema(), store.RulesFile: hacfg.RuleSchema(),
		store.GroupsFile: hacfg.GroupSchema(), store.PoliciesFile: hacfg.PoliciesSchema(),
	} {
		for _, sectionType := range schema.Types {
			lists(file, "", sectionType.Properties)
		}
	}
	lists(store.FenceOptionsFile, "", hacfg.FenceOptionsSchema())
	for _, property := range hacfg.DatacenterSchema() {
		if property.Name == "ha" || property.Name == "crs" {
			lists(store.DatacenterFile, property.Name+": ", property.Parts)
		}
	}
}
