package unit_test

import (
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
	"pveha/lrm/action"
	"pveha/lrm/remains"
	"pveha/testbed/kit/await"
	"pveha/testbed/kit/stallfs"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == remains.FlushVerb {
		os.Exit(remains.FlushMain(os.Args[2:]))
	}
	m.Run()
}

func TestUnitStaysWhileItCanWrite(t *testing.T) {
	held := func(hungProcess bool, reason string) func(*testing.T, string) {
		return func(t *testing.T, etcd string) {
			mount := stallfs.New(t, t.TempDir())
			mount.Stall()
			var s spec
			if hungProcess {
				process := exec.Command("stat", "--file-system", mount.Path)
				require.NoError(t, process.Start())
				await.True(t, "the request", func() bool { return mount.Waiting() > 0 })
				require.NoError(t, process.Process.Kill())
				go process.Wait()
				s = spec{Ignores: true, Unkillable: true, PID: uint32(process.Process.Pid)}
			}
			n1, _ := cluster(t, etcd, s)
			n1.cfg.Remains = &remains.Tracker{Dir: n1.cfg.LockDir, Patience: 50 * time.Millisecond}
			n1.expect(ha.ExitSuccess, start)
			evacuate := action.Command{State: ha.Relocate, Target: "n2", LostStorages: []string{string(webSID)}, Mounts: []string{mount.Path}}
			if !hungProcess {
				require.Equal(t, ha.ExitError, n1.do(evacuate).Code)
				require.False(t, n1.do(start).Acted, "a unit that could not leave is not stopped")
				n1.expect(ha.ExitSuccess, stop)
			} else {
				evacuate.Mounts = nil
			}
			for _, cmd := range []action.Command{evacuate, start, stop, move} {
				require.Contains(t, n1.do(cmd).Remains, reason, cmd.State)
			}
			require.Equal(t, "n1", n1.owner())

			mount.Resume()
			n1.Install(web, spec{})
			n1.cfg.Remains.Patience = await.Limit
			await.True(t, "the move", func() bool { return n1.do(evacuate).Code == ha.ExitSuccess })
			require.Equal(t, "n2", n1.owner())
		}
	}
	each(t, tests{"process": held(true, "does not exit"), "mount": held(false, "writes may be pending")})
}
