package hactl

import (
	"context"
	"encoding/json"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/cmdline"
	"pveha/hactl/internal/cli"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/internal/store"
)

func TestHelpLeadsToEveryCommand(t *testing.T) {
	for _, call := range []string{"help", "help --verbose 0"} {
		a := lab().call(strings.Fields(call)...)
		for _, c := range program.Commands {
			require.Regexp(t, "(ha-manager|\n ) "+c.Words+" ", a.stdout, call)
		}
	}
	for _, call := range []string{"", "dance"} {
		a := lab().call(strings.Fields(call)...)
		for _, task := range program.Tasks { // TestOverview checks that these have every command
			for _, entry := range task.Commands {
				require.Contains(t, a.stderr, entry, call)
			}
		}
	}
}

func TestHelpHasStraightColumns(t *testing.T) {
	_, added, _ := strings.Cut(lab().call("help").stdout, cmdline.AdditionsHeading())
	commands, _, _ := strings.Cut(added, "\n\n")
	columns := map[int]bool{}
	for line := range strings.Lines(commands) {
		columns[strings.LastIndex(line, "  ")] = true
	}
	require.Len(t, columns, 1, commands)
}

func TestOverview(t *testing.T) {
	overview := callWithout(t, cli.ErrNotMounted, "--help")
	require.Zero(t, overview.exit)
	require.Empty(t, overview.stderr)
	require.Equal(t, overview, lab().call("-h"))
	require.Equal(t, lab().call("help", "rules"), lab().call("--help", "rules"))

	t.Run("fits one screen", func(t *testing.T) {
		require.Less(t, strings.Count(overview.stdout, "\n"), 24)
		for line := range strings.Lines(overview.stdout) {
			require.LessOrEqual(t, len(line), 80, line)
		}
	})
	t.Run("has every command once", func(t *testing.T) {
		var listed, all []string
		for _, task := range program.Tasks {
			for _, entry := range task.Commands {
				require.Contains(t, overview.stdout, entry)
				words := strings.Fields(entry)
				group, alternatives := words[:len(words)-1], words[len(words)-1]
				for word := range strings.SplitSeq(alternatives, "|") {
					command := program.Match(append(slices.Clone(group), word)).Command
					require.NotNil(t, command, entry)
					listed = append(listed, command.Words)
				}
			}
		}
		for _, c := range program.Commands {
			all = append(all, c.Words)
		}
		require.ElementsMatch(t, all, listed)
	})
	t.Run("is not handed to a newer Perl command", func(t *testing.T) {
		perl := &perlCommand{version: "9.9.9"}
		require.Empty(t, HandOver(perl, []string{"--help"}))
		require.Empty(t, perl.calls)
	})
}

func TestHelpShowsOptionsOfThePlatform(t *testing.T) {
	for _, call := range []string{"policy add --help", "policy set --help", "help new"} {
		help := lab().must(t, call).stdout
		require.Contains(t, help, "--silence", call)
		require.NotRegexp(t, "--(tcp|http|mounts|interfaces)", help, call)
	}
	accepted := program.Read(strings.Fields("policy add health alive --all --tcp 80"))
	require.False(t, accepted.Unknown, "a script may pass the option")
}

func TestAllCommands(t *testing.T) {
	t.Run("every command answers help", func(t *testing.T) {
		for i := range program.Commands {
			c := &program.Commands[i]
			words := strings.Fields(c.Words)
			help := lab().must(t, "help "+c.Words)
			for _, o := range c.Options {
				if (c.New || o.New) && o.OnlyOn != platform.Etcd {
					require.Regexp(t, "(--|<)"+o.Name, help.stdout, c.Words)
				}
			}
			for _, call := range [][]string{words, callOf(c)} {
				require.Equal(t, help, callWithout(t, cli.ErrNotMounted, append(slices.Clone(call), "--help")...), call)
			}
			for n := 1; n < len(words); n++ {
				group := strings.Join(words[:n], " ")
				require.Contains(t, lab().must(t, group+" --help").stdout, "ha-manager "+c.Words+" ")
				require.Contains(t, lab().call(append(words[:n:n], "dance")...).stderr, "ha-manager "+c.Words+" ", "after a mistyped word")
			}
		}
		m := lab()
		m.must(t, "set vm:100 --comment --help")
		require.Contains(t, m.Files[store.ResourcesFile], "comment --help", "a value is no option")
	})

	// What the Perl commands changed in silence, they still do. Nothing else prints without the two options.
	t.Run("every command that prints has the formats", func(t *testing.T) {
		for i := range program.Commands {
			if c := &program.Commands[i]; c.Option("json") == nil || c.Option("output-format") == nil {
				require.True(t, c.Words == "help" || lab().call(callOf(c)...).stdout == "", c.Words)
			}
		}
	})

	t.Run("every new option for a time takes units", func(t *testing.T) {
		for _, c := range program.Commands {
			for _, name := range c.OptionNames() {
				if o := c.Option(name); (c.New || o.New) && o.Kind == cmdline.Integer && !slices.Contains([]string{"tries", "limit", "max-restarts", "max-crashes", "retries", "isolation-reset-minutes"}, name) {
					require.NotNil(t, o.Normal, "%s --%s is neither a duration nor a known count", c.Words, name)
				}
			}
		}
	})
}

