package supervise

import (
	"context"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func defect() { panic("a defect") }

func nothing() {}

// starters are all the ways to start a goroutine.
var starters = map[string]func(Part, func()){
	"go":    Go,
	"group": new(Group).Go,
	"timer": func(p Part, f func()) { AfterFunc(p, 0, f) },
	"context": func(p Part, f func()) {
		ctx, cancel := context.WithCancel(context.Background())
		OnDone(ctx, p, f)
		cancel()
	},
}

// forEach runs a test for each part of the given classes, in simulated time and with a new supervisor.
func forEach(t *testing.T, test func(t *testing.T, p Part, reported chan Failure), classes ...Class) {
	for _, p := range Parts() {
		if !slices.Contains(classes, p.Class()) {
			continue
		}
		t.Run(p.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				reported := make(chan Failure, 100)
				defer Start(Config{Failed: func(f Failure) { reported <- f }, Changed: nothing})()
				test(t, p, reported)
			})
		})
	}
}

func rounds(n int) {
	for range n {
		time.Sleep(10 * time.Second)
		Check()
	}
	synctest.Wait()
}

func TestPanicInAStepIsReportedOnce(t *testing.T) {
	forEach(t, func(t *testing.T, p Part, reported chan Failure) {
		require.False(t, Step(p, defect))
		require.False(t, Call(p, defect))
		rounds(30)
		require.Len(t, reported, 1)
		require.Contains(t, (<-reported).Stack, "supervise.defect")
		require.NotEmpty(t, p.Loss())
		for _, other := range Parts() {
			works := other != p || p.Class() == Output
			require.Equal(t, works, Call(other, nothing), other)
			require.Equal(t, works, IsCurrent(other), other)
		}
	}, Optional, Output)
}

func TestPanicInAnOptionalGoroutineSwitchesItsPartOff(t *testing.T) {
	for _, name := range []string{"go", "timer", "context"} {
		forEach(t, func(t *testing.T, p Part, reported chan Failure) {
			starters[name](p, defect)
			rounds(1)
			require.Len(t, reported, 1)
			var group Group
			group.Go(p, func() { t.Error("it runs again") })
			group.Wait()
		}, Optional)
	}
}

func TestHangIsUnknownAndReportedOnce(t *testing.T) {
	forEach(t, func(t *testing.T, p Part, reported chan Failure) {
		for range 2 {
			release := make(chan struct{})
			var group Group
			group.Go(p, func() { Step(p, func() { <-release }) })
			rounds(30)
			require.False(t, IsCurrent(p))
			require.Equal(t, []Failure{{Part: p, Hangs: true}}, Failures())
			group.Wait() // the daemon can still exit

			close(release)
			rounds(1)
			require.True(t, IsCurrent(p))
			require.Empty(t, Failures())
		}
		require.Len(t, reported, 1)
	}, Optional, Output)
}

func TestCallersDoNotKeepWaitingForAPart(t *testing.T) {
	forEach(t, func(t *testing.T, p Part, reported chan Failure) {
		for range maxAbandoned {
			require.True(t, IsCurrent(p))
			answer := make(chan int)
			require.Zero(t, Ask(p, func() int { return <-answer }))
			require.False(t, Call(p, func() { t.Error("calls pile up") }))
			answer <- 1
			rounds(1)
		}
		require.True(t, IsOff(p))
		require.Len(t, reported, 1)
	}, Optional)
}

func TestPauseOfTheProcessIsNoHang(t *testing.T) {
	forEach(t, func(t *testing.T, p Part, reported chan Failure) {
		Step(p, func() {
			time.Sleep(time.Hour)
			rounds(1)
		})
		require.Empty(t, reported)
	}, Optional, Output)
}

func TestEssentialPartsAreAlwaysAwaited(t *testing.T) {
	forEach(t, func(t *testing.T, p Part, _ chan Failure) {
		SwitchOffOptional()
		completed := false
		var group Group
		group.Go(p, func() { completed = Call(p, func() { time.Sleep(time.Hour) }) })
		group.Wait()
		require.True(t, completed)
	}, Essential)
}

func TestPanicInAnEssentialPartEndsTheProcess(t *testing.T) {
	if start := starters[os.Getenv("TEST_STARTER")]; start != nil {
		number, _ := strconv.Atoi(os.Getenv("TEST_PART"))
		contained := make(chan Failure)
		Start(Config{Failed: func(f Failure) { contained <- f }, Changed: nothing})
		start(Part(number), defect)
		<-contained
		return
	}
	for _, p := range Parts() {
		if p.Class() != Essential {
			continue
		}
		for name := range starters {
			child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
			child.Env = append(os.Environ(), "TEST_STARTER="+name, "TEST_PART="+strconv.Itoa(int(p)))
			out, err := child.CombinedOutput()
			require.Error(t, err, "%s, %s", p, name)
			require.Contains(t, string(out), "panic: a defect")
		}
	}
}
