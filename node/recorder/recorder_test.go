package recorder

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/testbed/kit/await"
)

// bed is a directory with a clock that advances by a second for each event.
type bed struct {
	t     testing.TB
	dir   string
	ticks atomic.Int64
	cfg   Config
	mu    sync.Mutex
	lines []string
}

const epoch = 1_800_000_000

func second(n int) history.Time { return history.Time(epoch+n) * 1000 }

func newBed(t testing.TB) *bed {
	b := &bed{t: t, dir: filepath.Join(t.TempDir(), "pve-ha", "history")}
	b.cfg = Config{
		Dir: b.dir, Patience: await.Limit,
		Now: func() time.Time { return time.Unix(epoch+b.ticks.Add(1), 0) },
		Log: func(e ha.Entry) {
			b.mu.Lock()
			defer b.mu.Unlock()
			b.lines = append(b.lines, e.Text)
		},
		write: writeUnsynced,
	}
	return b
}

func writeUnsynced(file *os.File, data []byte) error {
	_, err := file.Write(data)
	return err
}

func (b *bed) set(text string) {
	b.cfg.Settings = filepath.Join(b.t.TempDir(), "pve-ha-manager")
	require.NoError(b.t, os.WriteFile(b.cfg.Settings, []byte(text), 0o644))
}

func (b *bed) logged() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.lines)
}

func (b *bed) open(p history.Program) *Recorder {
	cfg := b.cfg
	cfg.Source = history.SourceOf("node1", p)
	return Open(cfg)
}

func (b *bed) run(p history.Program, events ...history.Event) {
	r := b.open(p)
	for _, e := range events {
		r.Record(e)
	}
	r.Close()
}

func (b *bed) read(filter Filter) []history.Event {
	events, err := Read(b.dir, filter)
	require.NoError(b.t, err)
	return events
}

func (b *bed) await(last string) {
	await.True(b.t, last, func() bool { return strings.HasSuffix(brief(b.read(Filter{})), last) })
}

func master(name string) history.Event { return history.Event{Kind: history.KindMaster, Node: name} }

func file(name, text string) history.Event {
	return history.Event{Kind: history.KindFile, File: &history.File{Name: name, Text: text}}
}

// brief has a word for each event.
func brief(events []history.Event) string {
	var words []string
	for _, e := range events {
		switch {
		case e.Loss != nil:
			words = append(words, fmt.Sprintf("%s:%d", e.Loss.Kind, e.Loss.Events))
		case e.File != nil && e.File.Edits != nil:
			words = append(words, "~"+e.File.Name)
		case e.File != nil:
			words = append(words, "="+e.File.Name)
		case e.Kind == history.KindMaster:
			words = append(words, e.Node)
		default:
			words = append(words, string(e.Kind))
		}
	}
	return strings.Join(words, " ")
}

func texts(t *testing.T, events []history.Event) history.Files {
	files := history.Files{}
	for _, e := range events {
		if e.File != nil {
			require.NoError(t, files.Apply(*e.File))
		}
	}
	return files
}

func TestStreamContinuesOverRestarts(t *testing.T) {
	b := newBed(t)
	b.cfg.write = nil
	require.Empty(t, b.read(Filter{}))
	b.run(history.LRM, master("a"), file("f", "1\n\xff\n"), file("f", "1\n\xff\n"), file("f", "1\n\xff\n2\n"))
	require.Equal(t, history.Files{"f": "1\n\ufffd\n2\n"}, texts(t, b.read(Filter{})))
	b.run(history.LRM, file("f", "1\n2\n"), master("b"))
	events := b.read(Filter{})
	require.Equal(t, "start a =f ~f stop start =f b stop", brief(events))
	for i, e := range events {
		require.Equal(t, uint64(i+1), e.Seq)
		require.Equal(t, history.Source("node1/lrm"), e.By)
	}
	require.Equal(t, second(2), events[1].Time)
	require.NotEmpty(t, events[0].Start.Boot)
	require.Empty(t, b.logged())
	for name, mode := range map[string]os.FileMode{"": 0o700, "lrm.lock": 0o600, "lrm-000000000001.rec": 0o600} {
		info, err := os.Stat(filepath.Join(b.dir, name))
		require.NoError(t, err)
		require.Equal(t, mode, info.Mode().Perm(), name)
	}

	var export bytes.Buffer
	require.NoError(t, Export(&export, events))
	decoded, err := Decode(&export, Filter{})
	require.NoError(t, err)
	require.Equal(t, events, decoded)
}

