package pve

import (
	"context"
	"fmt"
	"os"
	"time"

	"pveha/internal/ha"
	"pveha/lrm/action"
	"pveha/lrm/internal/systemd"
	"pveha/lrm/worker"
	"pveha/node/launch"
)

// journalFlushTimeout is how long a finished worker waits for its log messages to be written.
const journalFlushTimeout = 5 * time.Second

// runWorker is the main function of a worker. It executes the command in the record that the
// daemon names on the command line.
func (c ProgramConfig) runWorker(openStore func() (launch.Cluster, error), args []string) int {
	if len(args) != 1 {
		fmt.Fprintf(os.Stderr, "usage: %s %s RECORD (the daemon calls it)\n", programName, workerVerb)
		return 2
	}
	log := launch.OpenJournal(programName, false)
	defer log.Close(journalFlushTimeout)
	return worker.Child(args[0], func(job worker.Job) action.Outcome {
		cluster, err := openStore()
		if err != nil {
			return action.Outcome{Code: ha.ExitNotRun, Err: err}
		}
		defer cluster.Close()
		out := action.Execute(workerEnv{cluster.Node, log.Log}, c.Agent(cluster, job.Command, log.Log), job.Command, job.Service, job.Configured)
		hasFailed := out.Code == ha.ExitError || out.Unknown()
		if job.Command.State == ha.Started && hasFailed && isShuttingDown() {
			return action.Hindered(ha.WaitShutdown)
		}
		return out
	}, log.Log)
}

// isShuttingDown reports whether the node is known to shut down. systemd then refuses to start guests, possibly long
// before it stops the LRM. The worker asks, so that the daemon does not wait for systemd.
func isShuttingDown() bool {
	shutdown, _, err := systemd.New("", func(ha.Entry) {}).Shutdown(context.Background())
	return err == nil && shutdown
}

// workerEnv is the environment for [action.Execute].
type workerEnv struct {
	node string
	log  func(ha.Entry)
}

// Log writes to the journal.
func (s workerEnv) Log(e ha.Entry) { s.log(e) }

// NodeName returns the name of the local node.
func (s workerEnv) NodeName() string { return s.node }
