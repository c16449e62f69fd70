//go:build deb

package packaging

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/node/notify"
	"pveha/testbed/e2e/bed"
)

// The nodes of a cluster with the invented release.
const (
	perlNode = "n1" // runs the daemons of that release, and is the master at first
	running  = "n2" // runs pve-ha-go, since before the status has anything new
	starting = "n3" // runs pve-ha-go, and its LRM is started when the status has
)

const (
	inventedManager = "9.9.0" // its pve-manager
	notBefore       = "4102444800"
	perlCalls       = "/run/perl-ha-manager.calls"
	notifications   = "/srv/shared/notifications"
)

// The guests for which the invented master keeps something that we do not know. Each is the only
// reason for the LRM of its node to hold a watchdog.
var marked = map[string]string{"vm:101": running, "vm:102": starting}

// jsonObject is an object whose values stay as they were written.
type jsonObject map[string]json.RawMessage

// rawStatus reads the manager status without the code under test.
func (c *cluster) rawStatus() (status jsonObject, services map[string]jsonObject, err error) {
	data, err := c.read("ha/manager_status")
	if err == nil {
		err = json.Unmarshal(data, &status)
	}
	if err == nil {
		err = json.Unmarshal(status["service_status"], &services)
	}
	return status, services, err
}

// unknown returns the text of all that the invented master adds to the status.
func (c *cluster) unknown() (map[string]string, error) {
	status, services, err := c.rawStatus()
	found := map[string]string{"calendar": string(status["calendar"])}
	for guest := range marked {
		for _, key := range []string{"cmd", "checkpoint"} {
			found[guest+" "+key] = string(services[guest][key])
		}
	}
	for what, text := range found {
		if !strings.HasPrefix(text, "{") {
			err = errors.Join(err, fmt.Errorf("%s is %q", what, text))
		}
	}
	return found, err
}

// journal returns what a program has logged on a node.
func (c *cluster) journal(node, program string) string {
	c.t.Helper()
	return c.run(node, "journalctl", "--no-pager", "-o", "cat", "-t", program)
}

// each runs a command on several nodes at the same time, and returns their outputs.
func (c *cluster) each(nodes []string, args ...string) []string {
	c.t.Helper()
	outputs, problems := make([]string, len(nodes)), make([]error, len(nodes))
	var all sync.WaitGroup
	for i, n := range nodes {
		all.Go(func() { outputs[i], problems[i] = c.Node(n).Run(args...) })
	}
	all.Wait()
	require.NoError(c.t, errors.Join(problems...))
	return outputs
}

// makeMaster stops the other CRMs until a node is the master.
func (c *cluster) makeMaster(node string) {
	c.t.Helper()
	var others []string
	for _, n := range c.Nodes() {
		if n.Name != node {
			others = append(others, n.Name)
		}
	}
	c.each(others, "systemctl", "stop", "pve-ha-crm")
	stopped := ha.Epoch(time.Now().Unix()) // an older status may be of an earlier CRM of the node
	c.eventually(node+" as the master", func() (bool, error) {
		status, err := c.status()
		return err == nil && status.MasterNode == node && status.Timestamp > stopped, err
	})
	c.each(others, "systemctl", "start", "pve-ha-crm")
}

// result is all that the caller of a program sees.
type result struct{ out, err, status string }

// call runs ha-manager as other packages do, by its name. It also returns the arguments of each call
// that reached the program of the invented release.
func (c *cluster) call(node string, args ...string) (r result, handedOver [][]string) {
	c.t.Helper()
	const script = `: >` + perlCalls + `; echo input | ha-manager "$@" >/tmp/out 2>/tmp/err; printf '%s\1' $? ; cat /tmp/out; printf '\1'; cat /tmp/err; printf '\1'; cat ` + perlCalls
	parts := strings.Split(c.run(node, append([]string{"sh", "-c", script, "sh"}, args...)...), "\x01")
	require.Len(c.t, parts, 4)
	for line := range strings.Lines(parts[3]) {
		handedOver = append(handedOver, strings.Split(strings.TrimSuffix(line, "\n"), "\x00"))
	}
	return result{out: parts[1], err: parts[2], status: parts[0]}, handedOver
}

