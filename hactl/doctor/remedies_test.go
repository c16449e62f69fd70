package doctor

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

// A command that is only text would be shown as a shell command in the web interface.
func TestAdviceHasAnActionForEachCommandWithAButton(t *testing.T) {
	quoted := regexp.MustCompile(`'(ha-manager [^']+)'`)
	withoutButton := regexp.MustCompile(`^ha-manager (doctor|lint|status|watchdog|relocate|fence device trust|node return NODE --forget)`)
	for _, c := range checkCases {
		w := healthy(t)
		c.harm(w)
		for _, f := range w.facts().Run(Doctor | Lint | Switch) {
			require.NotRegexp(t, `%s|\{[Rr]un\}`, f.Advice, f.Check)
			var commands []string
			for _, action := range f.Actions {
				commands = append(commands, action.Command)
			}
			for _, match := range quoted.FindAllStringSubmatch(f.Advice, -1) {
				if !withoutButton.MatchString(match[1]) {
					require.Contains(t, commands, match[1], f.Check)
				}
			}
		}
	}
}
