package agent

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"pveha/internal/ha"
)

// installed is an API with a copy of the modules and of the program, which a test may change.
type installed struct {
	*api
	lib string
}

// install makes the copy, with an empty directory for storage plugins if custom is set.
func install(t *testing.T, custom bool) installed {
	t.Helper()
	in := installed{newAPI(t, executing, nil), t.TempDir()}
	require.NoError(t, os.CopyFS(in.lib, os.DirFS(filepath.Join("testdata", "perl"))))
	text, err := os.ReadFile(filepath.Join("action", "guest-action"))
	require.NoError(t, err)
	in.program = []string{"perl", "-I" + in.lib, put(t, string(text), in.lib, "libexec", "guest-action")}
	in.agent.cfg.Action = in.program
	if custom {
		require.NoError(t, os.Mkdir(filepath.Join(in.lib, "PVE", "Storage", "Custom"), 0o755))
	}
	return in
}

// serve starts a server. From then on no action can be executed.
func (in installed) serve(t *testing.T) *server {
	t.Helper()
	// What was written in the second of its start may be half of an update, and the kernel's
	// seconds are a few milliseconds late.
	time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(1100 * time.Millisecond)))
	s := serve(t, in.program)
	require.Empty(t, s.ended)
	in.agent.cfg.Action, in.agent.cfg.ForkServer = []string{"false"}, s.socket
	t.Cleanup(NewForkServer(ForkServerConfig{Socket: s.socket}).Close) // it may be a successor
	return s
}

// unpack replaces a text in a file, as dpkg would.
func (in installed) unpack(t *testing.T, file, old, text string) {
	t.Helper()
	file = filepath.Join(in.lib, file)
	data, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Contains(t, string(data), old)
	require.NoError(t, os.Rename(put(t, strings.Replace(string(data), old, text, 1), file+".dpkg-new"), file))
}

// halfUnpack lets the API need a module that is not there yet, as between two packages of an
// upgrade. Played so with qemu-server 9.2.6.
func (in installed) halfUnpack(t *testing.T) (finish func()) {
	t.Helper()
	in.unpack(t, "PVE/API2/Qemu.pm", "use PVE::Recorder;", "use PVE::Recorder; use PVE::NotYetUnpacked;")
	in.unpack(t, "PVE/API2/Qemu.pm", "Qemu vm_start", "Qemu new vm_start")
	return func() { put(t, "1;", in.lib, "PVE", "NotYetUnpacked.pm") }
}

func TestModulesThatDoNotLoadAreNoRefusal(t *testing.T) {
	in := install(t, false)
	finish := in.halfUnpack(t)
	acts := map[string]func(*Agent) error{
		"start": func(a *Agent) error { return a.Start("vm:100", false) },
		"stop":  func(a *Agent) error { return a.Shutdown("vm:100", "") },
		"check": func(a *Agent) error { return a.CheckTarget("vm:100", "node-2", true) },
		"move":  migrate("vm:100", true),
	}
	for name, act := range acts {
		err := act(in.agent)
		require.ErrorIs(t, err, ha.ErrNoAPI, name)
		require.ErrorIs(t, err, ha.ErrNoResult, name)
		require.ErrorContains(t, err, "Can't locate PVE/NotYetUnpacked.pm", name)
	}
	finish()
	for name, act := range acts {
		require.NoError(t, act(in.agent), name)
	}

	in.unpack(t, "PVE/API2/Qemu.pm", "PVE::Storage::activate", "PVE::Storage::of_the_next_release")
	require.ErrorIs(t, acts["start"](in.agent), ha.ErrNoAPI, "they load, and do not fit together")
	in.unpack(t, "libexec/guest-action", "use IO::Handle;", "use IO::NotYetUnpacked;")
	require.ErrorIs(t, acts["stop"](in.agent), ha.ErrNoAPI, "Perl itself is half unpacked")
	in.agent.cfg.Action = []string{filepath.Join(in.lib, "no-perl")}
	require.ErrorIs(t, acts["stop"](in.agent), ha.ErrNoAPI)
}

