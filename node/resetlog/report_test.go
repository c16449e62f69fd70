package resetlog

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/history"
	"pveha/testbed/kit/await"
	"pveha/testbed/kit/fake"
	"pveha/watchdogmux/expiry"
)

// report starts a daemon, and returns what it logs and records.
func report(dir, daemon, boot string) (texts []string, resets []history.Reset) {
	lines := &fake.Journal{}
	l := New(Config{Dir: dir, Daemon: daemon, Now: time.Now, Log: lines.Log, Record: func(e history.Event) { resets = append(resets, *e.Reset) }})
	l.record.Boot = boot
	l.report()
	for _, text := range lines.Texts() {
		texts = append(texts, strings.TrimPrefix(text, "this node went down while its watchdog was active: "))
	}
	return texts, resets
}

func expire(t *testing.T, dir, boot string, why expiry.Why, program string) {
	data, err := json.Marshal(expiry.Record{Boot: boot, Time: at("10:01:00"), Due: at("10:01:10"), Why: why, Program: program})
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, expiry.File), data, 0o600))
}

// loseLink leaves the record of a daemon that had a watchdog and a dead link.
func loseLink(dir, daemon, boot string) {
	l := New(Config{
		Dir: dir, Daemon: daemon, Now: func() time.Time { return at("09:00:00") },
		LinksDown: func() map[string]time.Time { return map[string]time.Time{"eno1": at("10:00:00")} },
	})
	l.record.Boot = boot
	l.SetArmed(true)
	l.Wait(await.Limit)
	l.Stop()
}

func TestExpiryReport(t *testing.T) {
	t.Run("only the multiplexer says that the watchdog expired", func(t *testing.T) {
		const expired = "the watchdog expired at 2026-11-22 10:01:00, as "
		const link = "; seen before: network link 'eno1' down at 2026-11-22 10:00:00, watchdog last updated at 2026-11-22 09:00:00"
		for why, want := range map[expiry.Why]string{
			"":                "cause unknown, no expiry of the watchdog is recorded" + link,
			expiry.Silent:     expired + "pve-ha-lrm had stopped updating it" + link,
			expiry.Died:       expired + "pve-ha-lrm had died",
			expiry.Terminated: expired + "watchdog-mux was stopped while it had clients",
		} {
			for _, order := range [][]string{{"crm", "lrm"}, {"lrm", "crm"}} {
				dir := t.TempDir()
				loseLink(dir, "crm", "first")
				loseLink(dir, "lrm", "first")
				reset := history.Reset{Boot: "first", Armed: moment(at("09:00:00")), LinksDown: map[string]history.Time{"eno1": moment(at("10:00:00"))}}
				if why != "" {
					expire(t, dir, "first", why, "pve-ha-lrm")
					reset.Expired, reset.Due, reset.Client = moment(at("10:01:00")), moment(at("10:01:10")), "pve-ha-lrm"
					reset.Died, reset.Terminated = why == expiry.Died, why == expiry.Terminated
				}
				for _, daemon := range order {
					texts, resets := report(dir, daemon, "second")
					require.Equal(t, []string{want}, texts)
					require.Equal(t, []history.Reset{reset}, resets)
				}
			}
		}
	})

	t.Run("expiry is reported once and after the boot", func(t *testing.T) {
		dir := t.TempDir()
		expire(t, dir, "first", expiry.Died, "pve-ha-lrm")
		texts, _ := report(dir, "lrm", "first")
		require.Empty(t, texts, "the daemon that died is restarted before the reset")
		texts, _ = report(dir, "crm", "second")
		require.Empty(t, texts)
		texts, resets := report(dir, "lrm", "second")
		require.Len(t, texts, 1, "without a record of the daemon")
		require.True(t, resets[0].Died)
		texts, _ = report(dir, "lrm", "second")
		require.Empty(t, texts)

		loseLink(dir, "lrm", "second")
		_, resets = report(dir, "lrm", "third")
		require.Len(t, resets, 1)
		require.Zero(t, resets[0].Expired, "it is not blamed for the end of another boot")
	})

	t.Run("expiry of a drill is part of it", func(t *testing.T) {
		dir := t.TempDir()
		_, err := Drill(dir, at("10:00:59"))
		require.NoError(t, err)
		expire(t, dir, expiry.BootID(), expiry.Died, "ha-manager")
		texts, resets := report(dir, "lrm", "second")
		require.Len(t, texts, 1)
		require.Contains(t, texts[0], "in the watchdog drill")
		require.Equal(t, moment(at("10:00:59")), resets[0].Drill)
	})

	t.Run("damaged expiry is named once and hides nothing", func(t *testing.T) {
		dir := t.TempDir()
		loseLink(dir, "lrm", "first")
		require.NoError(t, os.WriteFile(filepath.Join(dir, expiry.File), []byte("{"), 0o600))
		texts, _ := report(dir, "lrm", "second")
		require.Len(t, texts, 2)
		require.Contains(t, texts[0], expiry.File+": unexpected end")
		require.Contains(t, texts[1], unknown)
		texts, _ = report(dir, "lrm", "third")
		require.Empty(t, texts)
	})
}
