package ceph_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"pveha/hactl/ceph"
)

// The administrator can accept a missing answer, so it must not take the others with it.
func TestFailedCallHidesNoOtherAnswer(t *testing.T) {
	for _, c := range []struct{ recording, source, want string }{
		{"copies-on-one-node", "node ls|osd ok-to-stop", "Ceph cannot spare osd.2, osd.3"},
		{"monitor-down", "node ls|mon ok-to-stop", "Ceph cannot spare mon.n3"},
		{"one-metadata-server", "node ls|mds ok-to-stop", "Ceph cannot spare mds.n3"},
		{"other-flags", "health detail", "OSDMAP_FLAGS"},
	} {
		for call := range load(t, c.recording) {
			r := load(t, c.recording)
			delete(r, call)
			verdict, _ := r.client().MayStop(t.Context(), "n3")
			if !strings.Contains(strings.Join(verdict.Reasons(), "; "), c.want) {
				require.Regexp(t, c.source, call, "its failure hides %q", c.want)
			}
		}
	}
}

func TestHalfReadListIsNoAnswer(t *testing.T) {
	r := load(t, "healthy")
	r.edit("node ls", func(string) string { return `{"mon":{"n1":["n1"]},"osd":{"n3":{"ids":[2,3]}}}` })
	_, err := r.client().MayStop(t.Context(), "n3")
	require.ErrorContains(t, err, "cannot read the answer to 'ceph node ls'")
}

func TestInfiniteScores(t *testing.T) {
	r := load(t, "healthy")
	r.edit("osd dump", func(text string) string { return `{"a":inf,"b":[-nan],"c":"\" inf",` + text[1:] })
	requireRefusals(t, r, "n1")
}

type host struct {
	runs bool
	err  error
}

func (h host) RunsCeph(ctx context.Context, _ string) (bool, error) {
	return h.runs, errors.Join(h.err, ctx.Err())
}

func TestNodeIsAskedIfCephIsSilent(t *testing.T) {
	usedUp, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	for answer, mayStop := range map[host]bool{{}: true, {runs: true}: false, {err: errors.New("no route")}: false} {
		_, err := ceph.Client{Run: recording{}.run, Hosts: answer}.MayStop(usedUp, "n1")
		require.Equal(t, mayStop, err == nil, "%+v: %v", answer, err)
	}
}

func TestConfigIsNamed(t *testing.T) {
	r := recording{"osd set-group noout osd.1 --format json --conf /etc/pve/ceph.conf": {}}
	require.NoError(t, ceph.Client{Run: r.run, Config: "/etc/pve/ceph.conf"}.SetNoout(t.Context(), []int{1}))
}
