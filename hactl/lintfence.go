package hactl

import (
	"context"
	"errors"

	"pveha/cfgparse/hacfg"
	"pveha/crm/fence"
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
	l.checkDevices(ctx, c)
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

func (l *linter) checkFenceOptions(ctx context.Context) error {
	_, err := lintSettings(ctx, l, pmxcfsio.FenceOptionsFile, hacfg.ParseFenceOptions)
	return err
}
