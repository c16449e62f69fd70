package faults

import (
	"context"
	"slices"
	"strings"
	"time"

	crmpve "pveha/crm/pve"
	"pveha/hactl"
	"pveha/hactl/drain"
	"pveha/hactl/drain/record"
	"pveha/hactl/snapshot"
	"pveha/hactl/whatif"
	"pveha/internal/store"
	hanode "pveha/node"
	"pveha/node/linkwatch"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// drainUnit is pve-ha-drain.service on all nodes. It runs the real ha-manager.
type drainUnit struct {
	in      *Injector
	drivers map[*cluster.Node]*cluster.Process
}

// hasCommand reports whether the ha-manager of pve-ha-go can be run on a node.
func hasCommand(n *cluster.Node) bool {
	return n.Mux != nil && n.Stacks[cluster.NameLRM] == scenario.Native
}

// Boots implements [cluster.Unit].
func (u *drainUnit) Boots(n *cluster.Node) {
	boots := n.Boots
	u.in.Loop.After(3*time.Second, func() {
		if n.Boots != boots || !hasCommand(n) {
			return
		}
		n.SyncJournal()
		if n.Emu.Disk().File(store.DrainFile) != nil && !slices.Contains(n.Processes, u.drivers[n]) {
			u.restart(n)
		}
	})
}

// ShutsDown implements [cluster.Unit]. The driver may be the caller, so it is stopped a moment later.
func (u *drainUnit) ShutsDown(n *cluster.Node) {
	u.in.Loop.After(100*time.Millisecond, func() { u.kill(n) })
}

func (u *drainUnit) kill(n *cluster.Node) {
	if p := u.drivers[n]; slices.Contains(n.Processes, p) {
		p.Crash()
	}
}

// restart is "systemctl restart". A new driver starts only after the ExecStopPost of the old one.
func (u *drainUnit) restart(n *cluster.Node) {
	old := u.drivers[n]
	wasActive := slices.Contains(n.Processes, old)
	if wasActive {
		old.Closers = nil
		old.Crash()
	}
	if n.Units.Shutdown != "" {
		return
	}
	p := n.Start(cluster.NameDrain, func(p *cluster.Process) {
		if wasActive {
			u.in.runManager(p, "cluster", "reboot", "--driver", "ended")
		}
		u.in.runManager(p, "cluster", "reboot", "--driver", "run")
	})
	u.drivers[n] = p
	p.Closers = append(p.Closers, func() {
		u.drivers[n] = n.Start(cluster.NameDrain, func(p *cluster.Process) { u.in.runManager(p, "cluster", "reboot", "--driver", "ended") })
	})
}

// runManager runs ha-manager in a process, and logs its output.
func (in *Injector) runManager(p *cluster.Process, args ...string) {
	files := hanode.Pmxcfs{FS: p.Client()}
	env := hactl.NewEnv(hactl.NodeConfig{FS: files, Node: p.Host.Name, Root: true, Clock: p.Clock()})
	env.Watchdog = nil
	env.NewPredictor = func(_ context.Context, s *snapshot.Snapshot) (hactl.Predictor, error) {
		master, err := crmpve.New(crmpve.Config{Config: hanode.Config{
			Node: p.Host.Name, Files: files, Clock: p.Clock(), StateDir: "/nonexistent", Links: linkwatch.Config{Off: true},
		}})
		if err != nil {
			return nil, err
		}
		return whatif.New(s, master)
	}
	env.Drain = &drain.Machine{
		Files: files, Nodes: remoteNodes{in, p}, Apt: remoteNodes{in, p},
		StartDriver: func(context.Context) error {
			in.drains.restart(p.Host)
			return nil
		},
		Notify: func(_ context.Context, n drain.Notice) error {
			p.Printf("notifies: %s", n.Subject)
			in.audit.NoteHalt()
			return nil
		},
	}
	out := &logWriter{in: in, p: p}
	hactl.Run(context.Background(), env, hactl.Stdio{Out: out, Err: out}, args)
}

// logWriter adds the lines of a process to the journal.
type logWriter struct {
	in *Injector
	p  *cluster.Process
}

func (w *logWriter) Write(text []byte) (int, error) {
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSpace(line); line != "" && !w.p.Dead() {
			w.p.Printf("%s", line)
		}
		if line == "the reboot of the cluster is done" {
			w.in.audit.NoteCompleteReboot()
		}
	}
	return len(text), nil
}

