package remains_test

import (
	"bufio"
	"fmt"
	"net"
	"os/exec"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/lrm/remains"
	"pveha/testbed/kit/await"
	"pveha/testbed/kit/stallfs"
)

// changingVM runs one part of a script, is recorded, runs the other part, and is recorded again.
func changingVM(t *testing.T, tracker *remains.Tracker, first, second string, isServing bool) (kill func()) {
	cmd := exec.Command("bash", "-ec", first+"; echo; read; "+second+"; echo; exec sleep 600")
	in, err := cmd.StdinPipe()
	require.NoError(t, err)
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	kill = func() { _, _ = cmd.Process.Kill(), cmd.Wait() }
	t.Cleanup(kill)
	main, err := remains.Identify(cmd.Process.Pid)
	require.NoError(t, err)
	for lines, part := bufio.NewScanner(out), 0; part < 2; part++ {
		require.True(t, lines.Scan())
		instance, err := remains.OfVM(main, "")
		require.NoError(t, err)
		require.NoError(t, tracker.Add(sid, instance))
		require.NoError(t, tracker.DropUnused(sid, instance, func() bool { return isServing }))
		_, err = fmt.Fprintln(in)
		require.NoError(t, err)
	}
	return kill
}

func TestUnusedStorage(t *testing.T) {
	t.Run("old storage of a moved disk", func(t *testing.T) {
		for name, isServing := range map[string]bool{"is dropped": true, "is kept if QEMU may be exiting": false} {
			t.Run(name, func(t *testing.T) {
				tracker := &remains.Tracker{Dir: t.TempDir()}
				old, current := stallfs.New(t, t.TempDir()), stallfs.New(t, t.TempDir())
				kill := changingVM(t, tracker, "exec 5>"+old.Path+"/disk", "exec 5>"+current.Path+"/disk", isServing)
				kill()
				old.Stall()
				current.Stall()
				if !isServing {
					require.Contains(t, verify(t, tracker.Dir), old.Path)
					old.Resume()
				}
				await.True(t, "the flush of the new disk", func() bool { return verify(t, tracker.Dir) != "" && current.Waiting() > 0 })
				current.Resume()
				awaitVerified(t, tracker.Dir)
			})
		}
	})

	t.Run("closed connection is dropped", func(t *testing.T) {
		server, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
		require.NoError(t, err)
		defer server.Close()
		for _, isServing := range []bool{true, false} {
			tracker := &remains.Tracker{Dir: t.TempDir()}
			address := server.Addr().String()
			_, port, err := net.SplitHostPort(address)
			require.NoError(t, err)
			kill := changingVM(t, tracker, "exec 5<>/dev/tcp/127.0.0.1/"+port, "exec 5>&-", isServing)
			kill()
			leaveUnsentData(t, address)
			require.Equal(t, isServing, verify(t, tracker.Dir) == "")
		}
	})
}

// leaveUnsentData closes a connection with more data than a server that does not read accepts.
func leaveUnsentData(t *testing.T, address string) {
	conn, err := net.Dial("tcp", address)
	require.NoError(t, err)
	const brief = 50 * time.Millisecond
	require.NoError(t, conn.SetWriteDeadline(time.Now().Add(brief)))
	for err == nil {
		_, err = conn.Write(make([]byte, 1<<20))
	}
	require.NoError(t, conn.Close())
}