// Case 77 of the public reports.
func TestMistypedPolicyCommandShowsTheOthers(t *testing.T) {
	a := callWithout(t, cli.ErrUnreachable, "policy", "delete", "shop")
	require.Equal(t, cli.ExitFailed, a.exit)
	require.Contains(t, a.stderr, "ha-manager policy remove <policy>")
}

// printingCalls has a call that succeeds, for the commands whose call without options does not.
var printingCalls = map[string]string{
	"add": "vm:102", "fence confirm": "node3 --yes", "cluster shutdown": "--dry-run",
	"policy add": "retry more --all", "policy set": "again --tries 2", "policy remove": "again",
	"rules add": "node-affinity r2 --resources ct:200 --nodes node1", "rules set": "node-affinity r1 --strict 1", "rules remove": "r1",
	"set": "vm:100 --state stopped", "crm-command stop": "vm:100 60",
	"fence agent show": "fence_bmc", "fence device add": "pdu fence_bmc", "fence device test": "ipmi", "fence options set": "--retries 1",
}

// PrintingCall is a call of a command that takes the options for formats.
type PrintingCall struct {
	Args []string
	// MayRefuse means that it changes something, and that its arguments are guessed.
	MayRefuse bool
}

// PrintingCalls returns one for each such command.
func PrintingCalls() (calls []PrintingCall) {
	for i := range program.Commands {
		c := &program.Commands[i]
		if c.Option("json") == nil {
			continue
		}
		_, writes := c.Action.(cli.Writer)
		call := PrintingCall{callOf(c), writes}
		if rest, known := printingCalls[c.Words]; known {
			call = PrintingCall{strings.Fields(c.Words + " " + rest), false}
		}
		switch c.Option("json").Needs {
		case "dry-run":
			call.Args = append(call.Args, "--dry-run")
		case "wait":
			call = PrintingCall{append(call.Args, "--wait", "--timeout", "1s"), false}
		}
		calls = append(calls, call)
	}
	return calls
}

// PrintingLab returns a cluster for one of them, in which most lists are empty.
func PrintingLab(command string) cli.Env {
	m := watchedLab(func(c watched) {
		c.Offline, c.Dog = []string{"node3"}, &idleDog{}
		c.Files[policyFile] = "retry: again\n\tall 1\n"
		c.Files[store.RulesFile] = "node-affinity: r1\n\tresources vm:100\n\tnodes node1,node2\n"
	})
	m.Versions = map[string]string{"node1": "9.3.0", "node2": "9.3.0", "node3": "9.3.0"}
	if command == "fence" {
		agents, _ := filepath.Abs("testdata/agents") // without them, the calls fail
		m.AgentDirs, m.Files[store.FenceFile] = []string{agents}, "device ipmi fence_bmc\n"
	}
	if strings.HasPrefix(command, "group") {
		m.Files[store.GroupsFile], m.Files[store.ResourcesFile] = "group: node2\n\tnodes node1\n", "vm: 100\n\tgroup node2\n"
	}
	return m.Env()
}

func TestCommandThatChangesSomethingAnswersAProgram(t *testing.T) {
	m := watchedLab(func(c watched) { c.Offline = []string{"node2"} })
	asText := watchedLab(func(c watched) { c.Offline = []string{"node2"} }).must(t, "fence confirm node2 --yes").stdout
	a := m.must(t, "fence confirm node2 --yes --json")
	var got cli.Outcome
	require.NoError(t, json.Unmarshal([]byte(a.stdout), &got))
	require.Equal(t, cli.Outcome{Done: true, Messages: strings.FieldsFunc(asText, func(r rune) bool { return r == '\n' })}, got)
	require.Equal(t, asText, a.stderr, "an administrator who is asked sees why")

	a = m.call("migrate", "vm:100", "node3", "--wait", "--timeout", "1", "--output-format", "json")
	require.Equal(t, cli.ExitProblem, a.exit)
	require.Contains(t, a.stdout, `{"version":1,"done":false,`)
	require.Empty(t, m.call("fence", "confirm", "node1", "--json").stdout, "a refusal has no answer")
	require.Contains(t, m.call("lint", "--json", "--output-format", "yaml").stderr, "--json does not go with --output-format yaml")
	require.Contains(t, m.call("lint", "--output-format", "xml").stderr, "does not have a value in the enumeration")
}

