package bed

import (
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestCapacityFollowsTheBootTime(t *testing.T) {
	for name, test := range map[string]struct {
		seconds []int // for each boot; 0 if the cluster could not be created
		hasRoom bool
	}{
		"boots stay fast":                         {[]int{3, 3, 4, 6}, true},
		"a boot is slow":                          {[]int{3, 3, 4, 7}, false},
		"the first boot reads from disk":          {[]int{8, 3, 4, 7}, false},
		"a small cluster is no reference":         {[]int{3, 3, 1, 6}, true},
		"a cluster without a boot does not count": {[]int{0, 8, 3, 6}, true},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCapacity(0)
			c.running = runtime.NumCPU() // so many may always run
			for _, seconds := range test.seconds {
				c.running++
				c.booted(time.Duration(seconds) * time.Second)
			}
			require.Equal(t, test.hasRoom, c.running < c.limit)
		})
	}
}