// handsOver checks that a call goes to the Perl program, once and as it is, and what comes back.
func (c *cluster) handsOver(node string, want result, args ...string) {
	c.t.Helper()
	got, handedOver := c.call(node, args...)
	require.Equal(c.t, want, got, args)
	require.Equal(c.t, [][]string{args}, handedOver)
}

// answers checks that a call succeeds without the Perl program, and returns its output.
func (c *cluster) answers(node, line string) string {
	c.t.Helper()
	got, handedOver := c.call(node, strings.Fields(line)...)
	got.err = strings.ReplaceAll(got.err, waitsForLock+"\n", "")
	require.Equal(c.t, result{out: got.out, status: "0"}, got, line)
	require.Empty(c.t, handedOver, line)
	return got.out
}

// checkpoint gives the new command of the invented release.
func (c *cluster) checkpoint(node, guest, label string) {
	c.t.Helper()
	c.handsOver(node, result{
		out: "requested checkpoint '" + label + "' of " + guest + "\n", err: "checkpoints are a technology preview\n", status: "0",
	}, "checkpoint", guest, label)
}

// newInventedCluster upgrades pve-ha-manager to the invented release on a cluster in which two of
// three nodes run pve-ha-go. It returns when the master of that release has written all that is new,
// and one of pve-ha-go LRMs has been started since.
func newInventedCluster(t *testing.T) *cluster {
	t.Helper()
	places := map[string]string{"vm:100": perlNode, "ct:200": perlNode}
	for guest, node := range marked {
		places[guest] = node
	}
	native := []string{running, starting}
	c := newCluster(t, []string{perlNode, running, starting}, places)
	c.each(native, "dpkg", "-i", nativeFile(firstNative))
	c.settle()
	for _, out := range c.each(append(native, perlNode), "dpkg", "-i", perlFile(perlInvented))[:len(native)] {
		require.Contains(t, out, "pve-ha-go: pve-ha-manager "+perlInvented+" is newer than "+firstPerl)
		require.Contains(t, out, "go to the Perl program")
	}
	c.publish(inventedManager)
	c.standInForAPI()
	c.makeMaster(perlNode)
	c.settle()

	for guest, node := range marked {
		c.handsOver(node, result{status: "0"}, "migrate", guest, perlNode, "--not-before", notBefore, "--with-conntrack-state", "1")
		c.checkpoint(node, guest, "before the $HOLIDAYS *")
	}
	c.eventually("the status of the invented release", func() (bool, error) {
		_, err := c.unknown()
		return true, err
	})
	c.run(starting, "systemctl", "restart", "pve-ha-lrm")
	c.settle()
	c.protects()
	return c
}

// protects waits until each of pve-ha-go LRMs has refreshed its lock, which it does after it has read the
// status, and checks that it is a client of the multiplexer. The one that was running must have
// been that all the time.
func (c *cluster) protects() {
	c.t.Helper()
	begun := time.Now()
	for _, node := range marked {
		c.eventually("a refresh of the lock of "+node, func() (bool, error) {
			lock, err := c.Files.Node(node).Stat("priv/lock/ha_agent_" + node + "_lock")
			return lock.Mtime.After(begun), err
		})
		status, err := c.lrm(node)
		require.NoError(c.t, err)
		require.Equal(c.t, ha.LRMActive, status.State, node)
		// The socket of the LRM is the peer of one that the multiplexer has accepted.
		clients := c.shell(node, `for peer in $(ss -xH src /run/watchdog-mux.sock | awk '{print $8}'); do ss -xHp | awk -v p=$peer '$6 == p'; done`)
		require.Contains(c.t, clients, `"pve-ha-lrm"`, node)
	}
	journal := c.shell(running, "journalctl --no-pager -o cat _PID=$(systemctl show -p MainPID --value pve-ha-lrm)")
	require.Equal(c.t, 1, strings.Count(journal, "watchdog active"), journal)
	require.NotContains(c.t, journal, "watchdog closed")
	require.NotContains(c.t, journal, "active =>")
}

