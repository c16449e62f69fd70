package resetlog

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"pveha/internal/ownfile"
	"pveha/testbed/kit/await"
	"pveha/testbed/kit/fake"

	"github.com/stretchr/testify/require"
)

// start returns the log of a daemon that starts after the boot with this ID, and the
// log lines of the daemon.
func start(t *testing.T, dir, boot string, links map[string]time.Time) (*Log, *fake.Journal) {
	t.Helper()
	lines := &fake.Journal{}
	l := New(Config{
		Dir: dir, Daemon: "lrm", Now: time.Now, Log: lines.Log, LinksDown: func() map[string]time.Time { return links },
	})
	require.NotEmpty(t, l.record.Boot, "the kernel has an ID for each boot")
	l.record.Boot = boot
	l.report()
	t.Cleanup(func() { l.Wait(await.Limit) })
	return l, lines
}

func at(clock string) time.Time {
	moment, err := time.ParseInLocation(time.DateTime, "2026-11-22 "+clock, time.Local)
	if err != nil {
		panic(err)
	}
	return moment
}

func TestResetLog(t *testing.T) {
	t.Run("reason of a reset is reported at the next start", func(t *testing.T) {
		dir := t.TempDir()
		links := map[string]time.Time{}
		l, _ := start(t, dir, "first", links)
		l.SetArmed(true)
		l.Wait(await.Limit)
		l.config.Now = func() time.Time { return at("09:59:57") }
		l.RecordUpdate(nil)
		l.config.Now = func() time.Time { return at("10:00:01") }
		links["eno2"], links["eno1"] = at("10:00:00"), time.Time{}
		l.LinksChanged()
		l.RecordQuorum(false)
		l.config.Now = func() time.Time { return at("10:00:07") }
		l.RecordQuorum(false) // still
		l.RecordLock("ha_agent_node1_lock", true, false)
		l.RecordFiles(false)
		l.RecordUpdate(os.ErrClosed)
		l.Wait(await.Limit)

		_, lines := start(t, dir, "second", nil)
		require.Equal(t, []string{
			"this node went down while its watchdog was active: " + unknown + before + "network link 'eno1' down, " +
				"network link 'eno2' down at 2026-11-22 10:00:00, cluster file system lost at 2026-11-22 10:00:07, " +
				"quorum lost at 2026-11-22 10:00:01, lock 'ha_agent_node1_lock' lost at 2026-11-22 10:00:07, file already closed, " +
				"watchdog last updated at 2026-11-22 09:59:57",
		}, lines.Texts())
		require.FileExists(t, filepath.Join(dir, "lrm-fence-last.json"))

		_, lines = start(t, dir, "third", nil)
		require.Empty(t, lines.Texts(), "it is told once")
	})

	t.Run("reset out of the blue is reported as such", func(t *testing.T) {
		dir := t.TempDir()
		l, _ := start(t, dir, "first", nil)
		l.SetArmed(true)
		l.RecordQuorum(false)
		l.RecordLock("x", true, false)
		l.RecordQuorum(true) // no problem any more
		l.RecordLock("x", false, true)
		l.RecordUpdate(nil)
		l.Wait(await.Limit)
		_, lines := start(t, dir, "second", nil)
		require.Equal(t, []string{
			"this node went down while its watchdog was active: " +
				unknown,
		}, lines.Texts())
	})

	t.Run("nothing is reported after a goodbye or a restart of the daemon", func(t *testing.T) {
		dir := t.TempDir()
		l, _ := start(t, dir, "first", nil)
		l.SetArmed(true)
		l.Wait(await.Limit)
		_, lines := start(t, dir, "first", nil)
		require.Empty(t, lines.Texts(), "the daemon alone was restarted")
		l.SetArmed(false)
		l.Wait(await.Limit)
		_, lines = start(t, dir, "second", nil)
		require.Empty(t, lines.Texts())
		require.NoFileExists(t, filepath.Join(dir, "lrm-fence.json"))
	})

	t.Run("nothing is written without a watchdog", func(t *testing.T) {
		dir := t.TempDir()
		l, _ := start(t, dir, "first", nil)
		l.RecordQuorum(false)
		l.RecordLock("x", true, false)
		l.LinksChanged()
		l.SetArmed(false)
		l.Wait(await.Limit)
		entries, err := os.ReadDir(dir)
		require.NoError(t, err)
		require.Empty(t, entries)
		l.SetArmed(true)
		l.Wait(await.Limit)
		var r record
		raw, err := os.ReadFile(filepath.Join(dir, "lrm-fence.json"))
		require.NoError(t, err)
		require.NoError(t, json.Unmarshal(raw, &r))
		require.False(t, r.QuorumLost.IsZero(), "what went wrong before is part of the reason")
		require.Equal(t, "x", r.Lock)
	})

	t.Run("disk that fails is a warning once", func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "file")
		require.NoError(t, os.WriteFile(file, nil, 0o600))
		l, lines := start(t, filepath.Join(file, "no-folder"), "first", nil)
		l.SetArmed(true)
		l.Wait(await.Limit)
		l.RecordQuorum(false)
		l.Wait(await.Limit)
		var said []string
		for _, text := range lines.Texts() {
			if strings.HasPrefix(text, "the reason for a reset cannot be recorded: ") {
				said = append(said, text)
			}
		}
		require.Len(t, said, 1, lines.Texts())
	})

	t.Run("record that makes no sense is put aside", func(t *testing.T) {
		dir := t.TempDir()
		require.NoError(t, os.WriteFile(filepath.Join(dir, "lrm-fence.json"), []byte("{"), 0o600))
		_, lines := start(t, dir, "second", nil)
		require.Len(t, lines.Texts(), 1)
		require.Contains(t, lines.Texts()[0], "the reason for the last reset cannot be read")
		_, lines = start(t, dir, "third", nil)
		require.Empty(t, lines.Texts())
	})

	// A pipe in place of the record must not prevent the start of the daemon.
	t.Run("record that is no file holds nothing up", func(t *testing.T) {
		dir := t.TempDir()
		for _, name := range []string{"lrm-fence.json", "lrm-fence.json.tmp"} {
			require.NoError(t, syscall.Mkfifo(filepath.Join(dir, name), 0o600))
		}
		l, lines := start(t, dir, "second", nil)
		require.Len(t, lines.Texts(), 1)
		require.Contains(t, lines.Texts()[0], "lrm-fence.json")
		l.SetArmed(true)
		l.Wait(await.Limit)
		require.False(t, l.timeout)
		raw, err := ownfile.Read(filepath.Join(dir, "lrm-fence.json"))
		require.NoError(t, err)
		require.Contains(t, string(raw), "second")
	})
}

// The record is written only when something changes, not in every round.
func TestRoundsDoNotWriteToTheDisk(t *testing.T) {
	dir := t.TempDir()
	l, _ := start(t, dir, "first", nil)
	l.SetArmed(true)
	l.Wait(await.Limit)
	require.NoError(t, os.Remove(l.path))
	for range 100 {
		l.RecordQuorum(true)
		l.RecordFiles(true)
		l.RecordLock("x", true, true)
		l.RecordUpdate(nil)
	}
	l.Wait(await.Limit)
	require.NoFileExists(t, l.path)
	l.RecordQuorum(false)
	l.Wait(await.Limit)
	require.FileExists(t, l.path)
}