func TestCommandsWriteAtOnce(t *testing.T) {
	b := newBed(t)
	var commands sync.WaitGroup
	for range 20 {
		commands.Go(func() { b.run(history.Manager, master("a")) })
	}
	commands.Wait()
	events := b.read(Filter{})
	require.Equal(t, strings.TrimSpace(strings.Repeat("a ", 20)), brief(events))
	require.Equal(t, uint64(20), events[19].Seq)
}

func TestFullDisk(t *testing.T) {
	b := newBed(t)
	var full atomic.Bool
	failed := make(chan struct{})
	b.cfg.write = func(f *os.File, data []byte) error {
		if !full.Load() {
			return writeUnsynced(f, data)
		}
		_ = writeUnsynced(f, data[:len(data)/2]) // write(2) stores what fits
		failed <- struct{}{}
		return syscall.ENOSPC
	}
	r := b.open(history.LRM)
	r.Record(file("f", "1\n"))
	b.await("=f")
	full.Store(true)
	for _, e := range []history.Event{master("a"), file("f", "1\n2\n"), master("b")} {
		r.Record(e)
		await.Receive(t, "a write", failed)
	}
	full.Store(false)
	r.Record(file("f", "1\n2\n3\n"))
	r.Close()
	events := b.read(Filter{})
	require.Equal(t, "start =f unwritten:3 =f ~f stop", brief(events))
	require.Equal(t, history.Loss{Kind: history.LossUnwritten, Since: second(3), Events: 3, Detail: "no space left on device"}, *events[2].Loss)
	require.Equal(t, second(5), events[2].Time)
	require.Equal(t, history.Files{"f": "1\n2\n3\n"}, texts(t, events))
	require.Equal(t, []string{"the history loses events - no space left on device"}, b.logged())
}

func TestDirectoryThatCannotBeMade(t *testing.T) {
	b := newBed(t)
	require.NoError(t, os.WriteFile(filepath.Dir(b.dir), nil, 0o644))
	r := b.open(history.CRM)
	await.True(t, "a warning", func() bool { return len(b.logged()) == 1 })
	require.NoError(t, os.Remove(filepath.Dir(b.dir)))
	r.Record(master("a"))
	r.Close()
	require.Equal(t, "start unwritten:1 a stop", brief(b.read(Filter{})))
}

// The disk does not answer until every call has returned.
func TestHangingDisk(t *testing.T) {
	b := newBed(t)
	hangs, answer := make(chan struct{}, 100), make(chan struct{})
	b.cfg.Patience = time.Millisecond
	b.cfg.write = func(f *os.File, data []byte) error {
		hangs <- struct{}{}
		<-answer
		return writeUnsynced(f, data)
	}
	r := b.open(history.LRM)
	await.Receive(t, "a write", hangs)
	large := strings.Repeat("x", 1<<20-eventCost)
	for range maxQueue>>20 + 5 {
		r.Record(file("f", large))
	}
	r.Record(file("f", "last"))
	r.Record(master("a"))
	require.Len(t, r.queue.events, maxQueue>>20)
	r.Close()
	require.Equal(t, []string{"the history loses events - the disk hangs or is too slow"}, b.logged())

	close(answer)
	await.Receive(t, "the end of the writer", r.done)
	events := b.read(Filter{})
	require.Equal(t, "start =f unwritten:8 =f ended:0", brief(events))
	require.Equal(t, history.Files{"f": "last"}, texts(t, events))
}

