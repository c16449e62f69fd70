package health_test

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/health"
)

const silence = 120

// watched is a watched guest, with a round every ten seconds.
type watched struct {
	*health.Watch
	now       ha.Instant
	is        health.Observation // what the probe would see if it asked
	busy      bool
	questions int // without an answer
}

// newGuest returns one that has answered, and is silent and idle from now on.
func newGuest(sid ha.SID) *watched {
	g := &watched{Watch: health.NewWatch(sid, 1000), now: 1000}
	g.Apply(health.Rule{Silence: silence, Command: "check"})
	g.is = health.Observation{Life: "1", State: health.Running, Answer: health.Answered, DiskRequests: 5}
	g.play(10)
	g.is.Answer, g.is.Trouble = health.Silent, "exit status 1"
	return g
}

// play returns after how many seconds a restart is due, or 0 if it is not within the given ones.
func (g *watched) play(seconds ha.Seconds) ha.Seconds {
	for passed := ha.Seconds(10); passed <= seconds; passed += 10 {
		g.now += 10
		if g.busy {
			g.is.DiskRequests++
		}
		o := g.is
		o.Request, _ = g.Request(g.now)
		if o.Answer != health.NoAgent && o.Answer != health.Occupied && (!o.Ask || o.Hold != "" || o.State != health.Running) {
			o.Answer = health.NotAsked
		}
		if o.Answer == health.Silent {
			g.questions++
		} else if !o.Counters {
			o.DiskRequests = 0
		}
		g.Observe(o, g.now)
		if _, due := g.Due(g.now); due {
			return passed
		}
	}
	return 0
}

// once plays one round in which the guest is different.
func (g *watched) once(edit func(*health.Observation)) {
	was := g.is
	edit(&g.is)
	g.play(10)
	g.is = was
}

func (g *watched) verdict() ha.Verdict { return g.Finding(g.now).Verdict }

const day = 24 * 3600

func TestSilenceWithoutDiskIOIsDeath(t *testing.T) {
	for sid, reason := range map[ha.SID]string{
		"vm:100": "its agent was silent for 120 s, without any disk I/O",
		"ct:200": "its command has failed for 120 s (exit status 1)",
	} {
		g := newGuest(sid)
		require.Equal(t, ha.VerdictWell, g.verdict())
		require.Zero(t, g.play(20))
		require.Equal(t, ha.VerdictSilent, g.verdict())
		require.Equal(t, ha.Seconds(silence-10), g.play(day))
		require.Equal(t, health.Finding{Verdict: ha.VerdictDead, Reason: reason}, g.Finding(g.now))
		_, due := g.Due(g.now + 20)
		require.False(t, due, "the proof is too old")
		g.RecordAttempt(g.now)
		require.Equal(t, ha.Seconds(60), g.play(day), "it lives on")
	}
}

