package hactl

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"runtime/debug"
	"syscall"

	"golang.org/x/term"

	"pveha/crm/pve"
	"pveha/hactl/internal/cli"
	"pveha/hactl/internal/commands"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
	"pveha/internal/process"
	"pveha/internal/remedy"
	"pveha/internal/store"
	hanode "pveha/node"
	"pveha/node/replication"
)

// heapGrowth lets the heap grow to a few dozen MB before the first garbage collection.
// Most commands have ended by then.
const heapGrowth = 1000

// heapLimit ends that growth, which would take gigabytes for the largest files.
const heapLimit = 256 << 20

// Main executes the call of this process, and returns its exit status. environment also returns what ends it.
func Main(environment func() (cli.Env, func(), error)) int {
	return WithConsole(func(ctx context.Context, stdio Stdio) int {
		env, end, err := environment()
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		defer end()
		return Run(ctx, env, stdio, os.Args[1:])
	})
}

// WithConsole gives a call the signals and the streams of this process, and returns its exit status.
func WithConsole(call func(context.Context, Stdio) int) int {
	debug.SetGCPercent(heapGrowth)
	debug.SetMemoryLimit(heapLimit)
	_ = process.NoCoreDumps()                    // for the passwords in fence.cfg; it fails only without /proc
	if os.Getenv(commands.TaskVariable) == "1" { // the output is the log of a task in the web interface
		remedy.UseButtons()
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	defer stop()
	stdio := Stdio{In: os.Stdin, Out: os.Stdout, Err: os.Stderr, Getenv: os.Getenv}
	if term.IsTerminal(int(os.Stdout.Fd())) {
		stdio.Terminal = terminal{}
	}
	if term.IsTerminal(int(os.Stdin.Fd())) {
		stdio.Hidden = readHidden
	}
	return call(ctx, stdio)
}

// NewPredictor adds the other inputs of a master to a snapshot. It gets them from the environment of a CRM, which
// is only read. That stays open until ctx ends, for the files of the guests.
func NewPredictor(ctx context.Context, s *snapshot.Snapshot, files store.Store) (cli.Predictor, error) {
	master, err := pve.New(pve.Config{Config: hanode.Config{Node: s.Node, Files: files}, OnlyKnownAgents: true})
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, master.Close)
	return whatif.New(s, withLocalReplicas{master})
}

// withLocalReplicas adds this node's replication state to a prediction, because a Perl LRM does not publish it.
type withLocalReplicas struct{ *pve.CRM }

// LocalReplicas implements [feasible.LocalReplicas].
func (src withLocalReplicas) LocalReplicas(node string) ha.Conditions {
	if node != src.NodeName() {
		return ha.Conditions{}
	}
	replicas, _ := replication.Read(replication.StateFile) // doctor reports the error
	return replicas
}

// terminal is the terminal that the command was started from.
type terminal struct{}

func (terminal) Size() (columns, rows int) {
	columns, rows, err := term.GetSize(int(os.Stdout.Fd()))
	if err != nil {
		return 0, 0
	}
	return columns, rows
}

func (terminal) Keys() (<-chan byte, func(), error) {
	in := int(os.Stdin.Fd())
	if !term.IsTerminal(in) {
		return nil, func() {}, nil
	}
	state, err := term.MakeRaw(in)
	if err != nil {
		return nil, nil, fmt.Errorf("cannot read single keys: %w", err)
	}
	keys := make(chan byte)
	go func() {
		for {
			var key [1]byte
			if n, err := os.Stdin.Read(key[:]); n == 0 || err != nil {
				return
			}
			keys <- key[0]
		}
	}()
	return keys, func() { _ = term.Restore(in, state) }, nil
}
