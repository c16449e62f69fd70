//go:build e2e

package e2e

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/testbed/e2e/bed"
)

// repeatVariable is the environment variable that says how often each event happens to
// its guest.
const repeatVariable = "PVEHA_E2E_REPEAT"

func repeats(t *testing.T) int {
	t.Helper()
	text := os.Getenv(repeatVariable)
	if text == "" {
		return 2
	}
	n, err := strconv.Atoi(text)
	require.NoError(t, err)
	return n
}

// happening is an event that happens to a running guest. Afterwards the guest must run
// again.
type happening struct {
	guest string
	begin func(c *cluster, node, guest string)
}

// send sends a signal to the process in a guest.
func send(signal string) func(c *cluster, node, guest string) {
	return func(c *cluster, node, guest string) {
		c.t.Helper()
		c.run(node, "kill", "-"+signal, strconv.Itoa(c.process(guest)))
	}
}

// command runs a command of Proxmox VE for a guest.
func command(name, verb string) func(c *cluster, node, guest string) {
	return func(c *cluster, node, guest string) {
		c.t.Helper()
		_, id, _ := strings.Cut(guest, ":")
		c.run(node, name, verb, id)
	}
}

// stopAnd orders a guest to stop while it ends by itself, and then to start.
func stopAnd(end func(c *cluster, node, guest string)) func(c *cluster, node, guest string) {
	return func(c *cluster, node, guest string) {
		c.t.Helper()
		c.run(node, "ha-manager", "set", guest, "--state", "stopped")
		end(c, node, guest)
		c.eventually(guest+" is stopped", func() (bool, error) {
			state, err := c.state(guest)
			return state == ha.Stopped || state == ha.Error, err
		})
		c.run(node, "ha-manager", "set", guest, "--state", "started")
	}
}

var happenings = map[string]happening{
	"a container is rebooted":          {guest: "ct:200", begin: command("pct", "reboot")},
	"a container reboots":              {guest: "ct:201", begin: send("INT")},
	"a container powers off":           {guest: "ct:202", begin: send("TERM")},
	"a container crashes":              {guest: "ct:203", begin: send("KILL")},
	"a container ends as it is to end": {guest: "ct:204", begin: stopAnd(func(*cluster, string, string) {})},
	"a VM is rebooted":                 {guest: "vm:100", begin: command("qm", "reboot")},
	"a VM powers off":                  {guest: "vm:101", begin: send("INT")},
	"a VM crashes":                     {guest: "vm:102", begin: send("KILL")},
	"a VM ends as it is to end":        {guest: "vm:103", begin: stopAnd(func(*cluster, string, string) {})},
}

// process returns the last process of a guest, by its ID on its node.
func (c *cluster) process(guest string) (pid int) {
	c.t.Helper()
	notes, err := c.Ledger.Notes()
	require.NoError(c.t, err)
	for _, n := range notes {
		if n.Guest == guest && (n.What == "started" || n.What == "resumed") {
			pid = n.PID
		}
	}
	return pid
}

// in returns the cluster for a subtest.
func (c *cluster) in(t *testing.T) *cluster {
	part := *c
	part.t = t
	return &part
}

// Whatever happens to a guest, it runs again, only once, and its end was cleaned up.
// This is also tested with several guests at the same time, with and without an action
// server, and with the behaviour of both versions of Proxmox VE.
func TestGuestsComeBack(t *testing.T) {
	t.Parallel()
	places := map[string]string{}
	for i, name := range slices.Sorted(maps.Keys(happenings)) {
		places[happenings[name].guest] = names[i%len(names)]
	}
	c := newCluster(t, places)
	for _, variant := range []struct{ name, setting, value, prepare string }{
		{"with a server of actions", bed.SettingServer, "", "true"},
		{"without one", bed.SettingServer, "none", "pkill -f '[g]uest-action serve'; true"},
		{"on version 8", bed.SettingVersion, "8", "rm -f /run/qemu-server/*.cleanup"},
	} {
		t.Run(variant.name, func(t *testing.T) {
			require.NoError(t, c.Ledger.Set(variant.setting, variant.value))
			for _, node := range names { // nothing is left of the previous setting
				c.run(node, "sh", "-c", variant.prepare)
			}
			for name, h := range happenings {
				t.Run(name, func(t *testing.T) {
					t.Parallel()
					for range repeats(t) {
						c.in(t).comesBack(places[h.guest], h)
					}
				})
			}
		})
	}
	c.settle()
	notes, err := c.Ledger.Notes()
	require.NoError(t, err)
	for _, guest := range c.guests {
		requireLives(t, notes, guest)
	}
}

// comesBack triggers an event for a guest, and waits until it runs again.
func (c *cluster) comesBack(node string, h happening) {
	c.t.Helper()
	kind, id, _ := strings.Cut(h.guest, ":")
	if kind == "ct" {
		// systemd counts the starts of a unit, and refuses the sixth one within ten
		// seconds. A start while the unit is still stopping counts more than once.
		c.run(node, "systemctl", "reset-failed", "pve-container@"+id+".service")
	}
	before := c.process(h.guest)
	began := time.Now()
	h.begin(c, node, h.guest)
	c.eventually(h.guest+" runs again", func() (bool, error) {
		state, err := c.state(h.guest)
		running, err2 := c.Ledger.Running(h.guest)
		return state == ha.Error || running && c.process(h.guest) != before && state == ha.Started, errors.Join(err, err2)
	})
	state, err := c.state(h.guest)
	require.NoError(c.t, err)
	require.Equal(c.t, ha.Started, state)
	took := time.Since(began)
	// The start fails after ten seconds, during which a late clean-up would have locked
	// the configuration.
	began = time.Now()
	c.run(node, map[string]string{"vm": "qm", "ct": "pct"}[kind], "set", id)
	c.t.Logf("back after %.1f s, its configuration was free after %.1f s", took.Seconds(), time.Since(began).Seconds())
}

// requireLives checks that the hook script of a guest was called exactly once for every
// phase, and that no clean-up was aborted.
func requireLives(t *testing.T, notes []bed.Note, guest string) {
	t.Helper()
	follows := map[string][]string{
		"pre-start": {"", "post-stop"}, "post-start": {"pre-start"}, "pre-stop": {"post-start"}, "post-stop": {"post-start", "pre-stop"},
	}
	last, reported := "", []string{}
	for _, n := range notes {
		if n.Guest != guest {
			continue
		}
		reported = append(reported, fmt.Sprintf("%s %s", n.At.Format("15:04:05.000"), n.What))
		require.NotEqual(t, bed.NoteAborted, n.What, "%s: %v", guest, reported)
		if before, hook := follows[n.What]; hook {
			require.Contains(t, before, last, "%s: %s behind %q: %v", guest, n.What, last, reported)
			last = n.What
		}
	}
}
