package admin_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"pveha/etcd/internal/manager"
	"pveha/etcd/internal/member"
	"pveha/etcd/internal/settings"
	"pveha/etcd/internal/trust"
	"pveha/testbed/kit/await"
)

// invitationKey is the same in all releases.
func invitationKey(node string) string { return "/pveha-gate/invited/" + node }

func (m *machine) roster() *member.Roster {
	roster, err := member.Ask(m.t.Context(), m.settings(), []string{m.settings().ClientURL()})
	require.NoError(m.t, err)
	m.t.Cleanup(func() { _ = roster.Close() })
	return roster
}

// expireInvitation checks the lifetime of an invitation, and then ends its lease as etcd would after that time.
func expireInvitation(t *testing.T, roster *member.Roster, node string) {
	var lease clientv3.LeaseID
	await.True(t, "the invitation has a lease", func() bool {
		found, err := roster.Get(t.Context(), invitationKey(node))
		require.NoError(t, err)
		require.Len(t, found.Kvs, 1)
		lease = clientv3.LeaseID(found.Kvs[0].Lease)
		return lease != clientv3.NoLease
	})
	times, err := roster.TimeToLive(t.Context(), lease)
	require.NoError(t, err)
	require.EqualValues(t, trust.Lifetime.Seconds(), times.GrantedTTL)
	_, err = roster.Revoke(t.Context(), lease)
	require.NoError(t, err)
}

func TestInvitation(t *testing.T) {
	t.Parallel()
	t.Run("invitation of a broken join expires", func(t *testing.T) {
		t.Parallel()
		a, b := newMachine(t, "a"), newMachine(t, "b")
		a.must("init")
		token := a.must("token")
		b.cutAt("enable --now", "join", token)
		invited := b.settings()
		require.True(t, admitted(t, invited, a.settings()))

		expireInvitation(t, a.roster(), "b")
		await.True(t, "the certificate is refused", func() bool { return !admitted(t, invited, a.settings()) })

		b.refuses("get a new one", "join", token)
		b.must("join", a.must("token"))
		require.NotContains(t, b.must("status"), "joining")
	})

	t.Run("invitation of an earlier release expires too", func(t *testing.T) {
		t.Parallel()
		a := newMachine(t, "a")
		a.must("init")
		roster := a.roster()
		_, err := roster.Put(t.Context(), invitationKey("b"), "")
		require.NoError(t, err)
		expireInvitation(t, roster, "b")
		a.refuses("has no node 'b'", "leave", "b")
	})

	// No lease expires without quorum.
	t.Run("invitation does not count without quorum", func(t *testing.T) {
		t.Parallel()
		a, b, c := newMachine(t, "a"), newMachine(t, "b"), newMachine(t, "c")
		a.must("init")
		b.join(a)
		c.cutAt("enable --now", "join", a.must("token"))
		require.NotEqual(t, http.StatusUnauthorized, historyStatus(t, c.settings(), a.settings()))

		stranger := c.settings()
		stranger.Place = settings.Place(t.TempDir())
		stranger.Node = "stranger"
		authority, err := trust.LoadAuthority(a.Place)
		require.NoError(t, err)
		require.NoError(t, authority.Install(stranger))
		await.True(t, "all voters have recorded their certificates", func() bool { return !admitted(t, stranger, a.settings()) })

		b.powerOff()
		await.True(t, "the history is refused", func() bool { return historyStatus(t, c.settings(), a.settings()) == http.StatusUnauthorized })
	})
}

// historyStatus returns the HTTP status of a request for the history. Its wrong option fails only after admission.
func historyStatus(t *testing.T, guest, host *settings.Settings) int {
	secure, err := guest.TLS()
	require.NoError(t, err)
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: secure, DisableKeepAlives: true}}
	answer, err := client.Get(host.PeerURL() + manager.HistoryRoute + "?option=--unknown")
	require.NoError(t, err)
	require.NoError(t, answer.Body.Close())
	return answer.StatusCode
}
