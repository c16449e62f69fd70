package admin_test

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/etcd/internal/admin"
	"pveha/etcd/internal/manager"
	"pveha/etcd/internal/member"
	"pveha/etcd/internal/settings"
	"pveha/etcd/internal/trust"
	"pveha/internal/ha"
	"pveha/testbed/kit/await"
	"pveha/testbed/kit/released"
)

func TestReleasedCommandsAndOptions(t *testing.T) {
	released.Offered(t, "pve-ha-etcd-options.txt", released.Options(admin.Program()))
}

func TestReleasedExitCodes(t *testing.T) {
	m := newMachine(t, "a")
	var today []string
	note := func(machine string, calls ...string) {
		for _, call := range calls {
			_, exit := m.run("ha: shutdown_policy=migrate\n", strings.Fields(call)...)
			today = append(today, fmt.Sprintf("%s: '%s' exits with %d", machine, call, exit))
		}
	}
	note("in no cluster", "", "help", "help join", "--version", "dance", "status --dance", "cat", "status", "token", "join nonsense",
		"backup -", "restore --yes -", "recover --yes", "init")
	note("in a cluster", "init", "status", "token", "ls", "put datacenter.cfg", "cat datacenter.cfg", "cat /etc/pve/datacenter.cfg",
		"cat missing", "put ha/resources.cfg", "put ha/fence-options.cfg", "backup", "backup -", "restore --yes -", "recover --yes", "leave b", "leave")
	released.Offered(t, "pve-ha-etcd-exits.txt", today)
}

// The database is too large to keep, so only its place is.
func TestReleasedPlaces(t *testing.T) {
	p := settings.Local
	released.Offered(t, "etcd-places.txt", []string{
		"settings: " + p.File(), "database: " + p.Database(), "members: " + p.Members(), "tokens: " + p.Tokens(), "joining: " + p.Joining(),
		"certificate of the cluster: " + p.CACert(), "key of the cluster: " + p.CAKey(), "certificate: " + p.Cert(), "key: " + p.Key(),
		"barred: " + p.Barred(), "rescued: " + string(p.Rescued()), "route of the history: " + manager.HistoryRoute, "key of its URL: " + manager.HistoryURLKey,
		"hook: " + p.Hook(), "started: " + p.Started(),
	})
}

func readFile(t *testing.T, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(name)
	require.NoError(t, err)
	return data
}

func TestReleasedSettings(t *testing.T) {
	released.Dirs(t, "etcd/*", func(t *testing.T, dir string) {
		place, kind := settings.Place(dir), filepath.Base(t.Name())
		stored := readFile(t, place.File())
		host := cmp.Or(map[string]string{"replaced": "node2", "witness": "node3"}[kind], "node1")
		s, err := place.Load(host)
		require.NoError(t, err)
		require.NoError(t, s.Save())
		require.Subset(t, released.Lines(readFile(t, place.File())), released.Lines(stored))
		require.Equal(t, kind != "outside", s.Embedded())
		require.Equal(t, kind == "founding", member.IsInitializing(s))
		require.Len(t, s.Endpoints(), map[string]int{"founding": 1, "member": 2, "outside": 2, "witness": 3, "replaced": 3}[kind])
		require.Equal(t, kind == "witness", s.Witness)
		require.Equal(t, kind == "replaced", member.Replaced(s))
	})
}

// A token that was made before an upgrade lets a machine join after it, with the stored certificates.
func TestReleasedToken(t *testing.T) {
	released.Dirs(t, "etcd/member", func(t *testing.T, dir string) {
		s, err := settings.Place(dir).Joined("node1")
		require.NoError(t, err)
		_, err = s.TLS()
		require.NoError(t, err)
		token, err := trust.ParseToken(string(readFile(t, filepath.Join(dir, "token"))))
		require.NoError(t, err)
		require.Equal(t, s.JoinAddr(), token.JoinAddr)
		digests, err := filepath.Glob(s.Place.Tokens() + "/*")
		require.NoError(t, err)
		require.Len(t, digests, 1)
		made, err := time.Parse(time.RFC3339, string(readFile(t, digests[0])))
		require.NoError(t, err)

		require.NoError(t, s.Set("join-port", freePort()))
		token.JoinAddr = s.JoinAddr()
		joinAddr := &trust.JoinServer{
			Settings: s, Admit: func(string) ([]string, error) { return s.Endpoints(), nil }, Now: func() time.Time { return made }, Log: func(ha.Entry) {},
		}
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()
		running.Go(func() { joinAddr.Run(ctx) })
		var welcome trust.Welcome
		await.True(t, "the token is taken", func() bool {
			welcome, err = token.Redeem(ctx, "node3")
			return err == nil
		})
		joining := settings.New(settings.Place(t.TempDir()))
		joining.Node, joining.Address = "node3", s.Address
		require.NoError(t, welcome.Authority.Install(joining))
		require.Equal(t, readFile(t, s.Place.CACert()), readFile(t, joining.Place.CACert()))
	})
}

func TestReleasedBackupIsRestored(t *testing.T) {
	released.Offered(t, "etcd-backup-json.txt", released.Keys[admin.Backup]("backup.json"))
	released.Files(t, "etcd/backup.tar.gz", func(t *testing.T, stored []byte) {
		b, err := admin.DecodeBackup(bytes.NewReader(stored))
		require.NoError(t, err)
		require.Equal(t, []string{"node1", "node2", "node3"}, b.Machines)
		require.Len(t, b.Endpoints, 3)
		require.Len(t, b.Revocations, 1)

		// A restore connects to the old members, and other programs may have their ports by now.
		b.Endpoints = []string{"https://127.0.0.1:" + freePort()}
		archive, err := b.Encode()
		require.NoError(t, err)
		m := newMachine(t, "fresh")
		out, exit := m.run(string(archive), "restore", "--yes", "-")
		require.Zero(t, exit, out)
		require.Contains(t, out, "in the cluster 'shop'")
		for _, name := range []string{"ha/resources.cfg", "ha/rules.cfg", "ha/go-policies.cfg"} {
			require.Equal(t, strings.TrimSpace(string(b.Files[name])), m.must("cat", name))
		}
		status, err := ha.ParseManagerStatus("manager_status", []byte(m.must("cat", "ha/manager_status")))
		require.NoError(t, err)
		for _, sid := range []ha.SID{"ip:192.0.2.10/24", "ip:2001:db8::10/64%eth0", "unit:web.service", "unit:db.service"} {
			require.Contains(t, status.ServiceStatus, sid)
			require.Equal(t, ha.Recovery, status.ServiceStatus[sid].State, sid)
		}
	})
}