// manage runs a command of ha-manager as the administrator, on a node or else on the next one that has it.
func (in *Injector) manage(preferred *cluster.Node, args ...string) {
	if in.DrainUnit == nil {
		in.drains = drainUnit{in: in, drivers: map[*cluster.Node]*cluster.Process{}}
		in.DrainUnit = &in.drains
		in.readRuns(0)
	}
	for _, n := range append([]*cluster.Node{preferred}, in.Nodes...) {
		if n != nil && hasCommand(n) && n.Emu.Member() {
			n.Start(cluster.NameAdmin, func(p *cluster.Process) { in.runManager(p, args...) })
			return
		}
	}
}

// statusPause is the time between two polls of a run, each from the next node.
const statusPause = 7 * time.Second

// readRuns keeps reading the state of a run as "status" does, and tells the audit when it is shown as halted.
func (in *Injector) readRuns(count int) {
	in.Loop.After(statusPause, func() { in.readRuns(count + 1) })
	n := in.Nodes[count%len(in.Nodes)]
	if !hasCommand(n) || !n.Emu.Member() || n.Emu.Disk().File(store.DrainFile) == nil {
		return
	}
	n.Start("status", func(p *cluster.Process) {
		s := snapshot.Read(context.Background(), hanode.Pmxcfs{FS: p.Client()}, n.Name, p.Clock().Now)
		if run := s.DrainState(); run != nil && run.State == record.Halted {
			in.audit.NoteShownAsHalted(n, in.ByName[run.Driver.Node], run.ID, run.Driver.Term)
		}
	})
}

// storedRun returns the run that the members of the cluster have, or nil.
func (in *Injector) storedRun() *record.Record {
	onlooker := in.Quorate()
	if onlooker == nil {
		return nil
	}
	run, _ := record.Parse(store.DrainFile, onlooker.Emu.Disk().File(store.DrainFile)) // an absent file is no record
	return run
}

// rebootCluster continues the run that exists, or else begins a reboot of the cluster.
func (in *Injector) rebootCluster(n *cluster.Node, options []string) {
	command := slices.Concat([]string{"cluster", "reboot"}, options)
	if run := in.storedRun(); run != nil {
		command = strings.Fields(run.ResumeCommand())[1:]
		in.ByName[run.Turn.Node].ConfigurePackages()
		// The administrator gives in at every fourth halt.
		if run.Halt.Acceptable != nil && run.Driver.Term%4 == 0 {
			command = append(command, "--accept", strings.Join(run.Halt.Acceptable, ","))
		}
	}
	in.manage(n, append(command, "--detach")...)
}

func (in *Injector) killDrivers() {
	for _, n := range in.Nodes {
		in.drains.kill(n)
	}
}

// The administrator looks at a run this often after the faults have ended, cancels it so many times, and then forgets it.
const (
	drainLookPause = 20 * time.Second
	cancelTimes    = 9
)

// endDrain simulates an administrator who ends any run during a period without faults.
func (in *Injector) endDrain(begun time.Duration, tries int) {
	if in.DrainUnit == nil || !in.FaultFree || in.faultsEndedAt != begun {
		return
	}
	if run := in.storedRun(); run != nil {
		command := strings.Fields(run.CancelCommand() + " --detach")[1:]
		if tries >= cancelTimes {
			command = []string{"node", "return", run.Turn.Node, "--forget"}
			in.Administer([]string{"disable-node-maintenance", run.Turn.Node}, QueueCommand)
		}
		in.manage(nil, command...)
		tries++
	}
	in.Loop.After(drainLookPause, func() { in.endDrain(begun, tries) })
}
