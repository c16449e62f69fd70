//go:build vm

package vmtest

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"pveha/internal/ha"
	"pveha/internal/lease"
	hostprocess "pveha/internal/process"
	"pveha/watchdogmux/succession"
	"pveha/watchdogmux/wdclient"
)

// cutOffPath exists while no lock can be refreshed.
const cutOffPath = "/run/cut-off"

// afterLastUpdate is for a last update that came up to two periods before the line "BROKEN".
var afterLastUpdate = &within{clientTimeout - 20, clientTimeout + deviceTimeout + tolerance}

var successionCases = []vmCase{
	{
		name: "each daemon is killed ten times", original: "resets at the first kill",
		play: func(g *guest) {
			g.startMux(nil)
			for _, role := range []succession.Role{succession.CRM, succession.LRM} {
				p := startDaemon(role, "has the lock")
				for range 10 {
					time.Sleep(7 * time.Second)
					kill(p)
					p = startDaemon(role, "inherited")
				}
			}
			time.Sleep(2 * (clientTimeout + deviceTimeout) * time.Second)
		},
	},
	{
		name: "a crash loop on a node that is cut off", reset: afterLastUpdate, original: "resets at the first kill",
		says: []string{"has taken over the watchdog", expired},
		play: func(g *guest) {
			g.startMux(nil)
			p := startDaemon(succession.LRM, "has the lock")
			must(os.WriteFile(cutOffPath, nil, 0o600), "cut off")
			broken("cut off")
			for range 30 {
				kill(p)
				p = startDaemon(succession.LRM, "started")
				time.Sleep(3 * time.Second)
			}
			outlive()
		},
	},
	{
		name: "a daemon has no successor", reset: afterLastUpdate, says: []string{"has died", expired, synced}, original: "resets at once",
		play: func(g *guest) {
			g.startMux(nil)
			p := startDaemon(succession.LRM, "has the lock")
			broken("killed")
			kill(p)
			outlive()
		},
	},
	{
		name: "a daemon abandons its watchdog", reset: afterDevice, says: []string{left}, original: "the same",
		play: func(g *guest) {
			g.startMux(nil)
			c, err := wdclient.Open(wdclient.Config{Role: succession.LRM})
			must(err, "open")
			settles()
			broken("abandoned")
			c.Abandon()
			outlive()
		},
	},
	{
		name: "only a daemon is protected from the OOM killer", original: "does not apply",
		play: func(*guest) {
			run("/bin/client", []string{"protected"}, nil).collect().said("daemon -900, child 0")
		},
	},
}

func startDaemon(role succession.Role, awaited string) *process {
	p := run("/bin/client", []string{"daemon", string(role)}, nil).collect()
	p.said(awaited)
	return p
}

// kill ends a process, and waits as long as systemd does before a restart.
func kill(p *process) {
	p.signal(unix.SIGKILL)
	p.ended()
	time.Sleep(2 * time.Second)
}

// runDaemon holds a lock with the lease and the client of the real daemons. It never returns.
func runDaemon(role succession.Role) {
	l := lease.New(daemonEnv{role}, lease.Config{
		Refresh:  func() bool { return !exists(cutOffPath) },
		Grace:    ha.DefaultGrace,
		Complain: func(format string, args ...any) { fmt.Printf(format+"\n", args...) },
	})
	if l.Inherit() {
		fmt.Println("inherited")
	}
	fmt.Println("started")
	for ; ; time.Sleep(10 * time.Second) {
		if l.Take() == nil {
			fmt.Println("has the lock")
		}
	}
}

// reportOOMScores prints the scores of a protected process and of its child.
func reportOOMScores() int {
	child := exec.Command("/bin/client", "sleep")
	if err := errors.Join(hostprocess.Protect(hostprocess.DaemonThreads), hostprocess.Start(child)); err != nil {
		fmt.Println(err)
		return 1
	}
	score := func(pid int) string {
		text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/oom_score_adj", pid))
		return strings.TrimSpace(string(text))
	}
	fmt.Printf("daemon %s, child %s\n", score(os.Getpid()), score(child.Process.Pid))
	return 0
}

type daemonEnv struct{ role succession.Role }

func (daemonEnv) Monotonic() ha.Instant { return ha.Instant(up()) }
func (daemonEnv) Sleep(seconds int64)   { time.Sleep(time.Duration(seconds) * time.Second) }

func (e daemonEnv) SleepUntil(t ha.Instant) bool {
	e.Sleep(int64(t.Sub(e.Monotonic())))
	return false
}

func (e daemonEnv) config() wdclient.Config {
	return wdclient.Config{Role: e.role, Clock: func() time.Duration { return time.Duration(up() * float64(time.Second)) }}
}

func (e daemonEnv) OpenWatchdog() (ha.Watchdog, error) {
	c, err := wdclient.Open(e.config())
	return daemonWatchdog{c}, err
}

func (e daemonEnv) InheritWatchdog() (ha.Watchdog, ha.Timeouts) {
	c, err := wdclient.Inherit(e.config())
	if err != nil {
		return nil, ha.Timeouts{}
	}
	return daemonWatchdog{c}, c.Timeouts()
}

type daemonWatchdog struct{ *wdclient.Client }

func (w daemonWatchdog) Fed() ha.Instant                { return ha.Instant(w.Sent() / time.Second) }
func (w daemonWatchdog) Negotiate() (ha.Timeouts, bool) { return w.Client.Negotiate(0) }
