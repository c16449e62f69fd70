package await

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// recorder replaces a test and records how it ended.
type recorder struct {
	testing.TB
	failure string
}

func (r *recorder) Helper() {}
func (r *recorder) Fatalf(format string, args ...any) {
	r.failure = fmt.Sprintf(format, args...)
}

func TestAwait(t *testing.T) {
	t.Run("event is waited for until it comes", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			r, start := &recorder{TB: t}, time.Now()
			True(r, "a minute has passed", func() bool { return time.Since(start) >= time.Minute })
			require.Equal(t, time.Minute, time.Since(start))

			news := make(chan string)
			time.AfterFunc(time.Minute, func() { news <- "value" })
			require.Equal(t, "value", Receive(r, "a value", news))
			close(news)
			require.Empty(t, Receive(r, "the end", news))
			require.Equal(t, 2*time.Minute, time.Since(start))
			require.Empty(t, r.failure)
		})
	})

	t.Run("hang ends the test and shows where it is", func(t *testing.T) {
		for name, wait := range map[string]func(testing.TB){
			"condition": func(t testing.TB) { True(t, "the daemon has ended", func() bool { return false }) },
			"channel":   func(t testing.TB) { Receive(t, "the daemon has ended", make(chan int)) },
		} {
			t.Run(name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					r, start := &recorder{TB: t}, time.Now()
					wait(r)
					require.GreaterOrEqual(t, time.Since(start), Limit)
					require.Contains(t, r.failure, "not within 3m0s: the daemon has ended\n\ngoroutine ")
				})
			})
		}
	})

	t.Run("context ends only after the limit", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			<-Context(t).Done()
			require.Equal(t, Limit, time.Since(start))
			require.Equal(t, start.Add(2*Limit), Deadline())
		})
	})
}
