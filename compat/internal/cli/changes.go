package cli

import (
	"slices"
	"strings"
)

// changes are the changes of later releases that explain why a recording differs. An exception
// names one. Its function takes the change out of a result, which must then equal the recording.
var changes = map[string]func(r *recording, o outcome) outcome{
	"5.2.6: migrate has options": withoutMigrateOptions,
}

// withoutMigrateOptions removes these options from the synopsis and the help of "migrate".
func withoutMigrateOptions(_ *recording, o outcome) outcome {
	const synopsis = " migrate <sid> <node>"
	for _, text := range []*string{&o.stdout, &o.stderr} {
		paragraphs := strings.SplitAfter(strings.ReplaceAll(*text, synopsis+" [OPTIONS]", synopsis), "\n\n")
		*text = strings.Join(slices.DeleteFunc(paragraphs, func(p string) bool {
			name, _, _ := strings.Cut(strings.TrimPrefix(p, "  --"), " ")
			return slices.Contains([]string{"resource-type", "skip-config-check", "with-conntrack-state"}, name)
		}), "")
	}
	return o
}
