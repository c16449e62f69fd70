package simulator

import (
	"fmt"
	"strconv"

	"pveha/crm"
	"pveha/crm/decide"
	"pveha/internal/ha"
	"pveha/lrm"
	"pveha/lrm/action"
)

// supervisor starts the daemons of all nodes, and gives them their turns.
type supervisor struct {
	hw     *hardware
	cfs    *cfs
	opts   Options
	perl   *Daemons // nil: the product runs
	goesOn bool     // continue after a round that failed or took too long; the Perl stack's simulator aborts

	uids int
	skip map[string]int // rounds to skip, by daemon

	full      bool     // all daemons ran in this round
	nextFull  ha.Epoch // these two only if events wake the daemons
	nextEvent ha.Epoch
}

// maxRound is the longest allowed round in seconds. After that the simulation is
// aborted.
const maxRound = 300

// takeTurns runs a round of each daemon, node by node.
func (s *supervisor) takeTurns() error {
	s.full = true
	for i, name := range s.hw.names {
		n := s.hw.nodes[name]
		if err := s.roundCRM(n, i == 0); err != nil {
			return err
		}
		if err := s.roundLRM(n, i == 0); err != nil {
			return err
		}
		s.hw.checkWatchdogs(watchdogTimeout)
	}
	s.countSkips()
	return nil
}

// asPerl reports whether the daemons make the same decisions as the Perl stack.
func (s *supervisor) asPerl() bool { return s.perl != nil }

// extra returns how many extra rounds follow.
func (s *supervisor) extra() int {
	if s.opts.Extra == nil {
		return 0
	}
	return s.opts.Extra()
}

// newUID returns the ID of an order. IDs are counted, so that runs are reproducible.
func (s *supervisor) newUID(state ha.ServiceState) string {
	s.uids++
	return string(state) + "-" + strconv.Itoa(s.uids)
}

// startCRM and startLRM start a daemon that is not running.
func (s *supervisor) startCRM(n *node) {
	if n.crm == nil {
		cfg := crm.Config{NewUID: s.newUID, OnChange: s.opts.OnChange, Limits: decide.Limits{MigrateOptions: knownOptions, StatusSize: s.opts.StatusSize}}
		if s.opts.Observer != nil {
			cfg.Observer = s.opts.Observer()
		}
		if s.asPerl() {
			n.crm = s.perl.CRM(n.crmEnv, cfg)
		} else {
			n.crm = crm.New(n.crmEnv, cfg)
		}
		n.crmEnv.woken = true
	}
}

func (s *supervisor) startLRM(n *node) {
	if n.lrm == nil {
		n.lrmEnv.woken = true
		if a := (requirementsAgent{agent{n.lrmEnv}}); s.asPerl() {
			n.lrm = s.perl.LRM(n.lrmEnv, a)
		} else {
			n.lrm = lrm.New(n.lrmEnv, a, lrm.Config{Boot: fmt.Sprintf("%08x", n.booted), Isolation: isolator{n.lrmEnv}})
		}
	}
}

// execute executes an order of an LRM.
func (s *supervisor) execute(e action.Env, plain agent, o action.Command, cfg ha.ServiceConfig, configured bool) action.Outcome {
	a := requirementsAgent{plain}
	if s.asPerl() {
		return s.perl.Execute(e, a, o, cfg, configured)
	}
	return action.Execute(e, a, o, cfg, configured)
}

func (s *supervisor) countSkips() {
	for daemon, rounds := range s.skip {
		s.skip[daemon] = max(rounds-1, 0)
	}
}

func (s *supervisor) roundCRM(n *node, first bool) error {
	if n.crm == nil {
		return nil
	}
	alive := true
	if s.skip["crm"] == 0 {
		var err error
		if alive, err = s.round(n.crmEnv.process, n.crm.Iterate); err != nil {
			return err
		}
	} else if first {
		s.hw.logf(ha.LevelInfo, logRunLoop, "skipping CRM round")
	}
	s.hw.now = max(s.hw.now, n.crmEnv.now)
	if alive {
		return nil
	}
	n.crmEnv.info("exit (loop end)")
	n.crm = nil
	switch {
	case n.shutdown == string(VerbReboot):
		s.hw.powerCommand(n, false, n.shutdown)
		s.hw.powerCommand(n, true, string(VerbReboot))
	case n.shutdown == string(VerbShutdown):
		s.hw.powerCommand(n, false, n.shutdown)
	case !n.crmStop && s.goesOn:
		s.startCRM(n)
	case !n.crmStop:
		return fmt.Errorf("the CRM of %s ended without being told to", n.name)
	}
	n.crmStop = false
	return nil
}

func (s *supervisor) roundLRM(n *node, first bool) error {
	if n.lrm == nil {
		return nil
	}
	alive := true
	if s.skip["lrm"] == 0 {
		var err error
		if alive, err = s.round(n.lrmEnv.process, n.lrm.Iterate); err != nil {
			return err
		}
	} else if first {
		s.hw.logf(ha.LevelInfo, logRunLoop, "skipping LRM round")
	}
	s.hw.now = max(s.hw.now, n.lrmEnv.now)
	if alive && !s.readFailureEndsLRM(n) {
		return nil
	}
	n.lrmEnv.info("exit (loop end)")
	n.lrm = nil
	switch {
	case n.lrmRestart && n.shutdown != "" && !s.goesOn:
		return fmt.Errorf("%s was told to restart its LRM and to go down; only one of both can be simulated", n.name)
	case n.lrmRestart:
		n.lrmRestart = false
		s.startLRM(n)
	case n.shutdown != "":
		// The LRM stops before the CRM, as on a real node.
		s.hw.logf(ha.LevelInfo, n.shutdown, "execute crm %s stop", n.name)
		if n.crm != nil {
			n.crmStop = true
			n.crm.RequestShutdown()
			n.crmEnv.woken = true
		}
	case s.goesOn:
		s.startLRM(n)
	default:
		return fmt.Errorf("the LRM of %s ended without being told to", n.name)
	}
	return nil
}

// round runs one round of the daemon.
func (s *supervisor) round(p *process, iterate func() (bool, error)) (alive bool, err error) {
	p.sync()
	p.ran = p.now
	alive, err = iterate()
	for n := s.extra(); n > 0 && alive && err == nil; n-- {
		alive, err = iterate()
	}
	switch {
	case err != nil && !s.goesOn:
		return alive, err
	case err != nil:
		// A real daemon also logs the error and tries again.
		p.Log(ha.Entry{Level: ha.LevelErr, Text: err.Error()})
		alive = true
	case p.spent > maxRound && !s.goesOn:
		return alive, fmt.Errorf("loop took too long (%d seconds)", p.spent)
	}
	p.spent = 0
	if !s.hw.byEvents {
		p.now++ // so that the log shows the order of the rounds
	}
	return alive, nil
}
