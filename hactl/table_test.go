package hactl

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/internal/cli"
)

func TestPrefixesAreUniqueOrAmbiguous(t *testing.T) {
	for i := range program.Commands {
		c := &program.Commands[i]
		words := strings.Fields(c.Words)
		require.Same(t, c, program.Match(words).Command)
		last := words[len(words)-1]
		for n := 1; n < len(last); n++ {
			short := append(slices.Clone(words[:len(words)-1]), last[:n])
			m := program.Match(short)
			if c.New {
				require.NotSame(t, c, m.Command, "new words have no short forms: %s", short)
				continue
			}
			if m.Command != nil {
				require.True(t, strings.HasPrefix(m.Command.Words, strings.Join(short, " ")))
				continue
			}
			require.True(t, m.Group, short)
		}
	}
}

func TestTable(t *testing.T) {
	seen := map[string]bool{}
	for _, c := range program.Commands {
		require.False(t, seen[c.Words], c.Words)
		seen[c.Words] = true
		require.NotEmpty(t, c.Help, c.Words)
		_, reads := c.Action.(cli.Reader)
		_, writes := c.Action.(cli.Writer)
		require.True(t, reads || writes || c.Words == "help", "%s does nothing", c.Words)
		for _, name := range c.Args {
			require.NotNil(t, c.Option(name), "%s %s", c.Words, name)
		}
		for _, name := range c.OptionNames() {
			o := c.Option(name)
			require.NotEmpty(t, o.Help, "%s --%s", c.Words, name)
			require.NotEmpty(t, o.Kind, "%s --%s", c.Words, name)
			require.Equal(t, strings.ToLower(name), name)
		}
	}
	for alias, target := range program.Aliases {
		require.Nil(t, program.Lookup(alias))
		m := program.Match(strings.Fields(alias))
		require.Equal(t, program.Name+" "+target, m.Shown)
		require.True(t, m.Command != nil || m.Group, alias)
	}
}
