package action

import (
	"fmt"

	"pveha/internal/ha"
)

// CleanStopper is implemented by an [Agent] that can leave it to a guest whether it stops.
type CleanStopper interface {
	// ShutdownCleanly asks a guest to shut down, and waits for at most timeout seconds. It never uses force.
	ShutdownCleanly(sid ha.SID, timeout string) error
}

func (x *execution) shutDownCleanly() error {
	stopper, can := x.agent.(CleanStopper)
	if !can {
		return fmt.Errorf("service %s is left running: it could only be stopped by force", x.SID)
	}
	return stopper.ShutdownCleanly(x.SID, x.Timeout)
}

// shutDownBeforeMove returns an error unless the guest is down afterwards, because the move would stop it by force.
func (x *execution) shutDownBeforeMove() error {
	x.logStopping()
	refused := x.shutDownCleanly()
	g, err := x.agent.Look(x.SID)
	switch {
	case err != nil || !g.Runs:
		return err
	case refused != nil:
		return refused
	}
	return fmt.Errorf("service %s is left running: it has not shut down within %s s", x.SID, x.Timeout)
}
