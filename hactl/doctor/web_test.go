package doctor

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// installWeb installs pve-ha-go-web with its real shim, and lets both daemons load it.
func installWeb(w *world) {
	shim, err := os.ReadFile("../../web/perl/PVE/API2/HAConfig.pm")
	require.NoError(w.t, err)
	w.write(webInstalled, string(shim))
	w.write(webShim, string(shim))
	w.write(webDiverted, "package PVE::API2::HAConfig;\n")
	require.NoError(w.t, os.Chtimes(w.root+webDiverted, time.Time{}, time.Unix(1000, 0)))
	for _, file := range webAssets {
		w.write(file, "")
	}
	reloadWeb(w)
}

func reloadWeb(w *world) {
	for _, daemon := range webDaemons {
		w.units[daemon] = "active enabled"
		w.write(webRecords+daemon, "1000 ok   \n")
	}
}

func webWith(file, text string) func(*world) {
	return both(installWeb, func(w *world) { w.write(file, text) })
}

func webWithout(file string) func(*world) {
	return both(installWeb, func(w *world) { require.NoError(w.t, os.Remove(w.root+file)) })
}

func TestWorkingWebPackageIsCheckedWithoutPrograms(t *testing.T) {
	w := healthy(t)
	m := &Machine{Root: w.root, Run: func(name string, _ ...string) (string, error) {
		t.Errorf("%s was run", name)
		return "", nil
	}}
	require.Zero(t, m.web())
	installWeb(w)
	require.Zero(t, m.web())
}

func TestWebCheckJudgesOnlyRunningDaemons(t *testing.T) {
	w := healthy(t)
	webWith(webRecords+"pveproxy", "")(w)
	require.Equal(t, []string{"web-not-loaded"}, w.found())
	for _, state := range []string{"inactive", "activating", "reloading", "deactivating", "failed"} {
		w.units["pveproxy"] = state + " enabled"
		require.Empty(t, w.found(), state)
	}
}

func TestWebDaemonStartsDuringTheCheck(t *testing.T) {
	w := healthy(t)
	webWith(webRecords+"pveproxy", "")(w)
	m := &Machine{Root: w.root, Run: func(name string, args ...string) (string, error) {
		reloadWeb(w)
		return w.run(name, args...)
	}}
	require.Zero(t, m.web())
}

func TestWebCheckIsSilentWhilePackagesAreInstalled(t *testing.T) {
	for _, name := range dpkgLocks {
		w := healthy(t)
		webWith(webRecords+"pvedaemon", "999 ok\n")(w)
		w.write(name, "")
		lock, err := os.OpenFile(w.root+name, os.O_RDWR, 0)
		require.NoError(t, err)
		// Unlike the lock of dpkg, this kind is visible to the process that holds it.
		require.NoError(t, unix.FcntlFlock(lock.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_WRLCK}))
		require.Empty(t, w.found(), name)
		require.NoError(t, lock.Close())
		require.Equal(t, []string{"web-not-loaded"}, w.found(), name)
	}
}

func TestWebRecordIsSanitized(t *testing.T) {
	w := healthy(t)
	webWith(webRecords+"pveproxy", "1000 page a\x1b[2J\n{b|c} 100%s"+strings.Repeat("x", 1<<20))(w)
	text := w.report().Findings[0].Text
	require.Contains(t, text, ": a [2J {b|c} 100%sx")
	require.Less(t, len(text), 2*webRecordSize)
}
