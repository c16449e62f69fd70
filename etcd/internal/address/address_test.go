package address_test

import (
	"context"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/etcd/internal/address"
	"pveha/etcd/internal/etcdstore"
	"pveha/etcd/internal/etcdtest"
	"pveha/etcd/internal/owner"
	"pveha/internal/ha"
	"pveha/internal/safety/safetytest"
	"pveha/internal/store"
	"pveha/lrm/action"
	"pveha/testbed/kit/await"
	"pveha/testbed/kit/fake"
)

func init() { hacfg.AllowUnits() }

func TestAddress(t *testing.T) {
	t.Run("address has one spelling", func(t *testing.T) {
		for name, want := range map[string]string{
			"192.0.2.10/24": "", "192.0.2.10/32%eth0.5": "", "192.0.2.0/31": "", "2001:db8::10/64": "", "fd00::1/128%br-lan": "",
			"192.0.2.10":          "with the length of its prefix",
			"192.0.2.300/24":      "with the length of its prefix",
			"192.0.2.10/33":       "with the length of its prefix",
			"192.0.2.10/24%":      "not the name of an interface",
			"192.0.2.0/24":        "whole network",
			"192.0.2.255/24":      "whole network",
			"127.0.0.2/8":         "cannot move",
			"fe80::1/64":          "cannot move",
			"224.0.0.1/24":        "cannot move",
			"::ffff:10.0.0.1/120": "cannot move",
			"2001:DB8:0::10/64":   "as 2001:db8::10/64",
		} {
			a, err := address.Parse(name)
			if want != "" {
				require.ErrorContains(t, err, want, name)
				continue
			}
			require.NoError(t, err)
			require.Equal(t, name, a.String())
			file, problems := hacfg.ParseResources("", []byte("ip: "+name+"\n"))
			require.Empty(t, problems)
			text, err := file.Write()
			require.NoError(t, err)
			require.Equal(t, "ip: "+name+"\n\n", string(text))
		}
	})

	t.Run("interface of an address", func(t *testing.T) {
		links := address.Links{
			link(1, "wide", net.FlagUp, "10.0.0.1/8", "198.51.100.7/24"), link(2, "narrow", net.FlagUp, "10.1.0.1/24"), link(3, "off", 0, "192.0.2.1/24"),
		}
		for name, want := range map[string]string{
			"10.1.0.9/24": "narrow", "10.1.0.9/32": "narrow", "10.2.0.9/8": "wide", "10.1.0.9/24%wide": "wide",
			"192.0.2.9/24":     "192.0.2.9/24 needs the interface off, which is down: run 'ip link set off up'",
			"10.1.0.9/24%eth7": "10.1.0.9/24%eth7 needs the interface eth7, which does not exist",
			"198.51.100.7/24":  "198.51.100.7/24 is in the network of no interface: give one an address there, or name it, as in ip:198.51.100.7/24%eth0",
		} {
			a, err := address.Parse(name)
			require.NoError(t, err)
			place, got := links.Place(a)
			if got == "" {
				got = place.Name
			}
			require.Equal(t, want, got)
		}
	})

	t.Run("life of an address", func(t *testing.T) {
		etcd, ctx := etcdtest.Embedded(t, 0), t.Context()
		node := func(name string) *machine {
			store := etcdstore.Open(etcdstore.Config{Node: name, Prefix: "/t/", Endpoints: func() []string { return []string{etcd} }})
			t.Cleanup(store.Close)
			if name == "n1" {
				require.NoError(t, store.Found(ctx, etcdstore.Cluster{Name: "test"}))
			}
			require.NoError(t, store.Enroll(ctx, name, netip.MustParseAddr("127.0.0.1")))
			require.NoError(t, store.Attendant(nil, func(ha.Entry) {}).Step(ctx))
			m := &machine{Journal: &fake.Journal{}, t: t, eth: link(2, "eth0", net.FlagUp, "192.0.2.1/24"), changed: func() {}}
			m.cfg = address.Config{Node: owner.Node{Name: name, Files: store, LockDir: t.TempDir()}, Log: m.Log, Network: m}
			m.cfg.InterfacesFile = filepath.Join(t.TempDir(), "interfaces")
			return m
		}
		n1, n2 := node("n1"), node("n2")
		require.NoError(t, n1.cfg.Files.Write(ctx, store.UnitFile("n1", name), nil))
		require.NoError(t, n1.cfg.Files.Write(ctx, store.ResourcesFile, []byte("ip: "+name+"\n")))
		require.Error(t, n2.cfg.Files.Write(ctx, store.UnitFile("n2", name), nil), "a second owner")
		start, move := action.Command{State: ha.Started}, action.Command{State: ha.Relocate, Target: "n2"}

		n1.expect(ha.ExitNotRun, start)
		require.False(t, n1.has(), "without the lock")
		for _, m := range []*machine{n1, n2} {
			require.NoError(t, m.cfg.Files.NodeLock(store.AgentLock(m.cfg.Name)).Take(ctx))
		}
		n2.expect(ha.ExitWrongNode, start)
		n1.expect(ha.ExitSuccess, start)
		_, announced := n1.look()
		require.Equal(t, 1, announced)
		n1.expect(ha.ExitError, move)
		require.True(t, n1.has() && n1.Has("the LRM does not know those"), "it is not given to an older release")

		// A crash has left it on the wrong node, with another prefix.
		require.NoError(t, n2.Add(n2.eth, netip.MustParsePrefix("192.0.2.10/32")))
		w1, w2 := n1.watcher(), n2.watcher()
		n2.lists(w2, true)
		w1.Kill(sid)
		await.True(t, "more announcements", func() bool { _, n := n1.look(); return n > 3 })
		_, announced = n2.look()
		require.Zero(t, announced)
		w2.Kill(sid)
		n2.lists(w2, false)
		require.True(t, n1.has(), "its owner keeps it")

		require.NoError(t, n1.Remove(n1.eth, netip.MustParsePrefix(name)))
		n1.lists(w1, false)
		require.Equal(t, []ha.SID{sid}, w1.TakeEnded())
		n1.expect(ha.ExitSuccess, start)

		refused := func(want bool) {
			await.True(t, "the refusals", func() bool { return (n1.cfg.Refusal(ctx, sid, "n2") != "") == want })
		}
		refused(false)
		require.NoError(t, n2.edit(func() { n2.eth.Flags = 0 }))
		refused(true)
		n1.expect(ha.ExitError, move)
		require.True(t, n1.has())
		require.NoError(t, n2.edit(func() { n2.eth.Flags = net.FlagUp }))
		refused(false)
		n1.expect(ha.ExitSuccess, move)
		await.True(t, "the new owner", func() bool { owns, _ := n2.cfg.Owns(ctx, name); return owns })
		n2.expect(ha.ExitSuccess, start)
		require.Equal(t, []bool{false, true}, []bool{n1.has(), n2.has()})
		require.NoError(t, address.Agent{Config: n1.cfg}.Stopped(sid))
		require.Error(t, address.Agent{Config: n2.cfg}.Stopped(sid))
	})
}

