package admin_test

import (
	"crypto/tls"
	"errors"
	"io/fs"
	"net"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"pveha/etcd/internal/etcdtest"
	"pveha/etcd/internal/settings"
	"pveha/etcd/internal/trust"
	"pveha/internal/release"
	"pveha/internal/store"
	"pveha/testbed/kit/await"
)

func TestThreeNodes(t *testing.T) {
	t.Parallel()
	a, b, c := newMachine(t, "a"), newMachine(t, "b"), newMachine(t, "c")
	a.must("init", "--name", "shop")
	assert.Contains(t, b.must("join", a.must("token")), "join a third")
	out, code := c.run(b.must("token")+"\r\n", "join", "-")
	require.Zero(t, code, out)
	status := c.must("status")
	assert.Equal(t, []int{3, 1, 2}, []int{strings.Count(status, "online"), strings.Count(status, "leader"), strings.Count(status, "follower")}, status)
	await.True(t, "the first node learns of the last", func() bool { return len(a.settings().Endpoints()) == 3 })

	a.refuses("node 'b' is online", "leave", "b")
	a.refuses("no node 'x'", "leave", "x")
	web := store.UnitFile("b", "web.service")
	require.NoError(t, a.store().Write(t.Context(), web, nil))
	b.calls = nil
	b.refuses("still owns unit:web.service", "leave")

	// A node does without its own member, also after a restart.
	a.powerOff()
	a.start("pve-ha-node.service")
	store := a.daemonStore()
	await.True(t, "a write through another member", func() bool { return store.Remove(t.Context(), web) == nil })
	b.refuses("no quorum: first start or remove 'a'", "leave")
	assert.Empty(t, b.calls, "a refusal stops nothing")

	if testing.Short() {
		return // etcd removes a voter only when the others have been connected for five seconds
	}
	a.powerOff()
	await.True(t, "the dead node is removed", func() bool { _, code := b.run("", "leave", "a"); return code == 0 })
	assert.Equal(t, 2, strings.Count(b.must("status"), "https://"))
	a.refuses("was removed", "status")
	a.must("leave")
	assert.Empty(t, a.files())

	b.must("leave")
	assert.Equal(t, []string{"stop pve-ha-lrm.service", "stop pve-ha-crm.service", "stop pve-ha-node.service"}, b.calls[:3])
	assert.Empty(t, b.files())
	assert.Equal(t, 1, strings.Count(c.must("status"), "https://"))
	c.must("leave")
	assert.Empty(t, c.files())
}

// answers reports whether a port lets a client through. With TLS 1.3 the refusal comes after the handshake.
func answers(t *testing.T, url string, secure *tls.Config) bool {
	t.Helper()
	secure = secure.Clone()
	secure.NextProtos = []string{"h2", "http/1.1"}
	conn, err := tls.Dial("tcp", strings.TrimPrefix(url, "https://"), secure)
	require.NoError(t, err)
	defer conn.Close()
	require.NoError(t, conn.SetDeadline(time.Now().Add(time.Minute)))
	_, _ = conn.Write([]byte("GET /version HTTP/1.0\r\nAccept: */*\r\n\r\n"))
	n, err := conn.Read(make([]byte, 1))
	require.NotErrorIs(t, err, os.ErrDeadlineExceeded)
	return n > 0
}

func TestServerAnswersOnlyNodes(t *testing.T) {
	t.Parallel()
	a, stranger := newMachine(t, "a"), newMachine(t, "a")
	a.must("init")
	stranger.must("init")
	s := a.settings()
	own, err := s.TLS()
	require.NoError(t, err)
	foreign, err := stranger.settings().TLS()
	require.NoError(t, err)
	foreign.RootCAs = own.RootCAs
	for _, url := range []string{s.ClientURL(), s.PeerURL()} {
		assert.True(t, answers(t, url, own), url)
		assert.False(t, answers(t, url, foreign), url)
		assert.False(t, answers(t, url, &tls.Config{RootCAs: own.RootCAs, MinVersion: tls.VersionTLS12}), url)
	}
	for _, key := range []string{a.Place.Key(), a.Place.CAKey()} {
		info, err := os.Stat(key)
		require.NoError(t, err)
		assert.Equal(t, fs.FileMode(0o600), info.Mode())
	}
	info, err := a.store().KV(t.Context(), "a", "version-info")
	require.NoError(t, err)
	assert.True(t, release.Cluster{"a": release.Of(info, "")}.Know(release.MigrateOptions))
	a.refuses("in a cluster already", "init")

	a.powerOff()
	require.NoError(t, os.RemoveAll(a.Place.Database()))
	a.refuses("is gone", "member")
}

