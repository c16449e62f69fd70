package linkwatch

import (
	"bufio"
	"context"
	"encoding/hex"
	"flag"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mdlayher/netlink"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/testbed/kit/await"
	"pveha/testbed/kit/fake"
)

var recordNetlink = flag.Bool("record-netlink", false, "record the kernel's messages of testdata/netlink.txt anew")

var namespaces atomic.Int64

// namespace creates a new network namespace and runs commands of ip(8) in it.
func namespace(t *testing.T, commands ...string) (fd int, run func(command string)) {
	t.Helper()
	if _, err := exec.LookPath("ip"); err != nil {
		t.Skip("there is no ip here")
	}
	name := fmt.Sprintf("linkwatch-%d-%d", os.Getpid(), namespaces.Add(1))
	if out, err := exec.Command("ip", "netns", "add", name).CombinedOutput(); err != nil {
		t.Skipf("no network namespace can be made here: %s", out)
	}
	t.Cleanup(func() { require.NoError(t, exec.Command("ip", "netns", "del", name).Run()) })
	file, err := os.Open("/run/netns/" + name)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, file.Close()) })
	run = func(command string) {
		t.Helper()
		out, err := exec.Command("ip", append([]string{"-n", name}, strings.Fields(command)...)...).CombinedOutput()
		require.NoError(t, err, "ip %s: %s", command, out)
	}
	for _, c := range commands {
		run(c)
	}
	return int(file.Fd()), run
}

// cableCommands create a cable with two ends. The end "near" has the cluster's address.
var cableCommands = []string{
	"link set lo up", "link add near type veth peer name far", "addr add 10.99.0.1/24 dev near",
	"link set near up", "link set far up", "link add other type bridge", "link set other up",
}

func watchLinks(t *testing.T, fd int, addresses ...string) (*Watch, *fake.Journal, func() int) {
	t.Helper()
	var lines fake.Journal
	var parsed []netip.Addr
	for _, a := range addresses {
		parsed = append(parsed, netip.MustParseAddr(a))
	}
	var mu sync.Mutex
	changes := 0
	w := New(Config{NetNS: fd, Addresses: func() []netip.Addr { return parsed }}, time.Now, lines.Log, func() {
		mu.Lock()
		defer mu.Unlock()
		changes++
	})
	ctx, cancel := context.WithCancel(t.Context())
	var loop sync.WaitGroup
	loop.Go(func() { w.Run(ctx) })
	t.Cleanup(func() { cancel(); loop.Wait() })
	return w, &lines, func() int {
		mu.Lock()
		defer mu.Unlock()
		return changes
	}
}

// awaitLink waits until the kernel lists a device as up or as down. The kernel applies a
// change of the carrier in the background, up to a second after ip(8) has returned
// (net/core/link_watch.c), so a watch that starts at once may still see the old state.
func awaitLink(t *testing.T, fd int, name string, up bool) {
	t.Helper()
	await.True(t, "the kernel has applied the carrier of "+name, func() bool {
		table, err := subscription{netNS: fd}.list()
		require.NoError(t, err)
		l, exists := table.byName(name)
		return exists && l.Up == up
	})
}

func known(w *Watch) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.known)
}

