package admin_test

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/cfgparse/hacfg"
	"pveha/etcd/internal/manager"
	"pveha/etcd/internal/settings"
	"pveha/etcd/internal/trust"
	"pveha/hactl/historyquery"
	"pveha/internal/store"
	"pveha/testbed/kit/await"
)

func TestMemberReport(t *testing.T) {
	t.Parallel()
	t.Run("dead member is reported and its node stays online", func(t *testing.T) {
		t.Parallel()
		a, b, w := newMachine(t, "a"), newMachine(t, "b"), newMachine(t, "w")
		a.must("init")
		b.join(a)
		w.join(a, "--witness")
		require.NoError(t, os.WriteFile(a.Place.Hook(), []byte("#!/bin/sh\ncat >>$0.log\n"), 0o700))
		cluster := a.store()
		votes := func() int {
			description, err := cluster.Read(t.Context(), store.CorosyncFile)
			require.NoError(t, err)
			have, _ := hacfg.ParseCorosync(description).EffectiveQuorum(func(string) bool { return true }, []string{"a", "b"})
			return have
		}

		b.stop("pve-ha-member.service")
		await.True(t, "a notifies", func() bool {
			sent, _ := os.ReadFile(a.Place.Hook() + ".log")
			return strings.Contains(string(sent), "the etcd member on 'b' is down")
		})
		require.Equal(t, 2, votes())
		require.NoError(t, b.store().NodeLock(store.ManagerLock).Take(t.Context()))
		b.powerOn()
		await.True(t, "b votes again", func() bool { return votes() == 3 })
	})

	t.Run("member without quorum", func(t *testing.T) {
		t.Parallel()
		a, b := newMachine(t, "a"), newMachine(t, "b")
		a.must("init")
		b.join(a)
		authority, err := trust.LoadAuthority(a.Place)
		require.NoError(t, err)
		unrecorded := b.settings()
		unrecorded.Place, unrecorded.Node = settings.Place(t.TempDir()), "c"
		require.NoError(t, authority.Install(unrecorded))
		await.True(t, "both certificates are recorded", func() bool { return !admitted(t, unrecorded, a.settings()) })
		cluster := a.daemonStore()
		b.powerOff()

		history := func(s *settings.Settings) error {
			s.PeerPort = a.settings().PeerPort
			_, err := manager.FetchHistory(t.Context(), s, cluster, historyquery.Peer{Name: "a", Address: "127.0.0.1"}, []string{"--unknown"})
			return err
		}
		require.ErrorContains(t, history(unrecorded), "does not know the certificate")
		require.ErrorContains(t, history(b.settings()), "does not know these options", "a recorded certificate reaches the route")

		a.powerOff()
		a.powerOn()
		fresh := a.daemonStore()
		a.refuses("pve-ha-etcd recover", "status")
		require.ErrorContains(t, fresh.Answers(t.Context()), "pve-ha-etcd recover")
	})
}
