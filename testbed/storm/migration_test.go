package storm

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
)

// Without pmxcfs no configuration is found on the source. That must not pass for a move.
func TestARelocationWithoutPmxcfsDoesNotCountAsDone(t *testing.T) {
	b := setup{"default", Native, Native, hacfg.FencingWatchdog, false}.start(t)
	source := b.slave()
	sid := b.history.Guests[source.id-1].SID
	b.injector.person([]string{"relocate", string(sid), b.master().name}, queueCommand)
	b.until("is locked")
	b.injector.strike(source, 30*time.Second).cluster.endFiles(30*time.Second, true)
	b.until("could not move the configuration")
	b.pass(5 * time.Minute)
	require.NotContains(t, b.story(), "not on this node")
	require.Equal(t, []string{b.audit.Status().ServiceStatus[sid].Node}, b.runsOn(sid))
}
