package bed

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime/pprof"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// journalLines is how much of a node's journal a report has. A shutdown and a boot
	// take about 200 lines.
	journalLines = 400
	// answerLimit is how long a report waits for each part of a node that may hang.
	answerLimit = 10 * time.Second
)

// goPrograms are the names of the processes whose goroutines are in a report.
var goPrograms = []string{"pve-ha-crm", "pve-ha-lrm", "pve-ha-switch", "ha-manager", "pve-ha-etcd", standInMux, standInPerlCRM, standInPerlLRM}

// Report describes a cluster whose test has failed: the ledger; the status files, jobs,
// processes, journal and goroutines of each node; and the goroutines of this process,
// which is the cluster file system and the hardware.
//
// It aborts the daemons, because that makes them print their goroutines. The cluster is
// of no use afterwards.
func (c *Cluster) Report() string {
	var b strings.Builder
	part := func(title, text string) { fmt.Fprintf(&b, "\n---- %s\n%s\n", title, strings.TrimRight(text, "\n")) }
	part("problems of the test environment", fmt.Sprint(c.Problems()))
	part("ledger", c.ledgerText())
	for _, n := range c.machines() {
		part(n.Name, n.powerText())
		part(n.Name+": status files", within(n.statusFiles))
		part(n.Name+": jobs and failed units", within(n.units))
		part(n.Name+": processes", within(n.processTable))
		part(n.Name+": journal", journalTail(n.Log()))
	}
	// Not before all the rest is known: an abort changes it.
	for _, n := range c.nodes {
		part(n.Name+": goroutines", n.abortDaemons())
	}
	var stacks strings.Builder
	_ = pprof.Lookup("goroutine").WriteTo(&stacks, 1) // a Builder takes everything
	part("goroutines of the test environment", stacks.String())
	return b.String()
}

// within returns the text of a part of the node that may hang, or says that it does.
func within(text func() string) string {
	done := make(chan string, 1)
	go func() { done <- text() }()
	select {
	case t := <-done:
		return t
	case <-time.After(answerLimit):
		return "no answer within " + answerLimit.String()
	}
}

// orError returns the text, or the error if there is one.
func orError(text []byte, err error) string {
	if err != nil {
		return err.Error()
	}
	return strings.TrimSpace(string(text))
}

func (c *Cluster) ledgerText() string {
	notes, err := c.Ledger.Notes()
	var b strings.Builder
	for _, n := range notes {
		fmt.Fprintf(&b, "%s %s %s on %s, process %d\n", n.At.Format("15:04:05.000"), n.Guest, n.What, n.Node, n.PID)
	}
	return orError([]byte(b.String()), err)
}

func (n *Node) powerText() string {
	text := fmt.Sprintf("power on: %t", n.On())
	if state := n.ended.Load(); state != nil {
		text += fmt.Sprintf(", its container last ended with %s (%d asks for a reboot)", state, rebootStatus)
	}
	if fired := n.WatchdogFired(); !fired.IsZero() {
		text += ", reset by its watchdog at " + fired.Format("15:04:05.000")
	}
	return text
}

// statusFiles returns the files as this node sees them.
func (n *Node) statusFiles() string {
	var b strings.Builder
	b.WriteString(n.fs().describe(n))
	for _, name := range []string{"ha/manager_status", "nodes/" + n.Name + "/lrm_status", "ha/crm_commands"} {
		fmt.Fprintf(&b, "%s: %s\n", name, orError(n.Files().Read(name)))
	}
	orders, _ := filepath.Glob(fmt.Sprintf("/proc/%d/root/run/pve-ha-lrm/orders/*", n.Leader())) // the pattern is valid
	for _, name := range orders {
		fmt.Fprintf(&b, "order %s: %s\n", filepath.Base(name), orError(os.ReadFile(name)))
	}
	return b.String()
}

func (n *Node) units() string {
	out, err := n.Run("sh", "-c", "systemctl list-jobs; systemctl --failed")
	return orError([]byte(out), err)
}

func (n *Node) processTable() string {
	if n.vm == nil {
		return n.group().processTable()
	}
	out, err := n.Run("ps", "-N", "--ppid", "2", "-o", "pid,stat,wchan:24,args")
	return orError([]byte(out), err)
}

// procFile returns a file of a process, or "" if the process has ended.
func procFile(pid int, name string) string {
	data, _ := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, name))
	return strings.TrimSpace(strings.ReplaceAll(string(data), "\x00", " "))
}

func journalTail(log string, err error) string {
	lines := strings.Split(log, "\n")
	return orError([]byte(strings.Join(lines[max(0, len(lines)-journalLines):], "\n")), err)
}

// abortDaemons sends SIGABRT to the Go programs of the node, and returns what they then
// write to the journal. SIGQUIT would not do: it asks the daemons to stop.
func (n *Node) abortDaemons() string {
	before, _ := n.Log() // journalTail has shown the error
	aborted := 0
	for _, pid := range n.group().processes() {
		if slices.Contains(goPrograms, procFile(pid, "comm")) && unix.Kill(pid, unix.SIGABRT) == nil {
			_ = unix.Kill(pid, unix.SIGCONT) // a test may have suspended it
			aborted++
		}
	}
	if aborted == 0 {
		return "no daemon runs"
	}
	// On amd64 a dump ends with the registers. Not every process writes to the journal.
	var said string
	for end := time.Now().Add(answerLimit); time.Now().Before(end) && strings.Count(said, ": rflags ") < aborted; {
		time.Sleep(100 * time.Millisecond)
		after, _ := n.Log()
		said = strings.TrimPrefix(after, before)
	}
	return fmt.Sprintf("%d processes were aborted\n%s", aborted, said)
}
