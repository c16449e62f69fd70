package etcdstore_test

import (
	"context"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/etcd/internal/etcdstore"
	"pveha/etcd/internal/etcdtest"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/kit/await"
	"pveha/testbed/kit/released"
)

// In the dump node1 is master, node2 holds the domain lock, and node3 is offline.
func TestReleasedKeys(t *testing.T) {
	released.Files(t, "etcd/keys.json", func(t *testing.T, dump []byte) {
		url, clock := newServer(t, 0), &handClock{}
		keys := etcdtest.Load(t, url, dump)
		open := func(node string) *etcdstore.Store {
			s := etcdstore.Open(etcdstore.Config{Node: node, Endpoints: func() []string { return []string{url} }, Clock: clock, Patience: await.Limit})
			t.Cleanup(s.Close)
			return s
		}
		one, three := open("node1"), open("node3")
		requireReleasedCluster(t, one)
		for key, value := range keys {
			if name, isFile := strings.CutPrefix(key, "/pveha/file/"); isFile {
				data, err := one.Read(bg, name)
				require.NoError(t, err)
				require.Equal(t, value, string(data))
			}
		}

		// Today's node comes online beside them, and respects their locks.
		attendant := three.Attendant(nil, func(ha.Entry) {})
		require.NoError(t, attendant.Step(bg))
		for _, name := range []string{store.ManagerLock, store.AgentLock("node1"), store.AgentLock("node2")} {
			require.ErrorIs(t, three.NodeLock(name).Take(bg), store.ErrHeld, name)
			stamp, err := three.NodeLock(name).Stamp(bg)
			require.NoError(t, err)
			require.Equal(t, keys["/pveha/stamp/"+name], strconv.FormatInt(stamp, 10), name)
		}
		require.NoError(t, one.NodeLock(store.ManagerLock).Take(bg))
		require.ErrorIs(t, three.Domain(bg, store.HADomain, nil, func(context.Context) error { return nil }), store.ErrHeld)

		// It answers their question, and finds that they beat no more.
		ctx, cancel := context.WithTimeout(bg, await.Limit)
		defer cancel()
		var asked string
		three.Answer(ctx, func(_ context.Context, question string) string { asked = question; cancel(); return "" })
		require.Equal(t, "web@1.service", asked)
		for range 5 {
			clock.advance(etcdstore.BeatPeriod)
			require.NoError(t, attendant.Step(bg))
		}
		members, err := three.Members(bg)
		require.NoError(t, err)
		require.False(t, members.Nodes["node2"].Online)
	})
}

func requireReleasedCluster(t *testing.T, s *etcdstore.Store) {
	members, err := s.Members(bg)
	require.NoError(t, err)
	require.True(t, members.Quorate())
	require.Equal(t, "shop", members.Cluster.Name)
	require.Equal(t, map[string]store.Member{
		"node1": {ID: 1, IP: "192.0.2.1", Online: true}, "node2": {ID: 2, IP: "192.0.2.2", Online: true}, "node3": {ID: 3, IP: "192.0.2.3"},
	}, members.Nodes)
	description, err := s.Read(bg, store.CorosyncFile)
	require.NoError(t, err)
	require.Contains(t, string(description), "outside: 1")
	guests, err := s.Guests(bg)
	require.NoError(t, err)
	require.NotZero(t, guests.Version)
	require.Equal(t, []string{"node1", "node2"}, []string{guests.Units["web@1.service"].Node, guests.Units["db.service"].Node})
	figures, err := s.KV(bg, "node2", "static-info")
	require.NoError(t, err)
	require.JSONEq(t, `{"cpus":4,"memory":8589934592}`, string(figures))
}

func TestReleasedConditionsOfMembers(t *testing.T) {
	released.Files(t, "etcd/keys-members.json", func(t *testing.T, dump []byte) {
		url := newServer(t, 0)
		etcdtest.Load(t, url, dump)
		s := etcdstore.Open(etcdstore.Config{Node: "node1", Endpoints: func() []string { return []string{url} }, Patience: await.Limit})
		defer s.Close()
		_, err := s.Members(bg) // it waits for the keys
		require.NoError(t, err)
		require.Equal(t, []hacfg.StoreMember{
			{Name: "node1", State: hacfg.MemberUp, Disk: hacfg.DiskOK},
			{Name: "node2", State: hacfg.MemberDown, Disk: hacfg.DiskFull},
			{Name: "node3", Witness: true, State: hacfg.MemberUp, Disk: hacfg.DiskLow},
		}, s.StoreMembers())
	})
}