// With a release of pve-ha-manager that is newer than pve-ha-go, what other packages and people call
// succeeds, no guest loses its watchdog, and nothing is lost from a file.
func TestInventedRelease(t *testing.T) {
	t.Parallel()
	c := newInventedCluster(t)
	require.Contains(t, c.run(running, "pve-ha-switch", "status"), "go to the Perl program")
	written, err := c.unknown()
	require.NoError(t, err)

	// What fails there fails here, and the part that pve-ha-go knows is not done either.
	before := c.run(running, "cat", "/etc/pve/ha/resources.cfg")
	c.handsOver(running, result{err: "no such resource 'vm:999'\n", status: "2"}, "crm-command", "checkpoint", "vm:999", "")
	c.handsOver(running, result{err: "400 Parameter verification failed.\nnot-before: type check ('integer') failed - got 'noon'\n", status: "255"},
		"migrate", "vm:100", running, "--not-before=noon")
	c.handsOver(running, result{err: "Unknown option: stop-delay\n400 unable to parse option\n", status: "255"},
		"set", "vm:100", "--max_restart", "7", "--stop-delay", "5")
	c.handsOver(running, result{out: "calendar: input\n", status: "0"}, "calendar")
	require.Equal(t, before, c.run(running, "cat", "/etc/pve/ha/resources.cfg"))
	c.handsOver(running, result{status: "0"}, "set", "vm:101", "--start-delay", "30")

	c.run(running, "sh", "-c", `printf '#!/bin/sh\n{ cat; echo; } >>`+notifications+`\n' >`+notify.DefaultProgram)
	c.makeMaster(running)
	c.awaitProtection()

	before = c.run(starting, "cat", "/etc/pve/ha/resources.cfg")
	require.Contains(t, before, "vm: 101\n\tstart-delay 30\n")
	set, handedOver := c.call(starting, "set", "vm:101", "--max_relocate", "2")
	require.Equal(t, "0", set.status, set.err) // it warns of the property
	require.Empty(t, handedOver)
	after := c.run(starting, "cat", "/etc/pve/ha/resources.cfg")
	require.NotEqual(t, before, after)
	require.ElementsMatch(t, strings.Split(before, "\n"), strings.Split(strings.Replace(after, "\tmax_relocate 2\n", "", 1), "\n"))
	require.Regexp(t, `(?m)^vm: 101\n(\t.*\n)*\tstart-delay 30\n`, after)
	for guest := range marked {
		c.reports(guest + " {task:migrate") // the waiting moves
	}
	c.checkpoint(starting, "vm:102", "under-our-master")
	c.reports("under-our-master")
	c.protects()
	kept, err := c.unknown()
	require.NoError(t, err)
	require.Equal(t, written, kept)

	// An option that neither the pve-ha-go master nor the API knows does not prevent the move.
	c.handsOver(starting, result{status: "0"}, "migrate", "vm:100", starting, "--not-before", notBefore)
	c.arrives("vm:100", starting)
	c.handsOver(starting, result{status: "0"}, "crm-command", "migrate", "vm:100", perlNode, "--not-before", notBefore, "--with-conntrack-state", "1")
	c.arrives("vm:100", perlNode)
	require.Equal(t, []string{"vm:100 with-conntrack-state=1"}, c.optionsUsed())
	c.judge()
	kept, err = c.unknown()
	require.NoError(t, err)
	require.Equal(t, written, kept)
	require.Len(t, c.notified(), 2, "one for the waiting moves, and one for the command")
}

// optionsUsed returns the options that the API has got for migrations, each behind its guest.
func (c *cluster) optionsUsed() (used []string) {
	c.t.Helper()
	notes, err := c.Ledger.Notes()
	require.NoError(c.t, err)
	for _, note := range notes {
		if option, is := strings.CutPrefix(note.What, bed.NoteOption); is {
			used = append(used, note.Guest+" "+option)
		}
	}
	return used
}

// notified returns the notifications that were sent.
func (c *cluster) notified() []string {
	c.t.Helper()
	text := c.shell(running, "touch "+notifications+"; cat "+notifications)
	return slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool { return line == "" })
}