func TestForkServerUpgrade(t *testing.T) {
	t.Run("server goes on until its successor has loaded", func(t *testing.T) {
		in := install(t, false)
		s := in.serve(t)
		finish := in.halfUnpack(t)
		require.NoError(t, in.agent.Start("vm:100", false))
		require.Empty(t, s.ended)
		require.Len(t, in.log.warnings(), 1)
		require.Contains(t, in.log.warnings()[0], "using the modules from before the last change of packages - Can't locate PVE/NotYetUnpacked.pm")

		finish()
		time.Sleep(1100 * time.Millisecond) // its pause after a successor that has failed
		require.NoError(t, in.agent.Start("vm:101", false))
		require.NoError(t, <-s.ended)
		require.Equal(t, []string{"Qemu vm_start node=node1 vmid=100", "Qemu new vm_start node=node1 vmid=101"}, in.calls(t))
		require.Len(t, in.log.warnings(), 1)

		in.unpack(t, "libexec/guest-action", "initlog('pve-ha-lrm')", "initlog('the third')")
		require.NoError(t, in.agent.Start("vm:102", false))
		require.Contains(t, in.recorded(t), "initlog the third", "the program counts too, and a successor has one")
	})

	t.Run("server finds a new storage plugin", func(t *testing.T) {
		for name, c := range map[string]struct{ dir, broken bool }{
			"the first one": {}, "in an empty directory": {dir: true}, "repaired in place": {dir: true, broken: true},
		} {
			t.Run(name, func(t *testing.T) {
				in := install(t, c.dir)
				plugin := filepath.Join(in.lib, "PVE", "Storage", "Custom", "AcmePlugin.pm")
				if c.broken {
					put(t, "die;", plugin)
				}
				in.serve(t)
				t.Setenv("STORAGE", "AcmePlugin")
				require.EqualError(t, in.agent.Start("vm:100", false), "storage 'two' does not exist")
				put(t, "1;", plugin)
				require.NoError(t, in.agent.Start("vm:100", false))
			})
		}
	})

	// The server of any daemon ends, long before its next poll, and its actions go on.
	t.Run("retired server ends", func(t *testing.T) {
		for name, retire := range map[string]func(*ForkServer){"reload": (*ForkServer).Retire, "stop": (*ForkServer).Close} {
			t.Run(name, func(t *testing.T) {
				gate := fifo(t)
				a := newAPI(t, executing, map[string]string{"TASK_FIFO": gate})
				s := serve(t, a.program, "look=1000")
				a.agent.cfg.Action, a.agent.cfg.ForkServer = []string{"false"}, s.socket
				a.log.seen = make(chan string, 10)
				result := make(chan error, 1)
				go func() { result <- a.agent.Start("vm:100", false) }()
				require.Contains(t, <-a.log.seen, "still active, waiting")

				b := newBursts(t, "exit 0")
				b.cfg.Socket = s.socket
				retire(b.ForkServer)
				left := s.left(t)
				open(t, gate)
				require.NoError(t, <-result)
				require.Empty(t, left)
				require.NoError(t, <-s.ended)
				require.Equal(t, map[string]int{"reload": 1, "stop": 0}[name], b.announce(t, 0), "new servers")
			})
		}
	})

	// The daemon ignores them, and QEMU would inherit that.
	t.Run("program ignores no signal of the daemon", func(t *testing.T) {
		in := install(t, false)
		in.unpack(t, "PVE/Cluster.pm", "'cfs_update'", "`grep SigIgn /proc/self/status`")
		ignored := func(trap string) string {
			require.NoError(t, os.RemoveAll(in.record))
			cmd := exec.Command("sh", "-c", trap+strings.Join(in.program, " ")+" start vm 100 node=n")
			require.NoError(t, cmd.Run())
			return in.recorded(t)[6]
		}
		require.Contains(t, ignored(""), "SigIgn")
		require.Equal(t, ignored(""), ignored("trap '' ALRM USR1 USR2 VTALRM; "))
	})
}
