package simulator

import (
	"errors"
	"fmt"
	"strings"

	"pveha/internal/ha"
)

// defaultLock is the lock that a guest gets if the command names none.
const defaultLock = "backup"

// Execute executes one command. from is its source as shown in the log.
func (c *Cluster) Execute(cmd Command, from string) error {
	if c.onExecute != nil && cmd.Verb != VerbAt && cmd.Verb != VerbEnd {
		c.onExecute(cmd)
	}
	c.daemons.stepMigrations()
	c.wake(daemonCRM, daemonLRM)
	switch cmd.Verb {
	case VerbAt, VerbEnd:
		return nil
	case VerbRule, VerbPolicy, VerbGroup, VerbDatacenter:
		c.logf(ha.LevelInfo, from, "execute %s", cmd.Text)
		return c.cfs.executeConfig(cmd)
	case VerbDelay:
		c.logf(ha.LevelInfo, logCommands, "execute %s", cmd.Text)
		c.nextStepAt = c.now.Add(ha.Seconds(cmd.Number))
		return nil
	case VerbSkipRound:
		c.logf(ha.LevelInfo, logCommands, "execute %s", cmd.Text)
		c.daemons.skip[cmd.Action] += cmd.Number
		return nil
	case VerbService:
		c.logf(ha.LevelInfo, from, "execute %s", cmd.Text)
		return c.executeService(cmd)
	case VerbPower, VerbBoard, VerbNetwork, VerbCFS, VerbVersion, VerbReboot, VerbShutdown, VerbRestartLRM, VerbCRM:
	default:
		return fmt.Errorf("unknown command %q", cmd.Text)
	}
	n := c.nodes[cmd.Node]
	if n == nil {
		return fmt.Errorf("no such node '%s'", cmd.Node)
	}
	c.logf(ha.LevelInfo, from, "execute %s", cmd.Text)
	c.executeNode(cmd, n)
	return nil
}

func (c *Cluster) executeNode(cmd Command, n *node) {
	on := cmd.Action == "on"
	switch cmd.Verb {
	case VerbPower:
		if on {
			c.powerOn(n)
		} else {
			c.powerOff(n)
		}
	case VerbBoard:
		n.board.state = cmd.Action
	case VerbNetwork:
		c.connect(n, on)
	case VerbCFS:
		works := cmd.arg(0) == "work"
		if cmd.Action == "rw" {
			n.cfsRW = works
		} else {
			n.cfsUpdate = works
		}
	case VerbVersion:
		n.version = cmd.arg(0)
	case VerbReboot, VerbShutdown:
		n.shutdown = string(cmd.Verb)
		if n.lrm != nil {
			n.lrm.RequestShutdown()
		}
	case VerbRestartLRM:
		if n.lrm != nil {
			n.lrmRestart = true
			n.lrm.RequestShutdown()
		}
	case VerbCRM:
		c.executeCRM(cmd, n)
	case VerbService, VerbDelay, VerbSkipRound, VerbAt, VerbEnd, VerbRule, VerbPolicy, VerbGroup, VerbDatacenter:
		// not commands for a node
	}
}

func (c *Cluster) executeCRM(cmd Command, n *node) {
	switch cmd.Action {
	case "stop":
		if n.crm != nil {
			n.crmStop = true
			n.crm.RequestShutdown()
		}
	case "start":
		c.daemons.startCRM(n)
	case "enable-node-maintenance", "disable-node-maintenance":
		c.cfs.queue(cmd.Action, n.name)
	case "disarm-ha":
		c.cfs.queue(cmd.Action, cmd.arg(0))
	case "arm-ha":
		c.cfs.queue(cmd.Action)
	case string(ha.CommandClusterShutdown), string(ha.CommandClusterStart):
		command, _ := cmd.forCluster(c.now) // checked before
		c.cfs.queue(command.String())
	case string(ha.CommandConfirm):
		c.cfs.queue(ha.Command{Kind: ha.CommandConfirm, Node: n.name, Confirmation: ha.Confirmation{By: "root@simulator", Time: c.now}}.String())
	}
}

