package expiry

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestExpiryRecord(t *testing.T) {
	t.Run("first reason is kept until the watchdog is outlived", func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "state", File)
		synctest.Test(t, func(t *testing.T) {
			said := make(chan string, 2)
			w := NewWriter(path, 20*time.Second, func(text string) { said <- text })
			w.Leave(Died, "pve-ha-lrm")
			w.Leave(Terminated, "")
			began := time.Now()
			time.Sleep(outlived - time.Second)
			r, err := Read(path)
			require.NoError(t, err)
			require.NotEmpty(t, r.Boot)
			require.True(t, r.Time.Equal(began))
			require.Equal(t, Record{Boot: BootID(), Time: r.Time, Due: r.Time.Add(20 * time.Second), Why: Died, Program: "pve-ha-lrm"}, r)

			require.Equal(t, "the watchdog has not reset the machine", <-said)
			synctest.Wait()
			require.NoFileExists(t, path)
		})
	})

	t.Run("disk that hangs or is full holds nothing up", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			said, disk := make(chan string, 1), make(chan error)
			w := NewWriter("record", time.Second, func(text string) { said <- text })
			w.write = func(string, []byte) error { return <-disk }
			began := time.Now()
			w.Leave(Silent, "pve-ha-crm")
			require.Zero(t, time.Since(began))
			w.Close(time.Second)
			require.Equal(t, time.Second, time.Since(began))
			disk <- syscall.ENOSPC
			require.Equal(t, "cannot record why the watchdog expires: no space left on device", <-said)
		})
	})

	t.Run("what is no record is named", func(t *testing.T) {
		path := filepath.Join(t.TempDir(), File)
		for text, want := range map[string]string{"{": "unexpected end of JSON input", "{}": "it has no time"} {
			require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
			_, err := Read(path)
			require.EqualError(t, err, path+": "+want)
		}
	})

	// The daemons of a later release read what this one has written before the boot.
	t.Run("stored form opens", func(t *testing.T) {
		path := filepath.Join(t.TempDir(), File)
		const stored = `{"boot":"a","time":"2026-11-22T10:01:00Z","due":"2026-11-22T10:01:10Z","why":"died","program":"pve-ha-lrm"}`
		require.NoError(t, os.WriteFile(path, []byte(stored), 0o600))
		r, err := Read(path)
		require.NoError(t, err)
		at := time.Date(2026, 11, 22, 10, 1, 0, 0, time.UTC)
		require.Equal(t, Record{Boot: "a", Time: at, Due: at.Add(10 * time.Second), Why: Died, Program: "pve-ha-lrm"}, r)
	})
}
