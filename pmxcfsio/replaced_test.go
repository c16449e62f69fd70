package pmxcfsio_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/pmxcfsio"
)

// The two renames of a replacement are two messages to the cluster, and any time may pass between them.
func TestFileThatIsReplacedSlowlyIsNotAbsent(t *testing.T) {
	for _, name := range []string{statusFile + ".tmp.17", statusFile} {
		e := newEmu(t, "node1")
		n := e.Node("node1")
		require.NoError(t, n.Write(name, []byte("content")))
		w := &windowMount{Mount: emuMount(n), missing: 1_000_000}
		f, _ := e.processOn(w, nil)
		_, err := f.Read(ctx, statusFile)
		require.ErrorIs(t, err, pmxcfsio.ErrTimeout, name)
		require.NotErrorIs(t, err, pmxcfsio.ErrAbsent, name)

		require.NoError(t, n.Write(statusFile, []byte("content")))
		w.missing, w.list = 150, []string{name[len("ha/"):]}
		data, err := f.Read(ctx, statusFile)
		require.NoError(t, err, name)
		require.Equal(t, "content", string(data))
	}
}

func TestTemporaryFileOfACrashedWriterHidesNoAbsence(t *testing.T) {
	e := newEmu(t, "node1")
	require.NoError(t, e.Node("node1").Write(statusFile+".tmp.17", []byte("content")))
	f, _ := e.processOn(emuMount(e.Node("node1")), nil)
	e.clock.Advance(time.Hour)
	_, err := f.Read(ctx, statusFile)
	require.ErrorIs(t, err, pmxcfsio.ErrAbsent)
}

// A reboot can end a process in the middle of a write, and its successor may remove the file seconds later.
func TestRemovedFileIsAbsentDespiteAnInterruptedWrite(t *testing.T) {
	e := newEmu(t, "node1")
	n := e.Node("node1")
	const other = statusFile + "-last.tmp.17"
	for _, name := range []string{statusFile, statusFile + ".tmp.17", other} {
		require.NoError(t, n.Write(name, []byte("content")))
	}
	f, _ := e.processOn(emuMount(n), nil)
	require.NoError(t, f.Remove(ctx, statusFile))
	_, err := f.Read(ctx, statusFile)
	require.ErrorIs(t, err, pmxcfsio.ErrAbsent)
	_, err = f.Read(ctx, other)
	require.NoError(t, err, "the temporary file of another file stays")
}