// queue appends a CRM command, like the command line.
func (f *cfs) queue(words ...string) {
	f.commands += strings.Join(words, " ") + "\n"
}

func (c *Cluster) executeService(cmd Command) error {
	switch cmd.Action {
	case "migrate":
		options, err := parseOptions(cmd.arg(1))
		if err == nil {
			c.cfs.queue(ha.Command{Kind: ha.CommandMigrate, SID: cmd.SID, Node: cmd.arg(0), Options: options}.String())
		}
		return err
	case "relocate", "stop":
		c.cfs.queue(cmd.Action, string(cmd.SID), cmd.arg(0))
		return nil
	case "add":
		return c.addService(cmd)
	}
	g, err := c.cfs.guest(cmd.SID)
	if err != nil {
		return err
	}
	switch cmd.Action {
	case "started", "stopped", "disabled", "ignored":
		g.State = ha.RequestState(cmd.Action)
	case actionSet:
		return g.set(cmd)
	case actionConfigure:
		return g.configure(cmd.Args)
	case actionFail:
		g.fail(cmd.arg(0), cmd.arg(1))
	case actionSetStatic:
		return setFigures(c.cfs.staticStats, cmd, "maxcpu", "maxmem")
	case actionSetDyn:
		return setFigures(c.cfs.dynamicStats, cmd, "cpu", "mem")
	case "manual-migrate":
		return c.manualMigrate(cmd, g)
	case "delete":
		delete(c.cfs.guests, cmd.SID)
		delete(c.cfs.staticStats, cmd.SID)
	case "lock":
		g.lock = cmd.arg(0)
		if g.lock == "" {
			g.lock = defaultLock
		}
	case "unlock":
		if lock := cmd.arg(0); lock == "" || lock == g.lock {
			g.lock = ""
		}
	}
	return nil
}

func (c *Cluster) addService(cmd Command) error {
	if c.cfs.guests[cmd.SID] != nil {
		return fmt.Errorf("resource ID '%s' already defined", cmd.SID)
	}
	at := c.nodes[cmd.arg(0)]
	if at == nil {
		return fmt.Errorf("no such node '%s'", cmd.arg(0))
	}
	state := ha.RequestState(cmd.arg(1))
	if state == "" {
		state = ha.RequestStarted
	}
	c.cfs.guests[cmd.SID] = newGuest(at.name, state)
	c.cfs.snapshot = nil
	running := cmd.arg(2)
	at.running[cmd.SID] = running != "" && running != "0"
	c.followByHand(cmd.SID, at.name)
	return nil
}

// followByHand moves a guest with its configuration. In the Perl stack's simulator only that moves.
func (c *Cluster) followByHand(sid ha.SID, to string) {
	if !c.daemons.asPerl() {
		c.carry(sid, to)
	}
}

func setFigures(all map[ha.SID]serviceFigures, cmd Command, cpu, mem string) error {
	values, err := statValues(cmd, cpu, mem)
	if err != nil {
		return err
	}
	f := all[cmd.SID]
	if v, ok := values[cpu]; ok {
		f.cpu = &v
	}
	if v, ok := values[mem]; ok {
		v *= mebi
		f.mem = &v
	}
	all[cmd.SID] = f
	return nil
}

// manualMigrate moves a guest like the administrator would. This is possible only while the HA
// stack does not manage it.
func (c *Cluster) manualMigrate(cmd Command, g *guest) error {
	if to := cmd.arg(0); c.nodes[to] == nil && !c.scenario.hasService(to) {
		return fmt.Errorf("no such node '%s'", to)
	}
	d := c.cfs.manager.Disarm
	if g.State != ha.RequestIgnored && (d == nil || d.Mode != ha.DisarmIgnore) {
		return errors.New("manual-migrate requires service in 'ignored' state or disarm-ha ignore mode")
	}
	g.Node = cmd.arg(0)
	c.followByHand(cmd.SID, g.Node)
	return nil
}
