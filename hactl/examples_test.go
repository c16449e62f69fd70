package hactl

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/internal/cli"
	"pveha/internal/platform"
)

func TestExamplesAreUnderstood(t *testing.T) {
	for _, e := range examples {
		for _, call := range strings.Split(platform.Text(e.call), "\n") {
			words := strings.Fields(call)
			require.Equal(t, cli.Program, words[0])
			m := program.Match(words[1:])
			require.NotNil(t, m.Command, call)
			_, err := m.Command.Parse(m.Args, Stdio{}.Charset(), func(warning string) { t.Error(call, warning) })
			require.NoError(t, err, call)
		}
	}
	require.Contains(t, ManPage(), "\n.nf\nha\\-manager migrate vm:100 node2 \\-\\-wait\n.fi\n")
}
