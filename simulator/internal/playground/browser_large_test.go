//go:build browser

package playground

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/kit/await"
)

// visitLarge opens the page of a cluster with 20 nodes and 1,000 guests, which all have
// been started.
func visitLarge(t testing.TB) (*served, *user) {
	t.Helper()
	browser := newBrowser(t)
	s := serve(t, t.TempDir())
	files, err := Fresh(20, 1000)
	require.NoError(t, err)
	require.NoError(t, s.Begin(files))
	p := browser.visit(t, s.address, 1280, 720)
	p.speed("100")
	p.waitFor(`document.querySelector('#guestcount').textContent === '1000'`)
	s.awaitAllRun(t)
	return s, p
}

// awaitAllRun waits until every guest is started, and none is on the given nodes.
func (s *served) awaitAllRun(t testing.TB, elsewhere ...string) {
	t.Helper()
	await.True(t, "every guest runs", func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		for _, g := range s.play.history.now.guests {
			if g.State != ha.Started || slices.Contains(elsewhere, g.Node) {
				return false
			}
		}
		return true
	})
}

func TestLargeClusterIsShown(t *testing.T) {
	_, p := visitLarge(t)
	require.Less(t, value[int](p, `document.querySelectorAll('#guestrows tr').length`), 60, "only what can be seen is in the page")
	p.waitFor(allRun + ` && document.querySelector('#card-node20').innerText.includes('online')`)
	p.picture("8-large")
	p.pause()
	p.click(`#card-node20 [aria-label="Network of node20"]`)
	p.stepUntil(`document.querySelector('#health').innerText.includes('50 in trouble')`)
	p.stepUntil(`!document.querySelector('#health').innerText.includes('in trouble')`)
}

// BenchmarkLargeCluster measures a cluster with 20 nodes and 1,000 guests: how long it
// takes until a change of 50 guests, and of all, is visible in the page, and how much
// CPU time the server uses at 100x during a failover of 50 guests.
func BenchmarkLargeCluster(b *testing.B) {
	s, p := visitLarge(b)
	require.NoError(b, s.Do([]string{"network node20 off"}))
	before, start := used(b), time.Now()
	s.awaitAllRun(b, "node20")
	share := 100 * (used(b) - before).Seconds() / time.Since(start).Seconds()

	p.pause()
	names := slices.SortedFunc(maps.Keys(s.play.history.now.guests), func(a, b ha.SID) int { return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a.Name(), b.Name())) })
	var delays []time.Duration
	for i := 0; b.Loop(); i++ {
		delays = append(delays, p.delay(s, names[:50], i))
	}
	slices.Sort(delays)
	b.ReportMetric(share, "%core") // starting the benchmark loop discards metrics that were reported earlier
	b.ReportMetric(milliseconds(delays[len(delays)/2]), "ms-median")
	b.ReportMetric(milliseconds(delays[len(delays)-1]), "ms-max")
	b.ReportMetric(milliseconds(p.delay(s, names, len(delays))), "ms-of-all")
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// used returns the CPU time of this process, which runs the server but not the browser.
func used(t testing.TB) time.Duration {
	t.Helper()
	var u syscall.Rusage
	require.NoError(t, syscall.Getrusage(syscall.RUSAGE_SELF, &u))
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// delay changes some guests and measures how long it takes until the change is visible
// in the page, in real time. The page marks its body after every update.
func (p *user) delay(s *served, sids []ha.SID, turn int) time.Duration {
	p.t.Helper()
	state := []string{"stopped", "started"}[turn%2]
	commands := []string{}
	for _, sid := range sids {
		commands = append(commands, fmt.Sprintf("service %s %s", sid, state))
	}
	value[bool](p, fmt.Sprintf(`(() => { window.seen = 0;
		const watch = new MutationObserver(() => {
			if (![...document.querySelectorAll('#guestrows select')].slice(0, 10).every(e => e.value === %q)) return;
			window.seen = performance.timeOrigin + performance.now();
			watch.disconnect();
		});
		watch.observe(document.body, { attributes: true });
		return true; })()`, state))
	start := time.Now()
	require.NoError(p.t, s.Do(commands))
	p.waitFor(`window.seen > 0`)
	return time.UnixMicro(int64(value[float64](p, `window.seen`) * 1000)).Sub(start)
}