func TestTokens(t *testing.T) {
	t.Parallel()
	a, b, twin := newMachine(t, "a"), newMachine(t, "b"), newMachine(t, "a")
	a.must("init")
	closed := func() bool {
		conn, err := net.Dial("tcp", a.settings().JoinAddr().String())
		return err != nil || conn.Close() != nil
	}
	assert.True(t, closed())
	word, spare := a.must("token"), a.must("token")
	token, err := trust.ParseToken(word)
	require.NoError(t, err)
	wrong, foreign := token, token
	wrong.Secret[0]++
	foreign.Pin[0]++
	old, err := trust.NewToken(a.settings(), time.Now().Add(-trust.Lifetime))
	require.NoError(t, err)

	b.refuses("not a whole token", "join", word[:len(word)-8])
	b.refuses("used, too old, or not of this node", "join", wrong.String())
	b.refuses("used, too old, or not of this node", "join", old.String())
	b.refuses("not of the cluster that has made the token", "join", foreign.String())
	twin.refuses("has a node 'a' already", "join", word)
	assert.Empty(t, slices.Concat(b.files(), twin.files()))

	_, err = token.Redeem(t.Context(), "c")
	require.NoError(t, err, "no refusal has used it up")
	b.refuses("used, too old, or not of this node", "join", word)
	token, err = trust.ParseToken(spare)
	require.NoError(t, err)
	_, err = token.Redeem(t.Context(), "d")
	require.NoError(t, err)
	await.True(t, "the port is closed", closed)
}

// cutAt runs a command, and cuts the power when it calls systemctl so.
func (m *machine) cutAt(call string, args ...string) {
	m.t.Helper()
	m.before = func(c string) error {
		if strings.HasPrefix(c, call) {
			runtime.Goexit()
		}
		return nil
	}
	var command sync.WaitGroup
	command.Go(func() {
		out, _ := m.run("", args...)
		m.t.Errorf("it did not get to %q: %s", call, out)
	})
	command.Wait()
	m.before = nil
	m.powerOff()
}

func TestBrokenJoinCanBeRepeated(t *testing.T) {
	t.Parallel()
	a, b := newMachine(t, "a"), newMachine(t, "b")
	a.cutAt("enable pve-ha-node", "init")
	a.refuses("has not finished", "token")
	a.must("init")
	token := a.must("token")

	b.before = func(call string) error {
		if strings.HasPrefix(call, "enable --now") {
			return errors.New("no such unit")
		}
		return nil
	}
	b.refuses("no such unit", "join", token)
	assert.Equal(t, 1, strings.Count(a.must("status"), "https://"))

	b.cutAt("enable --now", "join", token)
	assert.Contains(t, a.must("status"), "joining")
	a.must("put", "datacenter.cfg") // the first node has kept its quorum
	b.refuses("has not finished", "status")
	b.refuses("another 'join' has not finished", "init")

	b.cutAt("enable pve-ha-node", "join", token) // as a voter
	b.must("join", token)
	assert.Equal(t, 2, strings.Count(b.must("status"), "https://"))
}

func TestAbandonedLearnerMakesRoom(t *testing.T) {
	t.Parallel()
	a, b, c := newMachine(t, "a"), newMachine(t, "b"), newMachine(t, "c")
	a.must("init")
	b.cutAt("enable --now", "join", a.must("token"))
	token, patience := a.must("token"), c.Patience
	c.Patience = time.Second
	await.True(t, "the learner is replaced", func() bool {
		c.run("", "join", token) // a slow machine needs more patience for the rest
		return !strings.Contains(a.must("status"), b.settings().PeerURL())
	})
	c.Patience = patience
	if c.Place.Unfinished() || !slices.Contains(c.files(), "node.conf") {
		c.must("join", token)
	}
	b.must("leave")
	assert.Empty(t, b.files())
	assert.Equal(t, 2, strings.Count(a.must("status"), "https://"))
}