// reports waits until the pve-ha-go master has named a command that it cannot read, once in each place and
// with the release that wrote it.
func (c *cluster) reports(command string) {
	c.t.Helper()
	const subject = "HA command not carried out"
	for where, text := range map[string]func() string{
		"journal":      func() string { return c.journal(running, "pve-ha-crm") },
		"cluster log":  func() string { return c.run(perlNode, "cat", "/etc/pve/.clusterlog") },
		"notification": func() string { return strings.Join(c.notified(), "\n") },
	} {
		var lines []string
		c.eventually(command+" in the "+where, func() (bool, error) {
			plain := strings.NewReplacer(`\`, "", `"`, "", "'", "").Replace(text()) // each place quotes in its own way
			lines = slices.DeleteFunc(strings.Split(plain, "\n"), func(line string) bool {
				return !strings.Contains(line, subject) || !strings.Contains(line, command)
			})
			return len(lines) > 0, nil
		})
		require.Len(c.t, lines, 1, where)
		require.Contains(c.t, lines[0], "node "+starting+" has pve-manager "+inventedManager, where)
		require.Contains(c.t, lines[0], "pve-ha-switch perl", where)
	}
	// The cluster log is read by the web interface, and pmxcfs does not escape a backslash.
	log := c.run(perlNode, "cat", "/etc/pve/.clusterlog")
	require.True(c.t, json.Valid([]byte(log)), log)
}

// Every call that qemu-server, pve-container and pve-manager make has its effect on a pve-ha-go node
// with the invented release, under the master of that release.
func TestInventedReleaseServesOtherPackages(t *testing.T) {
	t.Parallel()
	c := newInventedCluster(t)
	const n = running
	becomes := func(state ha.ServiceState, guests ...string) {
		t.Helper()
		for _, guest := range guests {
			c.eventually(guest+" "+string(state), func() (bool, error) {
				status, err := c.status()
				if err != nil {
					return false, err
				}
				runs, err := c.Ledger.Running(guest)
				s := status.ServiceStatus[ha.SID(guest)]
				return s != nil && s.State == state && runs == (state == ha.Started), err
			})
		}
	}
	for _, config := range []string{"qemu-server/110", "qemu-server/111", "lxc/210", "lxc/211"} {
		require.NoError(t, c.Files.Node(n).Write("nodes/"+n+"/"+config+".conf", []byte("name: x\n")))
	}
	for _, line := range []string{
		"add vm:110 --state started", "add ct:210 --state started", "add vm:111 --state stopped", "add ct:211 --state stopped",
		"set vm:111 --state stopped", "set vm:111 --state started", "set ct:211 --state started",
		"migrate vm:100 " + n + " --skip-config-check 0 --with-conntrack-state 1", "migrate ct:200 " + n + " --skip-config-check 1",
	} {
		c.answers(n, line)
	}
	added := []string{"vm:110", "ct:210", "vm:111", "ct:211"}
	becomes(ha.Started, added...)
	c.places["vm:100"] = n
	c.arrives("ct:200", n)
	require.ElementsMatch(t, []string{"vm:100 skip-config-check=0", "vm:100 with-conntrack-state=1", "ct:200 skip-config-check=1"}, c.optionsUsed())
	for _, line := range []string{"vm:110 0", "vm:111 60", "ct:210 0", "ct:211 120"} {
		c.answers(n, "crm-command stop "+line)
	}
	inMaintenance := func(is bool) {
		t.Helper()
		c.eventually(fmt.Sprint("maintenance: ", is), func() (bool, error) {
			status, err := c.status()
			return err == nil && (status.NodeStatus[perlNode] == ha.NodeMaintenance) == is, err
		})
	}
	c.answers(n, "crm-command node-maintenance enable "+perlNode)
	becomes(ha.Stopped, added...)
	inMaintenance(true)
	c.answers(n, "crm-command node-maintenance disable "+perlNode)
	inMaintenance(false)
	listing := c.answers(n, "status")
	for guest, node := range c.places {
		require.Contains(t, listing, "service "+guest+" ("+node+", started)\n")
	}
	c.protects()
	require.NoError(t, c.Ledger.Verify())
}

// A pve-ha-go node that loses the cluster is reset before the master of the invented release recovers
// its guest, whether its LRM was running when the status became strange or was started later.
func TestInventedReleaseFencesGoNode(t *testing.T) {
	t.Parallel()
	for name, node := range map[string]string{"running": running, "starting": starting} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newInventedCluster(t)
			c.judge()
			c.loses(node)
		})
	}
}
