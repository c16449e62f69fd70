package playground

import (
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// until runs round by round until something is true, and returns how many simulated seconds that took.
func (s *Session) until(t testing.TB, done func(*state) bool) ha.Seconds {
	t.Helper()
	start := s.play.cluster.Now()
	for !done(&s.play.history.now) {
		require.Less(t, s.play.cluster.Now().Sub(start), ha.Seconds(1000), "it does not happen")
		require.NoError(t, s.Step(1))
	}
	return s.play.cluster.Now().Sub(start)
}

// playFor runs the session for some simulated seconds.
func (s *Session) playFor(t testing.TB, seconds ha.Seconds) {
	t.Helper()
	for end := s.play.cluster.Now().Add(seconds); s.play.cluster.Now() < end; {
		require.NoError(t, s.Step(1))
	}
}

func runsOn(sid ha.SID, node string) func(*state) bool {
	return func(s *state) bool {
		g := s.guests[sid]
		return g.State == ha.Started && len(g.Runs) == 1 && g.Runs[0] == node
	}
}

func TestRoundsByEvents(t *testing.T) {
	// The guest needs ten simulated seconds to move. Daemons that take turns need two or three rounds of 20.
	t.Run("migration waits for no round", func(t *testing.T) {
		imported, _, err := Import(Files{
			"resources.cfg": []byte("vm: 101\n"), ".members": []byte(`{"nodelist": {"node1": {}, "node2": {}, "node3": {}}}`),
		})
		require.NoError(t, err)
		fresh, err := Fresh(12, 24)
		require.NoError(t, err)
		for _, start := range []Files{fresh, imported} {
			l := openLab(t, t.TempDir())
			require.NoError(t, l.Begin(start))
			l.playFor(t, 100)
			for _, node := range []string{"node3", "node2", "node1"} {
				l.do("service vm:101 migrate " + node)
				require.LessOrEqual(t, l.until(t, runsOn("vm:101", node)), ha.Seconds(13))
				l.playFor(t, 13)
			}
			l.checkRecording()
		}
	})

	// A status that is only written again wakes nobody, or the daemons would never rest.
	t.Run("quiet cluster has only full rounds", func(t *testing.T) {
		l := openLab(t, t.TempDir())
		l.playFor(t, 100)
		l.do("service vm:101 stopped", "power node3 off")
		l.playFor(t, 1000)
		before := l.play.rounds
		l.playFor(t, 1000)
		require.InDelta(t, 100, l.play.rounds-before, 1)
	})
}

func heap() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func TestMemoryDoesNotGrowWithHours(t *testing.T) {
	files, err := Fresh(3, 6)
	require.NoError(t, err)
	p, err := newPlay(files)
	require.NoError(t, err)
	after := func(hours ha.Seconds) int64 {
		for p.cluster.Now() < ha.Epoch(hours*3600) {
			p.next()
			p.history.add(p.frame())
		}
		p.history.shorten() // to measure at the same point of its cycle
		return heap()
	}
	early := after(3)
	require.Less(t, after(9)-early, int64(200<<10), "bytes")
	require.Equal(t, 1, p.history.base.last.Round, "the boot can still be seen")
	require.Len(t, p.history.now.guests, 6)
}