func link(index int, name string, flags net.Flags, addresses ...string) address.Link {
	l := address.Link{Interface: net.Interface{Index: index, Name: name, Flags: flags}}
	for _, a := range addresses {
		l.Addresses = append(l.Addresses, netip.MustParsePrefix(a))
	}
	return l
}

func TestObjectionsToANewAddress(t *testing.T) {
	links := address.Links{link(1, "eth1", net.FlagUp, "10.1.0.1/24", "10.1.0.2/24", "10.1.0.100/24", "fd00::1/64")}
	floating := address.Interfaces{netip.MustParseAddr("10.1.0.100"): "eth1"}
	for name, want := range map[string]string{
		"10.1.0.9/24": "", "10.1.0.9/32": "", "10.1.0.100/24": "", "10.2.0.9/16%eth1": "", "fd00::9/64": "",
		"10.1.0.1/24%eth1": "own address on eth1",
		"10.1.0.2/32":      "own address on eth1",
		"fd00::1/64%eth1":  "own address on eth1",
		"10.1.0.9/2":       "write 10.1.0.9/24",
		"fd00::9/48":       "write fd00::9/64",
		"10.2.0.9/2%eth1":  "all of 0.0.0.0/2",
		"fd01::9/24%eth1":  "all of fd01::/24",
	} {
		a, err := address.Parse(name)
		require.NoError(t, err)
		got := links.Objection(a, floating)
		require.Contains(t, got, want, name)
		require.Equal(t, want == "", got == "", name)
	}
}

const (
	name = "192.0.2.10/24"
	sid  = ha.SID("ip:" + name)
)

// machine is a node with one interface. The real kernel is tested on containers.
type machine struct {
	*fake.Journal
	t   *testing.T
	cfg address.Config

	mu        sync.Mutex
	eth       address.Link
	announced int
	changed   func()
}

func (m *machine) Links() (address.Links, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return address.Links{m.eth}, nil
}

func (m *machine) edit(change func()) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.eth.Addresses = slices.Clone(m.eth.Addresses)
	change()
	m.changed()
	return nil
}

func (m *machine) Add(_ address.Link, p netip.Prefix) error {
	return m.edit(func() { m.eth.Addresses = append(m.eth.Addresses, p) })
}

func (m *machine) Remove(_ address.Link, p netip.Prefix) error {
	return m.edit(func() {
		m.eth.Addresses = slices.DeleteFunc(m.eth.Addresses, func(o netip.Prefix) bool { return o == p })
	})
}

func (m *machine) Announce(address.Link, netip.Addr) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.announced++
	return nil
}

func (m *machine) Watch(done <-chan struct{}, changed func()) error {
	err := m.edit(func() { m.changed = changed })
	<-done
	return err
}

func (m *machine) NodeName() string { return m.cfg.Name }

func (m *machine) look() (addresses, announced int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.eth.Addresses) - 1, m.announced
}

func (m *machine) has() bool {
	n, _ := m.look()
	return n > 0
}

func (m *machine) expect(code ha.ExitCode, o action.Command) {
	m.t.Helper()
	o.SID, o.UID = sid, "uid"
	o.Permit = safetytest.Start(o.SID)
	out := action.Execute(m, address.Agent{Config: m.cfg, Command: o}, o, ha.ServiceConfig{Node: "n1"}, true)
	require.Equal(m.t, code, out.Code, "%v\n%q", out.Err, m.Texts())
}

func (m *machine) watcher() *address.Watcher {
	w := address.NewWatcher(m.cfg, 2*time.Millisecond, func() {})
	ctx, cancel := context.WithCancel(m.t.Context())
	var loop sync.WaitGroup
	loop.Go(func() { w.Run(ctx) })
	m.t.Cleanup(func() {
		cancel()
		loop.Wait()
	})
	return w
}

func (m *machine) lists(w *address.Watcher, runs bool) {
	m.t.Helper()
	await.True(m.t, "the list of addresses", func() bool {
		sids, err := w.Processes()
		return err == nil && slices.Contains(sids, sid) == runs
	})
}