func TestEventThatCannotBeEncoded(t *testing.T) {
	b := newBed(t)
	b.run(history.CRM, history.Event{Kind: history.KindRound, Round: []byte("{")}, master("a"))
	require.Equal(t, "start unwritten:1 a stop", brief(b.read(Filter{})))
}

func TestDefectDoesNotEndTheDaemon(t *testing.T) {
	b := newBed(t)
	b.cfg.write = func(*os.File, []byte) error { panic("oops") }
	b.run(history.CRM)
	require.Equal(t, []string{"the history loses events - a defect: oops"}, b.logged())
}

func TestDirectoryIsDeletedUnderTheWriter(t *testing.T) {
	b := newBed(t)
	r := b.open(history.LRM)
	r.Record(file("f", "1\n"))
	b.await("=f")
	require.NoError(t, os.RemoveAll(b.dir))
	r.Record(file("f", "1\n2\n"))
	b.await("=f ~f")
	r.Close()
	require.Equal(t, history.Files{"f": "1\n2\n"}, texts(t, b.read(Filter{})))
}

func TestPipesInThePlaceOfFiles(t *testing.T) {
	b := newBed(t)
	require.NoError(t, os.MkdirAll(b.dir, 0o700))
	for _, name := range []string{"lrm.lock", "lrm-000000000001.rec"} {
		require.NoError(t, syscall.Mkfifo(filepath.Join(b.dir, name), 0o600))
	}
	require.Empty(t, b.read(Filter{}))
	b.run(history.LRM)
	require.Equal(t, "start stop", brief(b.read(Filter{})))
}

func TestSizeIsBounded(t *testing.T) {
	b := newBed(t)
	b.set("HISTORY_MAX_SIZE=1M\n")
	b.run(history.Manager, master("old"))
	require.NoError(t, os.WriteFile(filepath.Join(b.dir, "notes.txt"), nil, 0o600))
	text := strings.Repeat("a line that stays\n", 200)
	for round := range 6 {
		var events []history.Event
		for i := range 300 {
			events = append(events, file("f", fmt.Sprintln(text, round, i)), master(strings.Repeat("n", 1000)))
		}
		b.run([]history.Program{history.CRM, history.LRM}[round%2], events...)
		found, err := list(b.dir)
		require.NoError(t, err)
		require.LessOrEqual(t, found.size, int64(1<<20))
		require.Greater(t, found.size, min(int64(round)*300_000, 900_000))
	}
	bySource := map[history.Program][]history.Event{}
	for _, e := range b.read(Filter{}) {
		bySource[e.By.Program()] = append(bySource[e.By.Program()], e)
	}
	require.Equal(t, "old", brief(bySource[history.Manager]), "the last segment of a stream stays")
	for p, round := range map[history.Program]int{history.CRM: 4, history.LRM: 5} {
		events := bySource[p]
		require.Equal(t, history.Loss{Kind: history.LossExpired, Events: events[1].Seq - 1}, *events[0].Loss)
		require.NotContains(t, brief(events[1:]), ":")
		require.Equal(t, history.Files{"f": fmt.Sprintln(text, round, 299)}, texts(t, events))
	}
	require.FileExists(t, filepath.Join(b.dir, "notes.txt"))

	b.run(history.LRM, file("f", strings.Repeat("x", 2<<20)))
	found, err := list(b.dir)
	require.NoError(t, err)
	require.LessOrEqual(t, found.size, int64(1<<20), "an event is larger than the record")
}

func TestSetting(t *testing.T) {
	b := newBed(t)
	b.set("HISTORY_MAX_SIZE=0\n")
	b.run(history.LRM, master("a"))
	require.NoDirExists(t, b.dir)
	require.Empty(t, b.logged())

	b.set("WATCHDOG_GRACE=x\nOTHER=1\nHISTORY_MAX_SIZE=64\n")
	b.run(history.LRM, master("a"))
	require.Equal(t, "start a stop", brief(b.read(Filter{})))
	require.Equal(t, []string{
		b.cfg.Settings + `:3: HISTORY_MAX_SIZE is "64", and must be a size from 1M to 1G, or 0 for no history: the default of 64M applies`,
	}, b.logged())
}
