package storm

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/testbed/storm/faults"
	"pveha/testbed/storm/scenario"
)

// Without pmxcfs no configuration is found on the source. That must not pass for a move.
func TestRelocationWithoutPmxcfsDoesNotCountAsDone(t *testing.T) {
	b := setup{"default", scenario.Native, scenario.Native, hacfg.FencingWatchdog, false}.start(t)
	source := b.standby()
	sid := b.Scenario.Guests[source.ID-1].SID
	b.injector.Administer([]string{"relocate", string(sid), b.master().Name}, faults.QueueCommand)
	b.until("is locked")
	b.injector.NoteFault(source, 30*time.Second).ClusterUnits.EndFiles(30*time.Second, true)
	b.until("could not move the configuration")
	b.pass(5 * time.Minute)
	require.NotContains(t, b.log(), "not on this node")
	require.Equal(t, []string{b.audit.Status().ServiceStatus[sid].Node}, b.RunsOn(sid))
}
