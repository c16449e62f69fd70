package simulator

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
)

// simulatedSID matches the services that the simulator supports.
var simulatedSID = regexp.MustCompile(`^(vm|ct|fa):[0-9]+$`)

func (p *parser) services() error {
	p.s.services = map[ha.SID]*guest{}
	type entry struct {
		Node   string          `json:"node"`
		State  ha.RequestState `json:"state"`
		Group  string          `json:"group"`
		Lock   string          `json:"lock"`
		Config settings        `json:"config"`
	}
	raw := map[ha.SID]entry{}
	var options map[ha.SID]map[string]lenient // the same entries, by key
	if _, ok := p.files[fileServices]; ok {
		if err := p.json(fileServices, &raw); err != nil {
			return err
		}
		if err := p.json(fileServices, &options); err != nil {
			return err
		}
	} else {
		for i, node := range []string{"node1", "node2", "node3", "node1", "node2", "node3"} {
			raw[ha.SID(fmt.Sprintf("vm:%d", 101+i))] = entry{Node: node}
		}
	}
	for _, sid := range slices.Sorted(maps.Keys(raw)) {
		e := raw[sid]
		p.check(fileServices, checkService(sid, e.Node))
		g := newGuest(e.Node, e.State)
		g.Group, g.lock, g.lines = e.Group, e.Lock, e.Config
		for option := range hacfg.ResourceOptions() {
			option.Set(&g.ServiceConfig, p.option(sid, option, lookUpFold(options[sid], option.Name)))
		}
		p.s.services[sid] = g
	}
	return nil
}

// lookUpFold returns the value of a key in any letter case, as encoding/json does for the other keys.
func lookUpFold(values map[string]lenient, name string) (value lenient) {
	for _, key := range slices.Sorted(maps.Keys(values)) {
		if strings.EqualFold(key, name) {
			value = values[key]
		}
	}
	return value
}

// option reads the value of an option of a service.
func (p *parser) option(sid ha.SID, option hacfg.ResourceOption, value lenient) int {
	what := string(sid) + ": " + option.Name
	switch {
	case !option.IsBoolean():
		return p.count(fileServices, what, value, option.Default)
	case p.boolean(fileServices, what, value, option.Default != 0):
		return 1
	}
	return 0
}

// checkService checks the ID and node of a service. The node need not be in the
// cluster, because it may have left.
func checkService(sid ha.SID, node string) error {
	if !simulatedSID.MatchString(string(sid)) {
		return fmt.Errorf("service %q: the simulator has vm:ID, ct:ID and fa:ID", sid)
	}
	if node == "" {
		return fmt.Errorf("service %s has no node", sid)
	}
	return nil
}

// newGuest returns a service with default values. An invalid state is left for the CRM
// to report.
func newGuest(node string, state ha.RequestState) *guest {
	switch state {
	case "":
		state = ha.RequestDisabled
	case ha.RequestEnabled:
		state = ha.RequestStarted
	case ha.RequestStarted, ha.RequestStopped, ha.RequestDisabled, ha.RequestIgnored:
	}
	config := hacfg.DefaultService()
	config.Node, config.State = node, state
	return &guest{ServiceConfig: config}
}

// commands reads the list of steps and checks the names in them, so that mistakes are
// found before anything runs.
func (p *parser) commands() error {
	if _, ok := p.files[fileCommands]; !ok {
		return fmt.Errorf("%s: missing", fileCommands)
	}
	var steps [][]string
	if err := p.json(fileCommands, &steps); err != nil {
		return err
	}
	known := map[ha.SID]bool{}
	for sid := range p.s.services {
		known[sid] = true
	}
	for i, texts := range steps {
		step := make([]Command, 0, len(texts))
		for at, text := range texts {
			cmd, err := ParseCommand(text)
			if err == nil {
				err = wrapCommand(text, p.checkNames(cmd, known))
			}
			if err == nil {
				last := i == len(steps)-1 && at == len(texts)-1
				err = wrapCommand(text, p.checkTime(cmd, at == 0, last))
			}
			if err != nil {
				return fmt.Errorf("%s: step %d: %w", fileCommands, i+1, err)
			}
			step = append(step, cmd)
		}
		p.s.Steps = append(p.s.Steps, step)
	}
	return nil
}

// checkNames checks that the node of a command exists, and that its service exists at
// that point. Commands for the CRM may contain any names, because the CRM has to handle
// wrong ones.
func (p *parser) checkNames(c Command, known map[ha.SID]bool) error {
	switch c.Verb {
	case VerbDelay, VerbSkipRound, VerbAt, VerbEnd, VerbRule, VerbPolicy, VerbGroup, VerbDatacenter:
		return nil
	case VerbService:
	case VerbPower, VerbBoard, VerbNetwork, VerbCFS, VerbVersion, VerbReboot, VerbShutdown, VerbRestartLRM, VerbCRM:
		return p.checkNode(c.Node)
	}
	switch c.Action {
	case "migrate", "relocate", "stop":
		return nil
	case "add":
		if known[c.SID] {
			return fmt.Errorf("service %s exists already", c.SID)
		}
		known[c.SID] = true
		if err := checkService(c.SID, c.arg(0)); err != nil {
			return err
		}
		return p.checkNode(c.arg(0))
	}
	if !known[c.SID] {
		return fmt.Errorf("no such service %s at this point", c.SID)
	}
	if c.Action == "delete" {
		delete(known, c.SID)
	}
	if c.Action == "manual-migrate" && !p.s.hasService(c.arg(0)) {
		return p.checkNode(c.arg(0))
	}
	return nil
}

func (p *parser) checkNode(node string) error {
	if _, ok := p.s.nodes[node]; !ok {
		return fmt.Errorf("no such node %q (there are %q)", node, p.s.Nodes())
	}
	return nil
}

// hasService reports whether any service is configured to be on the node, even if the
// node has left the cluster.
func (s *Scenario) hasService(node string) bool {
	for _, g := range s.services {
		if g.Node == node {
			return true
		}
	}
	return false
}

// checkTime checks that a time is at the start of its step and not earlier than the
// previous one, and that nothing follows the end.
func (p *parser) checkTime(c Command, first, last bool) error {
	p.s.extended = p.s.extended || c.extends()
	switch {
	case c.Verb == VerbEnd && !last:
		return errors.New("commands follow the end")
	case c.Verb != VerbAt:
		return nil
	case !first:
		return errors.New("a time stands first in its step")
	case ha.Epoch(c.Number) < p.s.lastTime:
		return fmt.Errorf("time goes back, it was %d before", p.s.lastTime)
	}
	p.s.lastTime = ha.Epoch(c.Number)
	return nil
}
