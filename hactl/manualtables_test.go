package hactl

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/cmdline"
	"pveha/internal/platform"
	"pveha/testbed/kit/golden"
)

// The manual's tables of settings are generated from the options of the commands that change them.

func TestManualListsThePolicySettings(t *testing.T) {
	add := commandNamed(t, "policy add")
	var table strings.Builder
	table.WriteString("| Type | Setting | Values | Default | Meaning |\n|---|---|---|---|---|\n")
	for _, row := range settingRows(add.Options, add.Args) {
		table.WriteString("| any " + row)
	}
	for _, variant := range add.ByType {
		for _, row := range settingRows(variant.Options, add.Args) {
			table.WriteString("| `" + variant.Type + "` " + row)
		}
	}
	golden.Section(t, "../docs/reference/policies.md", "settings", table.String())
}

func TestManualListsTheFenceOptions(t *testing.T) {
	const inDatacenterFile = "mode"
	rows := settingRows(commandNamed(t, "fence options set").Options, []string{inDatacenterFile})
	table := "| Option | Values | Default | Meaning |\n|---|---|---|---|\n" + strings.Join(rows, "")
	golden.Section(t, "../docs/reference/fence-devices.md", "options", table)
}

func commandNamed(t *testing.T, words string) *cmdline.Command {
	t.Helper()
	command := program.Match(strings.Fields(words)).Command
	require.NotNil(t, command, words)
	return command
}

// optionsOfTheCall change how a command runs, and are not stored.
var optionsOfTheCall = []string{"delete", "digest", "dry-run", "json", "output-format"}

// settingRows returns a Markdown row for each option that is stored as a setting, except for the omitted ones.
func settingRows(options []cmdline.Option, omitted []string) (rows []string) {
	const aboutDurations = " A duration is "
	for _, option := range options {
		if slices.Contains(optionsOfTheCall, option.Name) || slices.Contains(omitted, option.Name) {
			continue
		}
		meaning, _, _ := strings.Cut(platform.Text(option.Help), aboutDurations)
		if option.OnlyOn == platform.Etcd {
			meaning = "Only on etcd. " + meaning
		}
		values := cmp.Or(option.TypeText, strings.Join(option.Enum, ", "), string(option.Kind))
		values = strings.NewReplacer("<sid>{,<sid>}*", "resources", "<", "", ">", "", " | ", ", ").Replace(values)
		rows = append(rows, fmt.Sprintf("| %#q | %s | %s | %s |\n", option.Name, values, option.Default, meaning))
	}
	return rows
}