func TestHealthWatch(t *testing.T) {
	t.Run("states of qemu", func(t *testing.T) {
		want := map[health.RunState]ha.Verdict{"internal-error": ha.VerdictDead, "guest-panicked": ha.VerdictDead, "io-error": ha.VerdictIOError}
		for _, state := range []health.RunState{
			"watchdog", "shutdown", "paused", "suspended", "prelaunch", "inmigrate", "finish-migrate", "postmigrate", "save-vm", "restore-vm", "debug", "new",
		} {
			want[state] = ha.VerdictHeld
		}
		for state, verdict := range want {
			g := newGuest("vm:100")
			g.is.State, g.is.Hold = state, "it is locked (backup)"
			require.Zero(t, g.play(3600), state)
			g.is.Hold = ""
			require.Equal(t, verdict == ha.VerdictDead, g.play(3600) > 0, state)
			require.Equal(t, verdict, g.verdict(), state)
		}
	})

	t.Run("count begins anew", func(t *testing.T) {
		type o = health.Observation
		for name, interrupt := range map[string]func(*watched){
			"disk I/O":         func(g *watched) { g.is.DiskRequests++ },
			"a replication":    func(g *watched) { g.once(func(o *o) { o.Hold = "it is replicated" }) },
			"another client":   func(g *watched) { g.once(func(o *o) { o.Answer = health.Occupied }) },
			"unknown counters": func(g *watched) { g.once(func(o *o) { o.DiskRequests = 0 }) },
			"nothing is known": func(g *watched) { g.once(func(o *o) { o.State = "" }) },
			"we stall":         func(g *watched) { g.now += health.MaxGap },
		} {
			g := newGuest("vm:100")
			require.Zero(t, g.play(silence-10))
			interrupt(g)
			after := g.play(day)
			require.Greater(t, after, ha.Seconds(silence), name)
			require.LessOrEqual(t, after, ha.Seconds(silence+30), name)
		}
	})

	t.Run("observation that comes late is no evidence", func(t *testing.T) {
		w := health.NewWatch("vm:100", 0)
		for _, late := range []ha.Instant{20, 100} {
			w.Observe(health.Observation{Request: health.Request{At: 10}, Life: "1", State: health.Panicked}, 10+late)
			_, due := w.Due(10 + late)
			require.False(t, due)
		}
	})

	t.Run("command has to succeed first", func(t *testing.T) {
		g := newGuest("ct:200")
		g.Apply(health.Rule{Silence: silence, Command: "chekc"})
		require.Zero(t, g.play(3600))
		require.Equal(t, ha.VerdictUnconfirmed, g.verdict())

		g.Apply(health.Rule{Silence: silence})
		_, needed := g.Request(g.now)
		require.False(t, needed)
	})

	// Whatever happens in which order, a restart for silence has all of that time behind it.
	t.Run("every restart has its evidence", func(t *testing.T) {
		restarts := 0
		for seed := range uint64(200) {
			rnd := rand.New(rand.NewPCG(seed, 0))
			g := newGuest("vm:100")
			dead, since, answered := g.is, g.now, true
			for range 300 {
				if rnd.IntN(12) > 0 {
					if g.play(10) > 0 {
						restarts++
						require.True(t, answered, seed)
						require.GreaterOrEqual(t, g.now.Sub(since), ha.Seconds(silence), seed)
					}
					continue
				}
				switch rnd.IntN(7) {
				case 0, 1:
					for g.is.Answer = health.Answered; g.verdict() != ha.VerdictWell; {
						g.play(10)
					}
					answered = true
				case 2:
					g.is.Answer, answered = health.NoAgent, false
				case 3:
					g.is.State, answered = health.Paused, false
				case 4:
					g.is.Hold = "it is locked"
				case 5:
					dead.DiskRequests++
					g.is = dead
				case 6:
					g.now += health.MaxGap
				}
				require.Zero(t, g.play(10), seed)
				g.is, since = dead, g.now
			}
		}
		require.Greater(t, restarts, 200)
	})
}

func TestSilenceThatIsNoEvidence(t *testing.T) {
	type o = health.Observation
	for name, c := range map[string]struct {
		begin func(*watched)
		want  ha.Verdict
	}{
		"it is busy":             {func(g *watched) { g.busy = true }, ha.VerdictSilent},
		"no counters":            {func(g *watched) { g.is.DiskRequests = 0 }, ha.VerdictSilent},
		"its agent is slow":      {func(g *watched) { g.is.Answer = health.Late }, ha.VerdictWell},
		"its agent was ended":    {func(g *watched) { g.is.Answer = health.NoAgent }, ha.VerdictUnconfirmed},
		"it reboots":             {func(g *watched) { g.once(func(o *o) { o.Answer = health.NoAgent }) }, ha.VerdictUnconfirmed},
		"it has slept":           {func(g *watched) { g.once(func(o *o) { o.State = "suspended" }) }, ha.VerdictUnconfirmed},
		"it was started again":   {func(g *watched) { g.is.Life = "2" }, ha.VerdictUnconfirmed},
		"it is locked":           {func(g *watched) { g.is.Hold = "it is locked (backup)" }, ha.VerdictHeld},
		"a freeze runs":          {func(g *watched) { g.is.Answer = health.Occupied }, ha.VerdictHeld},
		"it was frozen":          {func(g *watched) { g.once(func(o *o) { o.Answer = health.Frozen }) }, ha.VerdictUnsure},
		"a freeze was given up":  {func(g *watched) { g.once(func(o *o) { o.Answer = health.Occupied }) }, ha.VerdictUnsure},
		"we have missed so much": {func(g *watched) { g.now += 600 }, ha.VerdictUnsure},
		"QEMU does not answer":   {func(g *watched) { g.is.State = "" }, ha.VerdictUnknown},
	} {
		g := newGuest("vm:100")
		c.begin(g)
		require.Zero(t, g.play(day), name)
		require.Equal(t, c.want, g.verdict(), name)
		require.Less(t, g.questions, 20, "%s: questions pile up", name)

		g.busy, g.is = false, o{Life: "3", State: health.Running, Answer: health.Answered, DiskRequests: 5}
		g.play(20)
		g.is.Answer = health.Silent
		require.Equal(t, ha.Seconds(silence+10), g.play(day), "%s: after an answer all counts again", name)
	}
}

func TestAllowedFrom(t *testing.T) {
	const now = 10000
	for want, restarts := range map[ha.Epoch][]ha.Epoch{
		now:        {now - 3600, now - 10, now - 5, now + 3600},
		now + 1:    {now - 5, now - 3599, now - 10},
		now + 3500: {now - 200, now + 30, now - 100, now},
	} {
		require.Equal(t, want, health.AllowedFrom(restarts, 3, now), restarts)
	}
}
