package hactl

import (
	"context"
	"slices"

	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
)

// The Perl command requires the type in "rules set TYPE NAME". The table has to say so too, because the help and the
// errors are those of that command. The type is therefore filled in before a call is parsed.

// ruleWithoutType returns the name in a call "rules set NAME", and "" for any other call.
func ruleWithoutType(m cmdline.Match) string {
	if m.Command == nil || m.Command.Words != "rules set" {
		return ""
	}
	args := m.Command.Positional(m.Args)
	if len(args) != 1 || slices.Contains(m.Command.Option("type").Enum, args[0]) {
		return ""
	}
	return args[0]
}

// withRuleType returns the arguments of a call, with the type of an existing rule if they lack it.
func withRuleType(ctx context.Context, q *cli.Query, m cmdline.Match) []string {
	name := ruleWithoutType(m)
	if name == "" {
		return m.Args
	}
	rules, err := q.Quietly().Rules(ctx)
	if err != nil || rules.ByID[name] == nil {
		return m.Args
	}
	return append([]string{string(rules.ByID[name].Type)}, m.Args...)
}
