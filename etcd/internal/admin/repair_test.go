package admin_test

import (
	"bytes"
	"context"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/datadir"

	"pveha/cfgparse/hacfg"
	"pveha/etcd/internal/member"
	"pveha/etcd/internal/settings"
	"pveha/etcd/internal/trust"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/kit/await"
)

func init() { hacfg.AllowUnits() }

func (m *machine) powerOn() {
	m.start("pve-ha-member.service")
	m.start("pve-ha-node.service")
}

// join returns when the machine knows all members.
func (m *machine) join(through *machine, options ...string) {
	m.t.Helper()
	m.must(slices.Concat([]string{"join"}, options, []string{through.must("token")})...)
	await.True(m.t, "the list of members is current", func() bool { return slices.Contains(through.settings().Endpoints(), m.settings().ClientURL()) })
}

// votes returns those that the cluster has after the loss of a node, and those that it needs.
func (m *machine) votes(lost string) [2]int {
	c := hacfg.ParseCorosync([]byte(m.must("cat", store.CorosyncFile)))
	have, need := c.Quorum(func(node string) bool { return node != lost }, []string{"a", "b"})
	return [2]int{have, need}
}

// admitted reports whether both ports of a member serve a machine. They have to agree.
func admitted(t *testing.T, guest, host *settings.Settings) bool {
	t.Helper()
	roster, err := member.Ask(t.Context(), guest, []string{host.ClientURL()})
	if err == nil {
		require.NoError(t, roster.Close())
	}
	secure, errTLS := guest.TLS()
	require.NoError(t, errTLS)
	answer, errPeer := (&http.Client{Transport: &http.Transport{TLSClientConfig: secure, DisableKeepAlives: true}}).Get(host.PeerURL() + "/members")
	require.NoError(t, errPeer)
	require.NoError(t, answer.Body.Close())
	return err == nil || answer.StatusCode == http.StatusOK
}

func TestRepair(t *testing.T) {
	t.Parallel()
	t.Run("witness and a node that has left", func(t *testing.T) {
		t.Parallel()
		a, b, w := newMachine(t, "a"), newMachine(t, "b"), newMachine(t, "w")
		a.must("init")
		b.join(a)
		w.refuses("needs no witness", "join", "--witness", "--endpoints", "http://127.0.0.1:1")
		token := a.must("token")
		w.cutAt("enable --now", "join", "--witness", token)
		w.must("join", "--witness", token)
		assert.NotContains(t, w.files(), "ca.key")
		assert.NotRegexp(t, "crm|lrm|watchdog", strings.Join(w.calls, "\n"))
		assert.Regexp(t, `\nw +127.0.0.1 +online \(witness\)`, a.must("status"))
		w.refuses("does not have the key", "token")
		members, err := a.store().Members(t.Context())
		require.NoError(t, err)
		assert.NotContains(t, members.Nodes, "w", "no master can choose it")
		assert.Equal(t, [2]int{2, 2}, a.votes("b"))

		// The disk of b is copied, and a new certificate is made with its key.
		copied := b.settings()
		copied.Place = settings.Place(t.TempDir())
		require.NoError(t, os.CopyFS(copied.Place.Config(), os.DirFS(b.Place.Config())))
		assert.True(t, admitted(t, copied, a.settings()))
		authority, err := trust.LoadAuthority(b.Place)
		require.NoError(t, err)
		for _, name := range []string{"b", "stranger"} {
			minted := b.settings()
			minted.Place, minted.Node = settings.Place(t.TempDir()), name
			require.NoError(t, authority.Install(minted))
			await.True(t, "the key of the authority lets nobody in", func() bool { return !admitted(t, minted, a.settings()) })
		}

		w.stop("pve-ha-node.service")
		await.True(t, "a silent witness has no vote", func() bool { return a.votes("b") == [2]int{1, 2} })
		w.powerOn()
		await.True(t, "b may leave", func() bool { _, code := b.run("", "leave"); return code == 0 })
		for _, host := range []*machine{a, w} {
			await.True(t, "the copy is refused", func() bool { return !admitted(t, copied, host.settings()) })
		}
		b.join(a)
		assert.False(t, admitted(t, copied, a.settings()), "also when the name is in use again")
		assert.True(t, admitted(t, b.settings(), w.settings()))
	})

	t.Run("one survivor goes on", func(t *testing.T) {
		t.Parallel()
		a, b, c := newMachine(t, "a"), newMachine(t, "b"), newMachine(t, "c")
		a.must("init")
		b.join(a)
		c.join(b)
		await.True(t, "a knows all members", func() bool { return len(a.settings().Endpoints()) == 3 })
		a.stock("b")
		for _, m := range []*machine{a, b, c} {
			m.powerOff()
		}
		a.powerOn() // its watchdog has reset it
		a.must("backup", "--local", filepath.Join(t.TempDir(), "backup"))
		a.cutAt("enable --now", "recover", "--yes") // the old database is erased
		a.must("recover", "--yes")
		a.requireFresh("b")
		assert.NotContains(t, a.files(), "rescued")

		// The others come back together, with their old data.
		b.powerOn()
		c.powerOn()
		for _, m := range []*machine{b, c} {
			await.True(t, "the old member is barred", func() bool { return member.Replaced(m.settings()) })
			probeResults := trust.Authority{}.Probe(t.Context(), a.settings(), []string{m.settings().ClientURL()}, await.Limit)
			assert.Equal(t, trust.Nothing, probeResults[m.settings().ClientURL()])
		}
		c.refuses("was replaced", "recover", "--yes")
		b.must("leave")
		assert.Empty(t, b.files())
		b.join(a)
	})

	t.Run("corrupt member is left out", func(t *testing.T) {
		t.Parallel()
		a, b, c := newMachine(t, "a"), newMachine(t, "b"), newMachine(t, "c")
		a.must("init")
		b.join(a)
		c.join(a)
		cluster := a.store()
		require.NoError(t, cluster.Write(t.Context(), store.RisksFile, []byte("# as it was written")))
		c.must("cat", store.RisksFile)

		ctx, cancel := context.WithTimeout(t.Context(), await.Limit)
		defer cancel()

		// The leader finds a difference. That takes minutes, so the test raises its alarm.
		roster, err := member.Ask(ctx, a.settings(), []string{a.settings().ClientURL()})
		require.NoError(t, err)
		defer roster.Close()
		_, err = etcdserverpb.NewMaintenanceClient(roster.ActiveConnection()).Alarm(ctx, &etcdserverpb.AlarmRequest{
			Action: etcdserverpb.AlarmRequest_ACTIVATE, Alarm: etcdserverpb.AlarmType_CORRUPT,
			MemberID: roster.Find(func(m *etcdserverpb.Member) bool { return m.Name == "c" }).ID,
		})
		require.NoError(t, err)
		await.True(t, "the others write again", func() bool { return cluster.Write(ctx, store.RisksFile, nil) == nil })
		assert.Contains(t, member.Barred(c.settings()), "differs from that of the others")
		status := c.must("status")
		assert.Contains(t, status, "does not run, as the database")
		assert.Regexp(t, `\nc +https\S+ +no answer`, status)
		assert.Empty(t, member.Barred(a.settings())+member.Barred(b.settings()))

		// A byte that changes on the disk is found at the start.
		c.powerOff()
		file := datadir.ToBackendFileName(c.Place.Database())
		require.NoError(t, os.WriteFile(file, bytes.ReplaceAll(readFile(t, file), []byte("it was written"), []byte("it was smitten")), 0o600))
		require.NoError(t, os.Remove(c.Place.Barred()))
		require.ErrorContains(t, member.Run(ctx, c.settings(), func(ha.Entry) {}), "found data inconsistency")
	})
}