func TestWatchLinks(t *testing.T) {
	t.Run("lost carrier is reported", func(t *testing.T) {
		fd, run := namespace(t, cableCommands...)
		awaitLink(t, fd, "near", true)
		w, lines, changes := watchLinks(t, fd, "10.99.0.1", "10.99.7.7")
		await.True(t, "the watch began", func() bool { return known(w) == 1 })
		require.Empty(t, w.Down())

		before := time.Now()
		run("link set far down")
		await.True(t, "the loss is told", func() bool { return lines.Has("cluster network link 'near' lost its carrier") })
		require.Len(t, w.Down(), 1)
		since := w.Down()["near"]
		require.False(t, since.Before(before) || since.After(time.Now()), "down since %v", since)
		await.True(t, "and wakes the daemon", func() bool { return changes() == 1 })

		run("link set far up")
		await.True(t, "the return is told", func() bool { return lines.Has("cluster network link 'near' is back after ") })
		require.Empty(t, w.Down())

		run("link set other down")
		run("link del near") // the kernel may report this in two steps
		await.True(t, "the removal is told", func() bool { return len(w.Down()) == 1 })
		await.True(t, "the removal is told", func() bool { return len(lines.Texts()) >= 3 })
		require.Len(t, lines.Texts(), 3, "no word of links that carry no traffic of the cluster: %q", lines.Texts())
		require.Equal(t, ha.LevelWarning, lines.Entries()[0].Level)
	})

	t.Run("link that is down at the start is reported", func(t *testing.T) {
		fd, run := namespace(t, cableCommands...)
		run("link set far down")
		awaitLink(t, fd, "near", false)
		w, lines, _ := watchLinks(t, fd, "10.99.0.1")
		await.True(t, "it is told", func() bool { return lines.Has("cluster network link 'near' has no carrier") })
		require.Equal(t, map[string]time.Time{"near": {}}, w.Down())
		run("link set far up")
		await.True(t, "the return is told", func() bool { return lines.Has("cluster network link 'near' is back") })
	})

	// The cluster's address is often on a bridge. Its carrier is that of the cable, unless
	// a guest's device on the bridge hides it.
	t.Run("bridge is watched", func(t *testing.T) {
		fd, run := namespace(t,
			"link add cable type veth peer name far", "link add vmbr0 type bridge", "link set cable master vmbr0",
			"link set far up", "link set cable up", "link set vmbr0 up", "addr add fd99::1/64 dev vmbr0")
		awaitLink(t, fd, "cable", true)
		awaitLink(t, fd, "vmbr0", true)
		w, lines, _ := watchLinks(t, fd, "fd99::1")
		await.True(t, "the watch began", func() bool { return known(w) == 1 })
		run("link set far down")
		await.True(t, "the loss is told", func() bool { return lines.Has("cluster network link 'vmbr0' lost its carrier") })
	})

	// A guest's device on the bridge would hide that the cable is unplugged.
	t.Run("what carries a bridge is watched", func(t *testing.T) {
		address := netip.MustParseAddr("10.0.0.1")
		table := tableOf(
			link{Index: 2, Name: "eno1", ether: true, master: 4}, link{Index: 3, Name: "eno2", ether: true, master: 4},
			link{Index: 4, Name: "bond0", ether: true, Kind: "bond"},
			link{Index: 5, Name: "bond0.5", ether: true, Kind: "vlan", lower: 4, master: 6},
			link{Index: 6, Name: "vmbr0", ether: true, Kind: "bridge", Up: true},
			link{Index: 7, Name: "tap100i0", ether: true, Kind: "tun", master: 6, Up: true},
			link{Index: 8, Name: "eno3", ether: true}, link{Index: 9, Name: "veth200i0", ether: true, Kind: "veth", lower: 8, master: 6},
		)
		table.addrs[address] = 6
		links, exact := table.cluster([]netip.Addr{address})
		require.True(t, exact)
		var names []string
		for _, l := range links {
			names = append(names, l.Name)
		}
		require.Equal(t, []string{"bond0", "bond0.5", "eno1", "eno2", "vmbr0"}, names)
	})

	t.Run("watch that cannot begin says so", func(t *testing.T) {
		_, lines, _ := watchLinks(t, 1<<20)
		await.True(t, "it is told", func() bool { return lines.Has("network links cannot be watched - ") })
	})

	t.Run("without an address the network cards are watched", func(t *testing.T) {
		table := tableOf(
			link{Index: 1, Name: "lo"}, link{Index: 2, Name: "eno2", ether: true}, link{Index: 3, Name: "eno1", ether: true, Up: true},
			link{Index: 4, Name: "vmbr0", ether: true, Kind: "bridge"})
		links, exact := table.cluster(nil)
		require.False(t, exact)
		require.Equal(t, []string{"eno1", "eno2"}, []string{links[0].Name, links[1].Name})

		var lines fake.Journal
		w := New(Config{}, time.Now, lines.Log, func() {})
		w.compare(table)
		require.Empty(t, lines.Texts(), "a card without a cable is nothing to be told")
		table.links[3] = link{Index: 3, Name: "eno1", ether: true}
		w.compare(table)
		require.Equal(t, []string{"cluster network link 'eno1' lost its carrier"}, lines.Texts())
	})

	// If the device with the cluster's address is removed, network cards that are not
	// connected must not be reported.
	t.Run("watch stays with the links of the cluster", func(t *testing.T) {
		address := netip.MustParseAddr("10.0.0.1")
		var lines fake.Journal
		var recorded []history.Link
		record := func(e history.Event) { recorded = append(recorded, *e.Link) }
		w := New(Config{Addresses: func() []netip.Addr { return []netip.Addr{address} }, Record: record}, time.Now, lines.Log, func() {})
		table := tableOf(link{Index: 2, Name: "eno2", ether: true}, link{Index: 3, Name: "eno1", ether: true, Up: true})
		table.addrs[address] = 3
		w.compare(table)
		delete(table.addrs, address)
		w.compare(table)
		require.Empty(t, lines.Texts(), "the link itself works")
		delete(table.links, 3)
		w.compare(table)
		w.compare(table)
		require.Equal(t, []string{"cluster network link 'eno1' was removed"}, lines.Texts())
		table.links[3] = link{Index: 3, Name: "eno1", ether: true, Up: true}
		table.addrs[address] = 2
		w.compare(table)
		w.compare(table)
		require.Equal(t, []string{
			"cluster network link 'eno1' was removed", "cluster network link 'eno2' has no carrier",
		}, lines.Texts(), "the address has moved")
		table.links[2] = link{Index: 2, Name: "eno2", ether: true, Up: true}
		w.compare(table)
		require.Equal(t, []history.Link{{Name: "eno1"}, {Name: "eno2"}, {Name: "eno2", Up: true}}, recorded)
	})
}

