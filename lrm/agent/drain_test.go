package agent

import (
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/testbed/kit/await"
)

func TestDrain(t *testing.T) {
	// The agent reads late, as it may on a busy machine.
	t.Run("what a program said is read after its end", func(t *testing.T) {
		out, held, err := os.Pipe() // held by a task, and never closed
		require.NoError(t, err)
		defer held.Close()
		defer out.Close()
		said := strings.Repeat("a line\n", 5000)
		_, err = held.WriteString(said)
		require.NoError(t, err)
		require.NoError(t, out.SetReadDeadline(time.Now().Add(-time.Hour)))
		got, err := io.ReadAll(&drain{stream: out})
		require.NoError(t, err)
		require.Equal(t, said, string(got))
	})

	t.Run("task that goes on writing does not hold the action up", func(t *testing.T) {
		out, held, err := os.Pipe()
		require.NoError(t, err)
		ended := make(chan error, 1)
		go func() {
			for {
				if _, err := held.WriteString("a line of the task\n"); err != nil {
					ended <- err
					return
				}
			}
		}()
		require.NoError(t, out.SetReadDeadline(time.Now()))
		n, err := io.Copy(io.Discard, &drain{stream: out})
		require.NoError(t, err)
		require.LessOrEqual(t, n, int64(maxLate))
		require.NoError(t, out.Close())
		require.Error(t, await.Receive(t, "the task has noticed", ended))
		require.NoError(t, held.Close())
	})
}
