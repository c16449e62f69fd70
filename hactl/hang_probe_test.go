package hactl

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/node/hang"
)

func TestOnlyALastingHangIsReported(t *testing.T) {
	const never = time.Hour
	for name, test := range map[string]struct {
		start, lookups time.Duration
		isMute         bool
		want           hang.Condition
	}{
		"a healthy node":             {},
		"a slow start":               {start: 3 * time.Second},
		"no start":                   {start: never},
		"one slow write":             {lookups: 3 * time.Second},
		"a short stall of pmxcfs":    {lookups: 3 * time.Second, isMute: true},
		"both are slow":              {start: 3 * time.Second, lookups: 3 * time.Second},
		"writes hang":                {lookups: never, want: hang.Blocked},
		"pmxcfs hangs":               {lookups: never, isMute: true, want: hang.Hung},
		"it hangs with all the disk": {start: never, isMute: true, want: hang.Hung},
	} {
		synctest.Test(t, func(t *testing.T) {
			probe := mountProbe{began: make(chan struct{}), ended: make(chan struct{})}
			time.AfterFunc(test.start, func() { close(probe.began) })
			time.AfterFunc(test.start+test.lookups, func() { close(probe.ended) })
			isMute := func() bool {
				if test.isMute {
					time.Sleep(probeTime)
				}
				return test.isMute
			}
			began := time.Now()
			require.Equal(t, test.want, probe.judge(isMute), name)
			require.LessOrEqual(t, time.Since(began), min(test.start, probeStartTime)+2*probeTime, name)
		})
	}
}

func TestTheProbeReportsItsBeginningAndItsEnd(t *testing.T) {
	probe := startMountProbe(t.Context(), t.TempDir(), "node1")
	<-probe.ended
	select {
	case <-probe.began:
	default:
		t.Fatal("the program has not run")
	}
}
