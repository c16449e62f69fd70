package admin_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/etcd/admin"
	"pveha/etcd/member"
	"pveha/etcd/settings"
	"pveha/etcd/trust"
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
	note("in no cluster", "", "help", "help join", "--version", "dance", "status --dance", "cat", "status", "token", "join nonsense", "init")
	note("in a cluster", "init", "status", "token", "ls", "put datacenter.cfg", "cat datacenter.cfg", "cat /etc/pve/datacenter.cfg",
		"cat missing", "put ha/resources.cfg", "put ha/fence-options.cfg", "leave b", "leave")
	released.Offered(t, "pve-ha-etcd-exits.txt", today)
}

// The database is too large to keep, so only its place is.
func TestReleasedPlaces(t *testing.T) {
	p := settings.Local
	released.Offered(t, "etcd-places.txt", []string{
		"settings: " + p.File(), "database: " + p.Database(), "members: " + p.Members(), "tokens: " + p.Tokens(), "joining: " + p.Joining(),
		"certificate of the cluster: " + p.CACert(), "key of the cluster: " + p.CAKey(), "certificate: " + p.Cert(), "key: " + p.Key(),
	})
}

func readFile(t *testing.T, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(name)
	require.NoError(t, err)
	return data
}

func TestReleasedSettings(t *testing.T) {
	released.Folders(t, "etcd/*", func(t *testing.T, dir string) {
		place, kind := settings.Place(dir), filepath.Base(t.Name())
		stored := readFile(t, place.File())
		s, err := place.Load("node1")
		require.NoError(t, err)
		require.NoError(t, s.Save())
		require.Subset(t, released.Lines(readFile(t, place.File())), released.Lines(stored))
		require.Equal(t, kind != "outside", s.Embedded())
		require.Equal(t, kind == "founding", member.Founds(s))
		require.Len(t, s.Endpoints(), map[string]int{"founding": 1, "member": 2, "outside": 2}[kind])
	})
}

// A token that was made before an upgrade lets a machine join after it, with the stored certificates.
func TestReleasedToken(t *testing.T) {
	released.Folders(t, "etcd/member", func(t *testing.T, dir string) {
		s, err := settings.Place(dir).Joined("node1")
		require.NoError(t, err)
		_, err = s.TLS()
		require.NoError(t, err)
		token, err := trust.ParseToken(string(readFile(t, filepath.Join(dir, "token"))))
		require.NoError(t, err)
		require.Equal(t, s.Door(), token.Door)
		digests, err := filepath.Glob(s.Place.Tokens() + "/*")
		require.NoError(t, err)
		require.Len(t, digests, 1)
		made, err := time.Parse(time.RFC3339, string(readFile(t, digests[0])))
		require.NoError(t, err)

		require.NoError(t, s.Set("join-port", freePort()))
		token.Door = s.Door()
		door := &trust.Door{
			Settings: s, Admit: func(string) ([]string, error) { return s.Endpoints(), nil }, Now: func() time.Time { return made }, Log: func(ha.Entry) {},
		}
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer cancel()
		running.Go(func() { door.Run(ctx) })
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
