package sdnotify

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNotifierWithoutSystemd(t *testing.T) {
	n, err := New("")
	require.NoError(t, err)
	require.Nil(t, n)
	n.Send("READY=1")
	n.Close()

	n, err = New("@pveha-no-listener")
	require.NoError(t, err)
	n.Send("READY=1")
	n.Close()
}