const resources = "unit: db.service\n\nunit: web.service\n"

// stock gives web.service to a node, with a lock and a command.
func (m *machine) stock(owner string) {
	cluster, ctx := m.store(), m.t.Context()
	require.NoError(m.t, cluster.NodeLock(store.ManagerLock).Take(ctx))
	for name, text := range map[string]string{
		store.ResourcesFile: resources, store.UnitFile(owner, "web.service"): "", store.CommandsFile: "disarm-ha freeze\n",
	} {
		require.NoError(m.t, cluster.Write(ctx, name, []byte(text)))
	}
}

// requireFresh checks a cluster that has replaced a stocked one.
func (m *machine) requireFresh(owner string) {
	m.t.Helper()
	require.Equal(m.t, "ha/manager_status\nha/resources.cfg\n"+store.UnitFile(owner, "web.service"), m.must("ls"))
	require.Equal(m.t, strings.TrimSpace(resources), m.must("cat", store.ResourcesFile))
	status, err := ha.ParseManagerStatus("", []byte(m.must("cat", store.ManagerStatusFile)))
	require.NoError(m.t, err)
	require.Equal(m.t, ha.Recovery, status.ServiceStatus["unit:web.service"].State)
	stamp, err := m.store().NodeLock(store.ManagerLock).Stamp(m.t.Context())
	require.NoError(m.t, err)
	require.Zero(m.t, stamp)
	require.Equal(m.t, 1, strings.Count(m.must("status"), "line"))
}

func TestBackupAndRestore(t *testing.T) {
	t.Parallel()
	a, fresh, second := newMachine(t, "a"), newMachine(t, "x"), newMachine(t, "y")
	file := filepath.Join(t.TempDir(), "backup")
	a.must("init", "--name", "shop")
	a.stock("a")
	a.refuses("no regular file", "backup", t.TempDir())
	a.must("backup", file)
	fresh.refuses("its machine is not off", "restore", "--yes", file)
	a.refuses("in a cluster already", "restore", "--yes", file)
	a.refuses("has its quorum", "recover", "--yes")
	a.powerOff()

	data := readFile(t, file)
	out, code := fresh.run(string(data[:len(data)-3]), "restore", "--yes", "-")
	assert.Equal(t, 1, code)
	assert.Contains(t, out, "damaged")
	fresh.refuses("not confirmed", "restore", file)
	assert.Empty(t, slices.Concat(fresh.calls, fresh.files()))

	fresh.ports = a.ports
	fresh.cutAt("enable pve-ha-node", "restore", "--yes", file)
	out, code = fresh.run("yes\n", "restore", file)
	require.Zero(t, code, out)
	assert.Contains(t, out, "Have you made sure that the old 'a' are off?")
	assert.Contains(t, out, "in the cluster 'shop'")
	fresh.requireFresh("a")
	second.refuses("goes on at "+a.settings().ClientURL(), "restore", "--yes", file)
	second.join(fresh)
}