// records returns the kernel's messages in testdata/netlink.txt by part: "list" is the
// answer to a request for everything, the others are notifications of changes.
func records(t *testing.T) map[string][]netlink.Message {
	t.Helper()
	if *recordNetlink {
		record(t)
	}
	file, err := os.Open("testdata/netlink.txt")
	require.NoError(t, err)
	defer file.Close()
	parts, part := map[string][]netlink.Message{}, ""
	for scanner := bufio.NewScanner(file); scanner.Scan(); {
		line := scanner.Text()
		if name, ok := strings.CutPrefix(line, "# "); ok {
			part = name
			continue
		}
		raw, err := hex.DecodeString(line)
		require.NoError(t, err)
		var m netlink.Message
		require.NoError(t, m.UnmarshalBinary(raw))
		parts[part] = append(parts[part], m)
	}
	return parts
}

// record records the kernel's messages while a cable is unplugged.
func record(t *testing.T) {
	t.Helper()
	fd, run := namespace(t, append(cableCommands,
		"link add up1 type bridge", "link set up1 up", "link set near master up1", "addr add fd99::7/64 dev up1 nodad")...)
	conn, err := netlink.Dial(unix.NETLINK_ROUTE, &netlink.Config{
		NetNS: fd, Groups: 1<<(unix.RTNLGRP_LINK-1) | 1<<(unix.RTNLGRP_IPV4_IFADDR-1) | 1<<(unix.RTNLGRP_IPV6_IFADDR-1),
	})
	require.NoError(t, err)
	defer conn.Close()
	var text strings.Builder
	write := func(messages []netlink.Message) {
		for _, m := range messages {
			raw, err := m.MarshalBinary()
			require.NoError(t, err)
			fmt.Fprintf(&text, "%x\n", raw)
		}
	}
	text.WriteString("# list\n")
	for _, q := range []struct {
		kind netlink.HeaderType
		size int
	}{{unix.RTM_GETLINK, linkHeader}, {unix.RTM_GETADDR, addrHeader}} {
		list, err := netlink.Dial(unix.NETLINK_ROUTE, &netlink.Config{NetNS: fd})
		require.NoError(t, err)
		answer, err := list.Execute(netlink.Message{
			Header: netlink.Header{Type: q.kind, Flags: netlink.Request | netlink.Dump}, Data: make([]byte, q.size),
		})
		require.NoError(t, err)
		require.NoError(t, list.Close())
		write(answer)
	}
	for _, step := range [][2]string{
		{"pulled", "link set far down"}, {"plugged", "link set far up"}, {"removed", "link del near"},
	} {
		text.WriteString("# " + step[0] + "\n")
		run(step[1])
		for {
			require.NoError(t, conn.SetReadDeadline(time.Now().Add(2*time.Second)))
			messages, err := conn.Receive()
			if err != nil {
				break
			}
			write(messages)
		}
	}
	require.NoError(t, os.WriteFile("testdata/netlink.txt", []byte(text.String()), 0o644))
}

func TestLinksAreFollowedByTheKernelsMessages(t *testing.T) {
	parts := records(t)
	table := newLinkTable()
	apply := func(part string) {
		require.NotEmpty(t, parts[part], part)
		for _, m := range parts[part] {
			require.NoError(t, table.apply(m))
		}
	}
	states := func(addresses ...string) map[string]bool {
		var parsed []netip.Addr
		for _, a := range addresses {
			parsed = append(parsed, netip.MustParseAddr(a))
		}
		links, exact := table.cluster(parsed)
		require.Equal(t, len(links) > 0, exact)
		up := map[string]bool{}
		for _, l := range links {
			up[l.Name] = l.Up
		}
		return up
	}
	apply("list")
	require.Equal(t, map[string]bool{"near": true}, states("10.99.0.1"))
	require.Equal(t, map[string]bool{"up1": true}, states("fd99::7"))
	require.Equal(t, map[string]bool{"lo": true}, states("127.0.0.1"))
	require.Empty(t, states("10.99.0.2"))
	apply("pulled")
	require.Equal(t, map[string]bool{"near": false, "up1": false}, states("fd99::7", "10.99.0.1"))
	apply("plugged")
	require.Equal(t, map[string]bool{"near": true, "up1": true}, states("fd99::7", "10.99.0.1"))
	apply("removed")
	require.Equal(t, map[string]bool{"up1": false}, states("10.99.0.1", "fd99::7"))
}

// A truncated message may cause an error, but never a crash.
func TestMessagesThatAreCutOff(t *testing.T) {
	for _, messages := range records(t) {
		for _, m := range messages {
			whole := m.Data
			for n := range whole {
				m.Data = whole[:n:n]
				_ = newLinkTable().apply(m)
			}
		}
	}
	require.Error(t, newLinkTable().apply(netlink.Message{Header: netlink.Header{Type: unix.RTM_NEWLINK}}))
	require.Error(t, newLinkTable().apply(netlink.Message{Header: netlink.Header{Type: unix.RTM_NEWADDR}}))
	require.NoError(t, newLinkTable().apply(netlink.Message{Header: netlink.Header{Type: unix.RTM_NEWROUTE}}))
}

// tableOf returns a table of devices without the kernel's help.
func tableOf(links ...link) *linkTable {
	t := newLinkTable()
	for _, l := range links {
		t.links[l.Index] = l
	}
	return t
}
