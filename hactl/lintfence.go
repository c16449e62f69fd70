package hactl

import (
	"context"
	"errors"
	"maps"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
	"pveha/crm/fenceagent"
	"pveha/pmxcfsio"
)

// checkFence checks the fence devices and the watchdog. No finding quotes a value from
// fence.cfg, as it may be a password.
func (l *linter) checkFence(ctx context.Context) error {
	const file = pmxcfsio.FenceFile
	data, err := l.q.read(ctx, file)
	if err != nil {
		return err
	}
	l.text(file, data)
	c, err := l.q.quietly().fenceConfig(ctx)
	l.checkCorosync(c)
	if wrong, unusable := errors.AsType[*hacfg.FenceError](err); unusable {
		for _, line := range wrong.Lines {
			l.add(file, line.Line, "no device is used: %s", line.Err)
		}
		return nil
	} else if err != nil {
		return err
	}
	l.checkCoverage(c)
	for name, device := range c.Devices.Devices { // the findings are sorted by line
		for _, part := range device.Parts {
			l.checkPart(ctx, c.Mode, name, part)
		}
	}
	return nil
}

// checkCoverage reports a fencing mode that does not match the devices.
func (l *linter) checkCoverage(c fence.Config) {
	const file = pmxcfsio.FenceFile
	switch some := len(c.Devices.Devices) > 0; {
	case !c.Mode.UsesDevices() && some:
		l.add(file, 0, "no device is used: set 'fencing: hardware' or 'fencing: both' in datacenter.cfg")
	case !c.Mode.UsesDevices():
	case !some:
		l.add(file, 0, "datacenter.cfg says 'fencing: %s', but there is no device: only watchdogs fence", c.Mode)
	case l.commonVeto(c) != "":
		l.add(file, 0, "no device is used: %s", l.commonVeto(c))
	default:
		for _, node := range l.nodes {
			if len(c.Levels(node)) == 0 {
				l.add(file, 0, "node '%s' has no device: only its watchdog fences it", node)
			}
		}
	}
}

// checkPart checks a part of a device and its connections against the metadata of its agent.
func (l *linter) checkPart(ctx context.Context, mode hacfg.FencingMode, device string, part *hacfg.FencePart) {
	report := func(node, format string, args ...any) {
		l.add(pmxcfsio.FenceFile, part.Line(node), "device '%s': "+format, append([]any{device}, args...)...)
	}
	nodes := slices.Sorted(maps.Keys(part.Nodes))
	if len(nodes) == 0 {
		report("", "no node is connected to it")
	}
	for i, node := range nodes {
		if !slices.Contains(l.nodes, node) {
			report(node, "node '%s' is not in the cluster", node)
		}
		if same := slices.IndexFunc(nodes[:i], func(n string) bool { return slices.Equal(part.Nodes[n], part.Nodes[node]) }); same >= 0 {
			report(node, "'%s' has the same arguments as '%s', so the wrong node would be switched off", node, nodes[same])
		}
	}
	meta, err := l.q.Agents.Describe(ctx, part.Agent)
	if err != nil {
		report("", "%v", err)
		return
	}
	if meta.LeavesRunning() && mode == hacfg.FencingHardware {
		report("", "%s does not stop the guests of a node: use it with 'fencing: both'", part.Agent)
	}
	for _, problem := range argumentProblems(meta, part.Args) {
		report("", "%s", problem)
	}
	for _, node := range nodes {
		for _, problem := range argumentProblems(meta, part.Nodes[node]) {
			report(node, "%s", problem)
		}
		for _, name := range meta.Missing(slices.Concat(part.Args, part.Nodes[node])) {
			report(node, "%s needs the parameter '%s'", part.Agent, name)
		}
	}
}

func argumentProblems(meta *fenceagent.Metadata, args []string) (problems []string) {
	for _, arg := range args {
		p, value, err := meta.Option(arg)
		switch unknown, isUnknown := errors.AsType[*fenceagent.UnknownParameterError](err); {
		case isUnknown:
			problems = append(problems, err.Error()+suggest(unknown.Key, meta.Names()))
		case err != nil:
			problems = append(problems, err.Error())
		case p.Withheld():
			problems = append(problems, "'"+p.Name+"' is not passed on: the agent could log passwords or hide errors")
		case p.Name == "action" && value != string(fence.Off):
			problems = append(problems, "'action' has no effect: see 'power-on' in fence-options.cfg")
		case p.Name == "missing_as_off":
			problems = append(problems, "with 'missing_as_off' a wrong plug counts as proof that the node is off")
		}
	}
	return problems
}

func (l *linter) checkFenceOptions(ctx context.Context) error {
	_, err := lintSettings(ctx, l, pmxcfsio.FenceOptionsFile, hacfg.ParseFenceOptions)
	return err
}