func TestExistingEtcd(t *testing.T) {
	t.Parallel()
	url := etcdtest.Embedded(t, 0)
	a, b, twin := newMachine(t, "a"), newMachine(t, "b"), newMachine(t, "a")
	a.refuses("needs https", "init", "--endpoints", "http://192.0.2.1:2379")
	a.refuses("use 'init' on the first node", "join", "--endpoints", url)
	a.must("init", "--endpoints", url)
	b.refuses("use 'join'", "init", "--endpoints", url)
	b.must("join", "--endpoints", url)
	twin.refuses("has a node 'a' already", "join", "--endpoints", url)
	assert.Empty(t, twin.files())
	twin.must("init", "--endpoints", url, "--prefix", "/other/")
	assert.NotContains(t, a.calls, "enable --now pve-ha-member.service")
	assert.Contains(t, a.must("cat", "corosync.conf"), "outside: 1")
	assert.Equal(t, 2, strings.Count(a.must("status"), "online"))
	a.refuses("needs no token", "token")

	// The master gives it a service while its daemons stop.
	web := store.UnitFile("b", "web.service")
	b.before = func(call string) error {
		if call == "stop pve-ha-lrm.service" {
			return a.store().Write(t.Context(), web, nil)
		}
		return nil
	}
	b.refuses("still owns", "leave")
	assert.Equal(t, "start pve-ha-node.service pve-ha-crm.service pve-ha-lrm.service", b.calls[len(b.calls)-1])
	b.before = nil
	require.NoError(t, a.store().Remove(t.Context(), web))
	b.must("leave")
	assert.Equal(t, 1, strings.Count(a.must("status"), "line"))
}

func TestExistingEtcdWithCertificates(t *testing.T) {
	t.Parallel()
	etcd, other, a := newMachine(t, "etcd"), newMachine(t, "other"), newMachine(t, "a")
	etcd.must("init")
	other.must("init")
	with := func(ca, own settings.Place) []string {
		return []string{"init", "--endpoints", etcd.settings().ClientURL(), "--prefix", "/a/", "--cacert", ca.CACert(), "--cert", own.Cert(), "--key", own.Key()}
	}
	a.refuses("unknown authority", with(other.Place, etcd.Place)...)
	a.must(with(etcd.Place, etcd.Place)...)
	assert.Contains(t, a.must("status"), "leader")
}

func TestFiles(t *testing.T) {
	t.Parallel()
	a := newMachine(t, "a")
	a.must("init", "--endpoints", etcdtest.Embedded(t, 0))
	assert.Empty(t, a.must("ls"))
	for name, c := range map[string]struct{ good, bad string }{
		"datacenter.cfg":       {"ha: shutdown_policy=migrate", "ha: shutdown_policy=later"},
		"ha/fence.cfg":         {"device p fence_ipmilan ip=bmc\nconnect p node=a", "devise p"},
		"ha/fence-options.cfg": {"# none", "delai: 3"},
	} {
		out, code := a.run("\ufeff"+strings.ReplaceAll(c.good+"\n", "\n", "\r\n"), "put", name)
		require.Zero(t, code, out)
		out, code = a.run("# first\n"+c.bad+"\n", "put", name)
		assert.Equal(t, 1, code)
		assert.Regexp(t, name+`\W+(line )?2\b`, out)
		assert.Equal(t, c.good, a.must("cat", "/etc/pve/"+name))
	}
	assert.Equal(t, "datacenter.cfg\nha/fence-options.cfg\nha/fence.cfg", a.must("ls"))
	for _, name := range []string{store.ManagerStatusFile, store.LRMStatusFile("a"), store.UnitFile("a", "web.service")} {
		a.refuses("cannot be put", "put", name)
	}
	a.refuses("No such file", "cat", "nothing")
}

func TestPutNamesWhatItDrops(t *testing.T) {
	t.Parallel()
	a := newMachine(t, "a")
	a.must("init", "--endpoints", etcdtest.Embedded(t, 0))
	put := func(text string, options ...string) string {
		out, code := a.run(text, append([]string{"put", "datacenter.cfg"}, options...)...)
		require.Zero(t, code, out)
		return out
	}
	assert.Empty(t, put("# ours: do not drop\nfencing: hardware\nmax_workers: 2"))
	assert.Equal(t, "datacenter.cfg: replaced 'max_workers: 2'.\n", put("max_workers: 3\r\nha: shutdown_policy=freeze\r\n", "--merge"))
	assert.Equal(t, "# ours: do not drop\nfencing: hardware\nmax_workers: 3\nha: shutdown_policy=freeze", a.must("cat", "datacenter.cfg"))
	assert.Equal(t, "datacenter.cfg: dropped 'fencing: hardware'. With --merge, put keeps other settings.\n", put("max_workers: 3\nha: shutdown_policy=freeze\n"))
	a.refuses("--merge does not go", "put", "--merge", "ha/fence.cfg")
}
