package hactl

import (
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/internal/cli"
)

// perlCommand notes what is asked of the Perl command.
type perlCommand struct {
	version string
	broken  error
	asked   int
	calls   [][]string
}

func (*perlCommand) String() string { return "/perl" }

func (p *perlCommand) Newer() string {
	p.asked++
	return p.version
}

func (p *perlCommand) Exec(args []string) error {
	p.calls = append(p.calls, args)
	return p.broken
}

// callsOfTomorrow are calls that a newer release may have.
var callsOfTomorrow = []string{
	"drain node1", // a command
	"--usage",     // or an option in its place
	"group list",  // that is the beginning of several of pve-ha-go
	"expl",        // or of one that has no short form
	"rules check", // a subcommand
	"ru check",    // of a shortened command
	"crm-command node-maintenance status node1",
	"migrate vm:100 node2 --bwlimit 100", // an option
	"crm mig vm:100 node2 -bwlimit=100",
	"migrate vm:100 node2 --with-conntrack-state 1 --bwlimit 100",
	"relocate vm:100 node2 --skip-config-check 1",   // that pve-ha-go has for another command
	"migrate ct:200 node2 --with-conntrack-state 1", // or another type
	"migrate vm:100 node2 --timeout 30",             // or only together with --wait
	"set vm:100 --max 3",                            // or that is the beginning of several
	"status --output-format xml",
	"rules add node-affinity r1 --resources vm:100 --nodes node1 --weight 3",
	"rules add resource-affinity r1 --resources vm:100,vm:101 --affinity positive --strict 1",
	"set vm:100 --state paused", // a value
	"crm-command disarm-ha drain",
	"rules add storage-affinity r1 --resources vm:100",
	"set vm:100 --max_restart unlimited",
	"set vm:100 --failback later",
	"add pod:7", // a type of resource
	"rules add node-affinity r1 --resources vm:100,pod:7 --nodes node1",
	"set vm:100 --delete comment,priority",            // a property
	"crm-command node-maintenance enable node1 node2", // more arguments, or fewer
	"crm-command stop vm:100",
	"help drain", "help rules check --verbose 1", "help --all",
}

func TestUnknownCallsGoToANewerPerlCommand(t *testing.T) {
	for _, call := range callsOfTomorrow {
		args := strings.Fields(call)
		newer := &perlCommand{version: "5.9"}
		require.Empty(t, HandOver(newer, args), call)
		require.Equal(t, [][]string{strings.Fields(call)}, newer.calls, call)

		equal := &perlCommand{}
		require.Empty(t, HandOver(equal, args), call)
		require.Empty(t, equal.calls, call)
	}
}

// What is handed over is nothing that pve-ha-go would have done.
func TestHandedOverCallsAreRefusedByGoCommand(t *testing.T) {
	for _, call := range callsOfTomorrow {
		m := lab()
		a := m.call(strings.Fields(call)...)
		require.Equal(t, cli.ExitFailed, a.exit, call)
		require.Equal(t, lab().Files, m.Files, call)
	}
}

func TestKnownCallsDoNotLookForThePerlCommand(t *testing.T) {
	for _, call := range []string{
		"", "rules", "crm-command node", "fence", "status", "stat --verb", "status --json", "verifyapi", "bashcomplete ha-manager dr ha-manager",
		"help", "help new", "help migrate", "help ru", "help fence", "help fence status --verbose 0",
		"migrate 100 node2 --with 0 -skip", "migrate vm:100 node2 --wait --timeout 5", "set vm:100 --delete comment,max_restart",
		"rules set node-affinity r1 --delete strict", "remove vm:999", "add vm:102 --comment pod:7",
		"set vm:100 --comment " + strings.Repeat("é", program.Lookup("add").Option("comment").MaxChars),
		"explain", "lint --all", "fence test node1 node2", // mistakes in commands that only pve-ha-go has
	} {
		perl := &perlCommand{version: "5.9"}
		require.Empty(t, HandOver(perl, strings.Fields(call)), call)
		require.Zero(t, perl.asked, call)
	}
}

// The Perl command would complain of our option, and without it the call would mean something else.
func TestCallWithExtensionIsNotHandedOver(t *testing.T) {
	for call, native := range map[string]string{
		"migrate vm:100 node2 --wait --bwlimit 100":             "--wait",
		"migrate vm:100 node2 --bwlimit 100 --timeout 9 --wait": "--wait",
		"status --json --all":                                   "--json",
		"fence stauts":                                          "fence",
		"help watchdog feed":                                    "watchdog",
	} {
		perl := &perlCommand{version: "5.9"}
		require.Equal(t, "pve-ha-manager 5.9 is installed and may know more, but a call with '"+native+"' is not handed to it; its command is /perl",
			HandOver(perl, strings.Fields(call)))
		require.Empty(t, perl.calls, call)
		require.Empty(t, HandOver(&perlCommand{}, strings.Fields(call)), call)
	}
}

func TestPerlCommandThatCannotBeRunIsNamed(t *testing.T) {
	require.Equal(t, "pve-ha-manager 5.9 is installed and may know more, but /perl cannot be run: permission denied",
		HandOver(&perlCommand{version: "5.9", broken: syscall.EACCES}, []string{"drain"}))
}
