package storm

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/sample"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/faults"
)

// trialStep is a prime, so that the trials that are played have every fault and what follows it.
const trialStep = 41

// "make systematic" plays all of them.
func TestSystematicSample(t *testing.T) {
	t.Parallel()
	trials, err := Systematic(1)
	require.NoError(t, err)
	var some []Trial
	for i := 0; i < len(trials); i += trialStep {
		some = append(some, trials[i])
	}
	step := len(some) / sample.Size(len(some))
	for i := 0; i < len(some); i += step {
		r := run(t, some[i].Scenario)
		require.Nil(t, r.Violation, "%s\n%s", some[i].Name, r.Log())
		require.Contains(t, r.Log(), "leaves at call", some[i].Name)
	}
}

func TestSystematicStormKnowsItsMaster(t *testing.T) {
	for _, s := range placedOperations(1) {
		h := s.scenario("0", cluster.NetworkLoss, faults.ThenNothing)
		h.End = operatedAt - time.Second
		journal := run(t, h).Log()
		require.Equal(t, 1, strings.Count(journal, "=> master"), s.String())
		require.Contains(t, journal, s.shape.master+"/crm: has taken priv/lock/ha_manager_lock", s.String())
	}
}
