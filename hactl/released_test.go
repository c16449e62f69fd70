package hactl

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pveha/hactl/chronicle"
	"pveha/hactl/cmdline"
	"pveha/hactl/doctor"
	"pveha/hactl/whatif"
	"pveha/testbed/kit/released"
)

// offers returns what a script may rely on when it gives or leaves out an option.
func offers(command string, o *cmdline.Option) []string {
	option := command + " --" + o.Name
	lines := []string{fmt.Sprintf("%s takes: %s", option, o.Kind)}
	if !o.Required {
		lines = append(lines, option+" may be left out")
	}
	for _, value := range o.Enum {
		lines = append(lines, option+" may be: "+value)
	}
	return lines
}

func TestReleasedCommandsAndOptions(t *testing.T) {
	var today []string
	for alias, words := range program.Aliases {
		today = append(today, alias+" means: "+words)
	}
	for _, c := range program.Commands {
		today = append(today, c.Words)
		for i, name := range c.Args {
			today = append(today, fmt.Sprintf("%s argument %d: %s", c.Words, i+1, name))
		}
		for _, name := range c.OptionNames() {
			today = append(today, offers(c.Words, c.Option(name))...)
		}
		for _, variant := range c.ByType {
			for _, o := range variant.Options {
				today = append(today, offers(c.Words+" "+variant.Type, &o)...)
			}
		}
	}
	released.Offered(t, "ha-manager-options.txt", today)
}

// The JSON of the commands that the Perl stack has too is in the recordings of compat/cli.
func TestReleasedJSONKeys(t *testing.T) {
	released.Offered(t, "ha-manager-json.txt", slices.Concat(
		released.Keys[StatusReport]("status"),
		released.Keys[explained]("explain"),
		released.Keys[whatif.Report]("simulate"),
		released.Keys[chronicle.Report]("history"),
		released.Keys[doctor.Report]("doctor"),
		released.Keys[fenceReport]("fence status"),
	))
}

func TestReleasedExitCodes(t *testing.T) {
	var today []string
	note := func(cluster string, m *Memory, calls ...string) {
		for _, call := range calls {
			today = append(today, fmt.Sprintf("%s: %s exits with %d", cluster, call, m.call(strings.Fields(call)...).exit))
		}
	}
	note("healthy", lab(), "status", "status --json", "config", "lint", "fence status", "fence test node1",
		"add vm:102", "add vm:100", "migrate vm:100 node2", "status --dance", "dance")
	broken := lab()
	broken.Files["ha/resources.cfg"] += "nonsense\n"
	note("with a wrong line", broken, "lint", "status")
	alone := lab()
	alone.HasQuorum = false
	note("without quorum", alone, "status")
	released.Offered(t, "ha-manager-exits.txt", today)
}
