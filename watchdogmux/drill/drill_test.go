package drill

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// bench is a machine in a bubble of synctest. Its multiplexer feeds the device every second
// until a client hangs up.
type bench struct {
	Machine
	takes time.Duration // from the last keep-alive to the reset
	deaf  bool          // the multiplexer goes on feeding
	wait  time.Duration // from the last keep-alive to the drill

	witness *Witness
	fed     time.Duration
	hungUp  bool
}

func (b *bench) Close() error {
	b.hungUp = !b.deaf
	return nil
}

func newBench(t *testing.T, dir string, takes time.Duration) *bench {
	booted := time.Now().Add(-time.Hour)
	b := &bench{takes: takes}
	b.Machine = Machine{
		Files:  Files{Armed: filepath.Join(dir, "armed"), Record: filepath.Join(dir, "state", "drills")},
		Marker: filepath.Join(dir, "marker"), Proc: t.TempDir(),
		Connect: func() (io.Closer, error) { return b, nil },
		Now:     time.Now, Boot: func() time.Duration { return time.Since(booted) }, Sleep: b.sleep,
	}
	b.witness = Publish(b.Files, Armed{Driver: "dog", Timeout: 10, Reset: 10}, b.Boot, func(text string) { t.Error(text) })
	t.Cleanup(b.witness.Close)
	b.process(t, "7", "kvm-pit/812") // a thread of the kernel
	b.feed()
	return b
}

func (b *bench) feed() { _ = b.witness.Feed(func() error { b.fed = b.Boot(); return nil }) }

func (b *bench) sleep(d time.Duration) {
	if b.deaf { // only the end matters
		d = time.Second
	} else if b.takes > Patience {
		d *= 100
	}
	time.Sleep(d)
	synctest.Wait()
	if !b.hungUp {
		b.feed()
	} else if b.Boot()-b.fed >= b.takes {
		runtime.Goexit()
	}
}

func (b *bench) process(t *testing.T, pid, name string) {
	require.NoError(t, os.MkdirAll(filepath.Join(b.Proc, pid), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(b.Proc, pid, "comm"), []byte(name+"\n"), 0o600))
}

// run returns the record after a drill, and its error if the machine still runs.
func (b *bench) run() (results []Result, err error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		time.Sleep(b.wait)
		_, err = b.Run()
	}()
	<-done
	results, _ = b.Results()
	return results, err
}

func TestDrill(t *testing.T) {
	t.Run("drill measures from the last keep alive", func(t *testing.T) {
		dir, drills := t.TempDir(), 0
		for takes, counts := range map[time.Duration]ha.Seconds{3 * time.Second: 3, 5760 * time.Millisecond: 6} {
			for _, wait := range []time.Duration{0, 950 * time.Millisecond} {
				synctest.Test(t, func(t *testing.T) {
					b := newBench(t, dir, takes)
					b.wait = wait
					results, err := b.run()
					require.NoError(t, err)
					drills++
					require.Len(t, results, drills, "earlier results are kept")
					r := results[drills-1]
					require.True(t, r.Alive <= takes.Seconds() && takes.Seconds() <= r.Gone && !r.Survived, "%s: %+v", takes, r)
					require.Equal(t, counts, r.Reset(10))
				})
			}
		}
	})

	t.Run("no reset is a result", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			results, err := newBench(t, t.TempDir(), time.Hour).run()
			require.NoError(t, err)
			require.Len(t, results, 1)
			require.Contains(t, results[0].String(), "NO RESET within 120 s")
		})
	})

	t.Run("drill that cannot begin leaves nothing", func(t *testing.T) {
		for want, change := range map[string]func(*testing.T, *bench){
			`"kvm" (PID 812)`:           func(t *testing.T, b *bench) { b.process(t, "812", "kvm") },
			`"qemu-system-x86" (PID 9)`: func(t *testing.T, b *bench) { b.process(t, "9", "qemu-system-x86") },
			`"lxc-start" (PID 9)`:       func(t *testing.T, b *bench) { b.process(t, "9", "lxc-start") },
			"cannot tell whether guest": func(_ *testing.T, b *bench) { b.Proc += "/none" },
			"in use":                    func(t *testing.T, b *bench) { require.NoError(t, os.Mkdir(b.Marker, 0o700)) },
			"does not run":              func(_ *testing.T, b *bench) { b.witness.Close() },
			"could not be recorded":     func(t *testing.T, b *bench) { require.NoError(t, os.MkdirAll(b.Record+".tmp", 0o700)) },
			"has not let":               func(_ *testing.T, b *bench) { b.deaf = true },
			"cannot reach": func(_ *testing.T, b *bench) {
				b.Connect = func() (io.Closer, error) { return nil, errors.New("connection refused") }
			},
		} {
			synctest.Test(t, func(t *testing.T) {
				b := newBench(t, t.TempDir(), time.Second)
				change(t, b)
				_, err := b.run()
				require.ErrorContains(t, err, want)
				require.False(t, b.hungUp, want)
				require.NoFileExists(t, b.Record, want)
			})
		}
	})

	t.Run("damaged record is named", func(t *testing.T) {
		const good = `{"drills":[{"began":"2026-11-22T03:12:04Z","driver":"dog","timeout":10,"alive":19.1,"gone":19.3}]}`
		files := Files{Record: filepath.Join(t.TempDir(), "drills")}
		damaged := []string{"null", "{}", `{"drills":[{}]}`, `{"drills":[{"began":"2026-11-22T03:12:04Z","timeout":10,"alive":1,"gone":1e300}]}`}
		for i := range good {
			damaged = append(damaged, good[:i])
		}
		for _, text := range damaged {
			require.NoError(t, os.WriteFile(files.Record, []byte(text), 0o600))
			_, err := files.Results()
			require.ErrorIs(t, err, ErrDamaged, text)
			require.ErrorContains(t, err, files.Record, text)
			require.NoError(t, files.NoteRepair("dog"))
			require.NoFileExists(t, files.Record)
		}
		require.NoError(t, os.WriteFile(files.Record, []byte(good), 0o600))
		results, err := files.Results()
		require.NoError(t, err)
		require.Equal(t, `2026-11-22 03:12:04, "dog" with a timeout of 10 s: reset after 19.1 to 19.3 s`, results[0].String())
	})
}

func TestNoteRepair(t *testing.T) {
	files := Files{Record: filepath.Join(t.TempDir(), "drills")}
	require.NoError(t, files.NoteRepair("dog"))
	require.NoFileExists(t, files.Record, "a record without a drill would be damaged")

	failed := Result{Began: time.Date(2026, 11, 22, 3, 12, 4, 0, time.UTC), Driver: "dog", Timeout: 10, Alive: 121, Gone: 122, Survived: true}
	other := failed
	other.Driver = "other"
	require.NoError(t, store(files.Record, record{[]Result{failed, other}}))
	require.NoError(t, files.NoteRepair("dog"))
	results, err := files.Results()
	require.NoError(t, err)
	require.False(t, results[0].CountsFor("dog"))
	require.Contains(t, results[0].String(), "before the repair, NO RESET")
	require.True(t, results[1].CountsFor("other"))

	require.NoError(t, files.NoteRepair(""))
	results, err = files.Results()
	require.NoError(t, err)
	require.False(t, results[1].CountsFor("other"))
}
