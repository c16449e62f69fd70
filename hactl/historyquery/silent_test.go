package historyquery

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// failingPeer is a node with one peer, which fails to answer after some time.
type failingPeer struct {
	*bed
	file  string
	delay time.Duration
	asked int
}

func newFailingPeer(t *testing.T, delay time.Duration) *failingPeer {
	f := &failingPeer{bed: newBed(t), file: filepath.Join(t.TempDir(), "silent"), delay: delay}
	f.peers = []Peer{{Name: "node2", Address: "192.0.2.2"}}
	f.machine.Fetch = func(context.Context, Peer, []string) (io.ReadCloser, error) {
		f.asked++
		f.now = f.now.Add(f.delay)
		return nil, errors.New("no route")
	}
	return f
}

// reason runs the command, and returns why the record of the peer is missing.
func (f *failingPeer) reason() string {
	var out bytes.Buffer
	require.NoError(f.t, f.machine.Run(f.t.Context(), Request{JSON: true, Remember: f.file, Out: &out, Err: io.Discard}))
	var report Report
	require.NoError(f.t, json.Unmarshal(out.Bytes(), &report))
	require.Len(f.t, report.Unasked, 1)
	return report.Unasked[0].Reason
}

func TestSilentNodes(t *testing.T) {
	t.Run("a slow failure is shared for a while", func(t *testing.T) {
		f := newFailingPeer(t, slowFailure)
		require.Equal(t, "no route", f.reason())
		f.now = f.now.Add(silentPause - time.Second)
		require.Equal(t, "no route (when it was asked 59 seconds ago)", f.reason())
		require.Equal(t, 1, f.asked)
		f.now = f.now.Add(time.Second)
		require.Equal(t, "no route", f.reason())
		require.Equal(t, 2, f.asked)
	})

	for name, between := range map[string]func(f *failingPeer){
		"without the option":        func(f *failingPeer) { f.file = "" },
		"after the clock went back": func(f *failingPeer) { f.now = f.now.Add(-time.Hour) },
		"with a damaged file":       func(f *failingPeer) { require.NoError(f.t, os.WriteFile(f.file, []byte("{"), 0o600)) },
		"with a missing directory":  func(f *failingPeer) { f.file = filepath.Join(f.file+"-missing", "silent") },
	} {
		t.Run("the node is asked again "+name, func(t *testing.T) {
			f := newFailingPeer(t, slowFailure)
			f.reason()
			between(f)
			require.Equal(t, "no route", f.reason())
			require.Equal(t, 2, f.asked)
		})
	}

	t.Run("a quick failure is not shared", func(t *testing.T) {
		f := newFailingPeer(t, 0)
		f.reason()
		f.reason()
		require.Equal(t, 2, f.asked)
	})
}
