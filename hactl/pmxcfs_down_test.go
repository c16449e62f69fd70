package hactl

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/cmdline"
	"pveha/hactl/historyquery"
	"pveha/hactl/internal/cli"
	"pveha/hactl/report"
)

// waysDown has the two ways in which pmxcfs is down, with what the Perl command and pve-ha-go say then.
var waysDown = []struct {
	err          error
	perl, native string
}{
	{
		fmt.Errorf("%w: %w", cli.ErrUnreachable, syscall.ECONNREFUSED),
		"ipcc_send_rec[1] failed: Connection refused\nipcc_send_rec[2] failed: Connection refused\n" +
			"ipcc_send_rec[3] failed: Connection refused\nUnable to load access control list: Connection refused\n",
		"pmxcfs does not answer; see 'systemctl status pve-cluster'\n",
	},
	{
		cli.ErrNotMounted,
		"pve configuration filesystem (pmxcfs) not mounted\n",
		"pmxcfs is not mounted on /etc/pve; see 'systemctl status pve-cluster'\n",
	},
}

// callOf returns a call of a command with the arguments and options that it cannot do without.
func callOf(c *cmdline.Command) []string {
	value := func(o *cmdline.Option) string {
		switch {
		case len(o.Enum) > 0:
			return o.Enum[0]
		case o.Kind == cmdline.Integer:
			return "1"
		case o.Name == "sid":
			return "vm:100"
		}
		return "node2"
	}
	args := strings.Fields(c.Words)
	for _, name := range c.Args {
		if o := c.Option(name); o.Required {
			args = append(args, value(o))
		}
	}
	for i, o := range c.Options {
		if o.Required && !slices.Contains(c.Args, o.Name) {
			args = append(args, "--"+o.Name, value(&c.Options[i]))
		}
	}
	return args
}

func callWithout(t *testing.T, access error, args ...string) answer {
	m := &Memory{NodeName: "node1", Time: testTime, AccessErr: access}
	env := m.Env()
	env.Editor = noWriter{t}
	env.History = &historyquery.Machine{
		Node: "node1", Dir: t.TempDir(), Clock: m,
		Peers: func(context.Context) ([]historyquery.Peer, error) { return nil, access },
	}
	env.Report = &report.Machine{} // without patience, it runs no program
	var out, problems strings.Builder
	exit := Run(t.Context(), env, Stdio{Out: &out, Err: &problems}, args)
	return answer{out.String(), problems.String(), exit}
}

func TestCommandsWithoutPmxcfs(t *testing.T) {
	for _, down := range waysDown {
		// A standalone call that needs pmxcfs words the answer itself.
		standalone := func(args []string) {
			a := callWithout(t, down.err, args...)
			require.NotContains(t, a.stdout+a.stderr, down.perl, args)
			if a.exit != cli.ExitOK {
				require.Contains(t, a.stdout+a.stderr, down.native, args)
			}
		}
		for i := range program.Commands {
			c := &program.Commands[i]
			args := callOf(c)
			if c.Words == "report" {
				args = []string{"report", "-"}
			}
			switch {
			case c.Standalone:
				standalone(args)
				continue
			case c.New:
				require.Equal(t, answer{stderr: down.native, exit: cli.ExitFailed}, callWithout(t, down.err, args...), args)
			default:
				require.Equal(t, answer{stderr: down.perl, exit: cli.ExitFailed}, callWithout(t, down.err, args...), args)
			}
			for _, name := range c.OptionNames() {
				with := append(slices.Clone(args), "--"+name+"="+append(slices.Clone(c.Option(name).Enum), "1")[0])
				switch o := c.Option(name); {
				case o.Standalone:
					require.Equal(t, cmdline.Boolean, o.Kind, with)
					standalone(with)
				case o.New && o.Needs == "":
					require.Equal(t, answer{stderr: down.native, exit: cli.ExitFailed}, callWithout(t, down.err, with...), with)
				}
			}
		}
	}
}

func TestHelpAndHistoryWorkWithoutPmxcfs(t *testing.T) {
	for _, down := range waysDown {
		for _, call := range []string{"help", "help new", "help lint", "help rules", "he add --verbose", "--help", "fence", "policy delete shop"} {
			args := strings.Fields(call)
			require.Equal(t, lab().call(args...), callWithout(t, down.err, args...), call)
		}
		require.Zero(t, callWithout(t, down.err, "history").exit)
	}
}

func TestStandaloneOptionCountsOnlyWhenItIsOn(t *testing.T) {
	p := cmdline.Program{Commands: []cmdline.Command{{
		Words: "status", Options: []cmdline.Option{{Name: "check", Kind: cmdline.Boolean, New: true, Standalone: true}},
	}}}
	for call, want := range map[string]bool{"status --check": true, "status --check 0": false, "status": false} {
		require.Equal(t, want, p.Read(strings.Fields(call)).Standalone, call)
	}
	for _, down := range waysDown {
		err := cli.NewQuery(cli.ReadEnv{Cluster: &Memory{AccessErr: down.err}}, Stdio{}).Reach(t.Context())
		require.ErrorIs(t, err, down.err)
		require.Equal(t, down.native, cli.ErrorText(err))
	}
	require.NoError(t, cli.NewQuery(cli.ReadEnv{Cluster: lab()}, Stdio{}).Reach(t.Context()))
}
