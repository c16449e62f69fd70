package action

import (
	"fmt"

	"pveha/internal/ha"
)

// stopDead ends a guest that was found dead, unless it is not the same any more or must be left alone.
// A container may shut down first, as its kernel works.
func (x *execution) stopDead() Outcome {
	timeouts := []string{x.Timeout}
	if x.SID.Type() == "ct" {
		timeouts = []string{"", x.Timeout}
	}
	for try := 0; ; try++ {
		g, err := x.agent.Look(x.SID)
		if err != nil {
			return Outcome{Code: ha.ExitNotRun, Err: err}
		}
		life, task, err := x.agent.Life(x.SID)
		if err != nil {
			return Outcome{Code: ha.ExitNotRun, Err: err}
		}
		acted := try > 0
		switch {
		case !g.Runs || acted && life != x.DeadLife:
			return Outcome{Code: ha.ExitSuccess, Acted: acted}
		case try == len(timeouts):
			x.log(ha.LevelErr, "unable to stop service %s (still running)", x.SID)
			return Outcome{Code: ha.ExitError, Acted: true}
		case !g.Here || life != x.DeadLife:
			task = "it was moved or started again"
		case g.Lock != "":
			task = fmt.Sprintf("it is locked (%s)", g.Lock)
		}
		if task != "" {
			x.log(ha.LevelInfo, "health: %s is left alone: %s", x.SID, task)
			return Outcome{Code: ha.ExitIgnored, Acted: acted}
		}
		x.log(ha.LevelInfo, "stopping service %s (dead)", x.SID)
		if err := x.agent.Shutdown(x.SID, timeouts[try]); err != nil {
			x.log(ha.LevelWarning, "%v", err)
		}
	}
}