func TestPolicyTakesWhatRulesTakes(t *testing.T) {
	old, twin := policyLab(), policyLab()
	for _, calls := range [][2]string{
		{"policy add order shop --services vm:101 --after vm:100 --timeout 120", "policy add order shop --resources VM:101 --after VM:100 --timeout 2m"},
		{"policy set shop --services vm:101,ct:200", "policy set order shop --resources vm:101,CT:200"},
		{"policy set shop --all --delete services", "policy set order shop --all yes --delete resources"},
		{"policy list --output-format json-pretty", "policy config --json"},
	} {
		require.Equal(t, old.must(t, calls[0]), twin.must(t, calls[1]))
		require.Equal(t, old.Files, twin.Files, calls[1])
	}
	require.Contains(t, twin.call("policy", "set", "retry", "shop", "--disable").stderr, "policy 'shop' has the type order, not retry")
	require.Contains(t, twin.call("policy", "set", "shop", "--timeout", "soon").stderr, `"soon" is not a duration`)

	ofRules := []string{"affinity", "nodes", "strict", "rule"}
	for _, c := range program.Commands {
		if verb, found := strings.CutPrefix(c.Words, "rules "); found {
			own := program.Lookup("policy " + verb)
			require.NotNil(t, own, verb)
			require.Subset(t, append(own.OptionNames(), ofRules...), c.OptionNames(), verb)
		}
	}
}

func TestPolicyFileNamesGuestsByTheirNumbers(t *testing.T) {
	m := policyLab()
	m.Files[policyFile] = "order: shop\n\tservices 101,200\n\tafter 100\n"
	require.Equal(t, map[string]string{"shop": "ct:200 vm:101"}, m.appliesTo(t, ""))
	m.must(t, "remove vm:101")
	require.Equal(t, "order: shop\n\tafter 100\n\tservices 200\n\n", m.Files[policyFile])
}

func TestClusterShutdownDryRun(t *testing.T) {
	o := newOutageLab()
	o.Files["nodes/node1/qemu-server/100.conf"] = "startup: order=1,down=40\n"
	o.Files["nodes/node2/qemu-server/101.conf"] = "startup: order=2\n"
	before := maps.Clone(o.Files)
	require.Regexp(t, `(?s)^Nothing was changed.*within 300 s.*\n1 +vm:101 +node2 .*\n2 +vm:100 +node1 +at most 40 s\n.*nodes:\s+vm:102, ct:200\n`,
		o.must(t, "cluster shutdown --dry-run").stdout)
	o.Offline = []string{"node2"}
	require.Contains(t, o.must(t, "cluster shutdown --dry-run").stdout, "vm:101 would not be stopped: its node node2 is offline")
	require.Equal(t, before, o.Files)

	o.status.Proofs = nil
	o.write()
	require.Equal(t, o.call("cluster", "shutdown"), o.call("cluster", "shutdown", "--dry-run"), "the same refusal")
}

func TestClusterShutdownAtATerminalCanBeCalledOff(t *testing.T) {
	for options, waits := range map[string]bool{"": true, "--yes": false, "--timeout 1m": false} {
		o := newOutageLab()
		ctx, cancel := context.WithCancel(t.Context())
		o.OnSleep = cancel
		a := o.callIn(ctx, Stdio{Terminal: screenOf{}}, strings.Fields("cluster shutdown "+options)...)
		cancel()
		require.Equal(t, waits, strings.Contains(a.stderr, "called off: nothing was changed"), options)
		require.Equal(t, waits, o.Files[store.CommandsFile] == "", options)
	}
}

func TestCheckWarnsWhileTheClusterIsShutDown(t *testing.T) {
	for _, phase := range []ha.ClusterPhase{ha.ClusterStopping, ha.ClusterOff, ha.ClusterWaiting, ha.ClusterStarting} {
		a := watchedLab(func(c watched) { c.manager.Proofs.Cluster = &ha.Cluster{Phase: phase} }).call("status", "--check")
		require.Contains(t, a.stdout, "HA WARNING - the cluster ", phase)
	}
}

func TestPolicyBeyondTheLimitIsRefused(t *testing.T) {
	m := policyLab()
	var first []string
	for id := 1000; id < 1710; id++ {
		name := strconv.Itoa(id)
		m.GuestList[name], first = store.Guest{Node: "node1", Type: "qemu"}, append(first, name)
		m.Files[store.ResourcesFile] += "vm: " + name + "\n\n"
		m.Files["nodes/node1/qemu-server/"+name+".conf"] = "cores: 1\n"
	}
	require.Contains(t, m.call("policy", "add", "order", "wide", "--all", "--after", strings.Join(first, ",")).stderr, "more than 500000 pairs")
	require.NotContains(t, m.Files, policyFile)
}
