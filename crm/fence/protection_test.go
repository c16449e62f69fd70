package fence

import (
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

func TestWhatGuardsAService(t *testing.T) {
	result := func(code ha.ExitCode) map[string]ha.Result { return map[string]ha.Result{"o": {ExitCode: code}} }
	active := func(results map[string]ha.Result) ha.LRMStatus {
		return ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeActive, Results: results}
	}
	for name, c := range map[string]struct {
		state ha.ServiceState
		lrm   ha.LRMStatus
		want  bool
	}{
		"the LRM names the order":       {ha.Started, ha.LRMStatus{Guards: []string{"o"}}, true},
		"it names another order":        {ha.Started, ha.LRMStatus{State: ha.LRMActive, Guards: []string{"p"}}, false},
		"it is only active":             {ha.Started, active(nil), false},
		"its status is missing":         {ha.Started, ha.LRMStatus{}, false},
		"a result":                      {ha.Started, active(result(ha.ExitSuccess)), true},
		"a failed start":                {ha.Started, active(result(ha.ExitError)), true},
		"a result without the lock":     {ha.Started, ha.LRMStatus{State: ha.LRMWaitForAgentLock, Results: result(0)}, false},
		"a result from before a disarm": {ha.Started, ha.LRMStatus{State: ha.LRMActive, Mode: ha.ModeDisarm, Results: result(0)}, false},
		"found stopped":                 {ha.Stopped, active(result(ha.ExitSuccess)), true},
		"could not be stopped":          {ha.Stopped, active(result(ha.ExitError)), false},
		"a result in state error":       {ha.Error, active(result(ha.ExitSuccess)), false},
	} {
		require.Equal(t, c.want, acknowledged(&c.lrm, &ha.ServiceStatus{State: c.state, UID: "o"}), name)
	}
}
