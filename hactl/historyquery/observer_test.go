package historyquery

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNodeWithThePerlStackIsAskedForItsObserver(t *testing.T) {
	b := night(t)
	b.peers = append(b.peers, peer(2))
	b.has(2, link("eno1"))
	b.answers(2, `case $* in *" pve-ha-observer history "*) exec cat `+b.ssh+`/export2;; esac
		echo "ERROR: unknown command 'ha-manager history'" >&2; exit 255`)
	require.Equal(t, "master link", b.whats(Request{TimeRange: b.stretch("2h", "now")}))
}
