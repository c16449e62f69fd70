package observer

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"pveha/hactl"
	"pveha/hactl/doctor"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/inert"
	"pveha/internal/platform"
	"pveha/node"
	"pveha/node/counters"
	"pveha/node/recorder"
	"pveha/packaging/switchover"
	"pveha/pmxcfsio"
)

// Usage lists the commands.
const Usage = `usage: pve-ha-observer COMMAND [OPTIONS]

  report [--json]  compare the decisions of the Perl master with those of pve-ha-go
  doctor           what is wrong, and what to do about it
  simulate         what would happen if a node failed
  explain SID      why a guest is on its node
  lint             mistakes in the HA files, with their lines
  history          what has happened, and why
  metrics          metrics for Prometheus
  status --check   one line for Nagios, Icinga and the like
  help COMMAND     the options of a command

None of them changes anything in the cluster.
`

// Borrowed are the commands of ha-manager.
var Borrowed = platform.ObserverCommands

// The exit statuses beside those of the borrowed commands.
const (
	exitFindings = 1
	exitUsage    = 2
)

// Node is the node on which the commands run.
type Node struct {
	Name string
	Root string       // of pmxcfs; "": the usual one
	IPC  pmxcfsio.IPC // may be nil
	Dir  string       // of the record
	// EncoderDir is that of [hactl.Exporter].
	EncoderDir string
	// Machine is [doctor.ThisMachine] on a real node.
	Machine func(context.Context) *doctor.Machine
}

// Run executes a call, and returns its exit status. The program has called [hactl.UseObserver].
func (n Node) Run(ctx context.Context, stdio hactl.Stdio, args []string) int {
	fs, err := pmxcfsio.NewReadOnly(n.Root, n.IPC)
	if err != nil {
		fmt.Fprintln(stdio.Err, err)
		return hactl.ExitFailed
	}
	command, argument := wordAt(args, 0), wordAt(args, 1)
	wantsHelp := slices.Contains([]string{"help", "--help", "-h"}, command)
	wantsJSON := len(args) == 2 && argument == "--json"
	switch {
	case slices.Contains(Borrowed, command), wantsHelp && slices.Contains(Borrowed, argument):
		return hactl.Run(ctx, hactl.Env{ReadEnv: n.environment(node.Pmxcfs{FS: fs})}, stdio, args)
	case wantsHelp, command == "report" && argument == "--help":
		fmt.Fprint(stdio.Out, Usage)
		return hactl.ExitOK
	case command == "report" && (len(args) == 1 || wantsJSON):
		return n.report(ctx, fs, stdio, wantsJSON)
	case len(args) > 0:
		fmt.Fprintf(stdio.Err, "pve-ha-observer does not know '%s'.\n", inert.Line(strings.Join(args, " ")))
	}
	fmt.Fprint(stdio.Err, Usage)
	return exitUsage
}

// wordAt returns args[i], or "" if there are fewer arguments.
func wordAt(args []string, i int) string {
	if i >= len(args) {
		return ""
	}
	return args[i]
}

func (n Node) environment(files node.Pmxcfs) hactl.ReadEnv {
	env := hactl.NewEnv(hactl.NodeConfig{FS: files, IPC: n.IPC, Node: n.Name, Root: os.Geteuid() == 0, HistoryDir: n.Dir}).ReadEnv
	env.Watchdog, env.Machine = nil, n.Machine
	env.Exporter = hactl.Exporter{
		FS: files, Node: n.Name, CountsDir: counters.DefaultDir, Corosync: "/etc/corosync/corosync.conf", EncoderDir: n.EncoderDir,
	}
	env.NewPredictor = func(ctx context.Context, s *snapshot.Snapshot) (hactl.Predictor, error) {
		predictor, err := hactl.NewPredictor(ctx, s, files)
		if model, ok := predictor.(*whatif.Model); ok && err == nil {
			return model.WithPerlMasters(), nil
		}
		return nil, err
	}
	return env
}

func (n Node) report(ctx context.Context, fs *pmxcfsio.FS, stdio hactl.Stdio, asJSON bool) int {
	if os.Geteuid() != 0 {
		fmt.Fprintln(stdio.Err, "please run as root")
		return hactl.ExitFailed
	}
	events, err := recorder.Read(n.Dir, recorder.Filter{NoReplay: true})
	if err != nil {
		fmt.Fprintln(stdio.Err, "cannot read the record:", err)
		return hactl.ExitFailed
	}
	r := NewReport(n.Name, events, time.Now())
	var checks strings.Builder
	machine := n.Machine(ctx)
	candidate := switchover.Node{Name: n.Name, Root: switchover.Root(machine.Root), Cluster: node.Pmxcfs{FS: fs}, Out: &checks, Ahead: true, Run: machine.Run, Now: time.Now}
	may := candidate.Check(ctx)
	r.SetSwitch(may, checks.String())
	text := r.Text()
	if asJSON {
		data, _ := json.MarshalIndent(r, "", "  ") // it has no value that could fail
		text = string(data) + "\n"
	}
	fmt.Fprint(stdio.Out, inert.Text(text))
	if len(r.Findings) > 0 {
		return exitFindings
	}
	return hactl.ExitOK
}
